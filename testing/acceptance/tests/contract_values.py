"""The values that test_contract_cases.py combines. A new value needs only a new entry here."""

MINUTE, HOUR, DAY = 60, 3600, 86400

# The keys of each template, and its branches. `swap` has a secret.
TEMPLATES = {
    "escrow": (["buyer", "seller", "arbiter"], ["buyer+seller", "buyer+arbiter", "seller+arbiter"]),
    "vault": (["recovery", "hot"], ["recovery", "hot"]),
    "inheritance": (["owner", "heir"], ["owner", "heir"]),
    "swap": (["receiver", "sender"], ["receiver", "sender"]),
}
TIMED_BRANCHES = {"hot", "heir", "sender"}

# What is typed, and what it means: "in" seconds from now, "at" a Unix time, or "seconds" or "blocks" after the funding.
LOCKS = {
    "--deadline 1m": ("in", MINUTE),
    "--deadline 10m": ("in", 10 * MINUTE),
    "--deadline 15m": ("in", 15 * MINUTE),
    "--deadline 17m": ("in", 17 * MINUTE),
    "--deadline '18 minutes'": ("in", 18 * MINUTE),
    "--deadline 48h": ("in", 48 * HOUR),
    "--deadline 4w": ("in", 28 * DAY),
    "--deadline 389d": ("in", 389 * DAY),
    "--deadline 730d": ("in", 730 * DAY),
    "--deadline 2001-01-01": ("at", 978_307_200),
    "--deadline 2037-12-31T23:59": ("at", 2_145_916_740),
    # The first minute that a lock time counts as a time, and the last that a script can express.
    "--deadline 1985-11-05T00:54": ("at", 500_000_040),
    "--deadline 2038-01-19T03:14": ("at", 2_147_483_640),
    "--delay 1m": ("seconds", MINUTE),
    # Just above one unit of 512 seconds, exactly 15 units, and the most minutes that fit 65,535 units.
    "--delay 9m": ("seconds", 9 * MINUTE),
    "--delay 128m": ("seconds", 128 * MINUTE),
    "--delay 559232m": ("seconds", 559_232 * MINUTE),
    "--delay 12h": ("seconds", 12 * HOUR),
    "--delay 388d": ("seconds", 388 * DAY),
    "--delay 1": ("blocks", 1),
    "--delay 2": ("blocks", 2),
    "--delay '8 blocks'": ("blocks", 8),
    "--delay 20": ("blocks", 20),
    "--delay 65535": ("blocks", 65535),
}

# The options of `synod up`, and the steps before the contracts are compiled. A step is `mine BLOCKS`, `advance SECONDS`, `fund`,
# `reorg`, which returns the last block's transactions to the mempool, or `double-spend`, which takes back the last funding.
CHAINS = {
    "current": ("", ["mine 11"]),
    "idle": ("", ["mine 11", f"advance {10 * HOUR}"]),
    "ahead": ("", [f"advance {30 * DAY}", "mine 11"]),
    "behind": ("--time 2026-02-01", ["mine 11"]),
    "behind and idle": ("--time 2026-02-01", ["mine 11", f"advance {5 * MINUTE}"]),
    "years ahead, median behind": ("", ["mine 11", f"advance {400 * DAY}", "mine 5"]),
}

# The engine, and the steps that give each contract its coins. Only `pow` can be behind, and only the others have final blocks.
COINS = {
    "unconfirmed": ("pow", ["fund"]),
    "confirmed": ("pow", ["fund", "mine 1"]),
    "final": ("raft", ["fund", "mine 1"]),
    "old and new": ("pow", ["fund", "mine 1", f"advance {DAY}", "mine 20", "fund", "mine 1"]),
    "old, new and unconfirmed": ("pow", ["fund", "mine 20", "fund", "mine 1", "fund"]),
    "back in the mempool": ("pow", ["fund", "mine 1", "reorg"]),
    "reorganized away": ("pow", ["fund", "mine 1", "double-spend"]),
    "one of two reorganized away": ("pow", ["fund", "mine 1", "fund", "mine 1", "double-spend"]),
    "old and back in the mempool": ("pow", ["fund", "mine 7", "fund", "mine 1", "reorg"]),
    "final and unconfirmed": ("bft", ["fund", "mine 1", "fund"]),
    "expired before its block": ("pow", ["fund", f"advance {15 * DAY}", "fund", "mine 1"]),
}

# The steps after the funding. Each contract is checked before the first and after each one, until it is empty.
LATER = ["mine 1", f"advance {12 * MINUTE}", "mine 6", f"advance {2 * DAY}", "mine 5", "mine 8", f"advance {800 * DAY}", "mine 6"]

# The wallet of a branch's first signer.
WALLETS = ["hot", "cold", "watch-only", "recovered"]
ACCOUNTS = ["--type wpkh", "--type tr", "--type sh-wpkh", "--type pkh", "--type wpkh --account 7", "--type tr --account 2147483647"]
BALANCES = ["funded", "empty"]
