"""The features, faults and settings that a seed enables. With all of them on, one would keep clearing the state in which another fails."""

import random

# The actions of each feature with their weights. An action is a method of Application, Hints, Operator, Accountant or BusyFaults.
ALWAYS = {"block": 4, "idle": 0.7, "deposit": 1, "repeat": 1, "withdraw_rest": 1, "queue_payout": 1}
FEATURES = {
    "payments": {"withdraw_rest": 5, "withdraw_cli": 0.5, "burst": 1},
    "payouts": {"queue_payout": 3, "flush": 2, "withdraw_payout": 1, "retry_batch": 1, "configure": 1},
    "amendments": {"bump": 2, "cancel": 3, "cpfp": 1, "abandon": 1},
    "limits": {"limited_payout": 6, "approve": 4, "reject": 1, "flush": 1},
    "revocation": {"limited_payout": 1, "revoke": 1, "use_revoked_token": 1},
    "sweeps": {"set_sweep": 2, "stop_sweep": 0.3, "idle": 1},
    "rising fees": {"fee_spike": 2},
    "psbts": {"draft": 2, "sign": 2, "abandon_draft": 1},
    "coins": {"consolidate": 1, "deposit": 2},
    "records": {"write_record": 1, "stamp": 1},
    "stake": {"stake": 2, "unbond": 1, "redelegate": 1},
    "accounting": {"read_statement": 1, "pay_till": 2, "read_till": 1},
    "example": {"sync_example": 0.5},
    "reorgs": {"reorg": 1, "drop": 1.5, "reversing_fork": 0.5},
    "outages": {"stop_node": 1.5, "kill_explorer": 0.5, "partition": 0.5},
    "disconnects": {},
    "restarts": {"crash": 1},
    "files": {"crash": 1, "back_up": 0.3},
    "backups": {"crash": 1, "back_up": 0.3},
    "seed words": {"crash": 0.5},
    "standby": {"crash": 1, "back_up": 0.5, "return_old_host": 4},
    "late operator": {},
}
# The weight of `pay_in_loop`, which is slow, and so is enabled by every fifth seed only.
LOOP = {"pay_in_loop": 1}
# Features that are drawn last, so that a new one leaves the rest of a seed's plan unchanged. A run can also name them.
EXTRAS = {
    "days": {"next_day": 1.5, "draft": 1, "limited_payout": 3},
    "abandoning": {"abandon_in_outage": 1.5},
    "vault": {"pay_vault": 2, "set_sweep": 1, "restore_hastily": 0.7},
    "failback": {"fail_back": 0.7},
    "signer": {"replace_draft": 1},
    "gaps": {"abandon_chain": 0.5},
    "renames": {"rename": 1},
    "returns": {"return_payment": 1},
    "lost-psbts": {"send_lost_psbt": 0.5},
    "small-coins": {},
    "hints": {"follow_hints": 2, "outgrow_chain": 1, "reuse_key": 0.5, "split_payout": 1, "requeue_payout": 1, "cancel": 1},
    "careless": {"restore_hastily": 5, "back_up": 3, "queue_payout": 5, "withdraw_payout": 4, "flush": 3, "withdraw_rest": 3},
}
# The machine is lost, and its volume keeps only what was synced. Every fourth seed has this instead of the features that
# restore a copy, because a reconciliation would hide a loss.
FAILOVER = {"failover": {"crash": 2, "crash_in_request": 3}}
# The network has no fees. Half of the seeds under raft have this instead of a rising estimate.
NO_FEES = {"no-fees": {"withdraw_rest": 2, "queue_payout": 2, "flush": 1}}
# How the operator recovers from a crash: methods of Operator.
RESTORES = {"files": "restore_files", "backups": "restore_backup", "seed words": "restore_seed_words", "standby": "start_standby"}
RECOVERIES = {"restarts": "restart", "failover": "fail_over", **RESTORES}
RESTORING = {*RESTORES, "vault", "failback", "lost-psbts", "careless"}
NEVER_S = 2**32 - 1
QUEUE_SETTINGS = {
    "batch_size": (1, 3, 1000),
    "max_age_s": (0, 0, 2, NEVER_S),
    "fee_rate_sat_vb": (None, None, 1, 40),
    "max_fee_rate_sat_vb": (None, 1, 50, 50, 50),
    "retry_failed": (False, True, True),
    "paused": (False, False, False, True),
}
LIMITS = {
    "per_payment_sat": (None, 0, 5_000_000, 5_000_000),
    "per_day_sat": (0, 3_000_000, 20_000_000, 20_000_000),
    "hold_s": (None, None, 1),
}
SWEEP_ABOVE_SAT = (0, 10_000_000, 10_000_000, 500_000_000)

# Every route of the wallet service that is not a GET is in one of these two tables. `~` is /v1/wallets/{name}.
ROUTES = {
    "withdraw_rest": ["POST ~/payments"],
    "bump": ["POST ~/payments/{txid}/{mending}"],
    "abandon": ["DELETE ~/payments/{txid}"],
    "queue_payout": ["POST ~/payouts"],
    "withdraw_payout": ["DELETE ~/payouts/{payout}"],
    "approve": ["POST ~/payouts/{payout}/approve"],
    "reject": ["POST ~/payouts/{payout}/reject"],
    "retry_batch": ["POST ~/payouts/{payout}/retry"],
    "flush": ["POST ~/payout-queue/flush"],
    "configure": ["PUT ~/payout-queue"],
    "set_sweep": ["PUT ~/payout-queue/sweep"],
    "stop_sweep": ["DELETE ~/payout-queue/sweep"],
    "draft": ["POST ~/psbts"],
    "sign": ["POST ~/psbts/sign", "POST /v1/psbts/finalize"],
    "abandon_draft": ["DELETE ~/psbts/{payment}"],
    "consolidate": ["POST ~/coins/consolidate"],
    "write_record": ["POST ~/stores/{store}/records"],
    "stamp": ["POST ~/stamps"],
    "stake": ["POST ~/stake/delegate"],
    "unbond": ["POST ~/stake/unbond"],
    "redelegate": ["POST ~/stake/redelegate"],
    "revoke": ["POST ~/tokens", "DELETE ~/tokens/{token_id}"],
    "deposit": ["POST ~/addresses"],
    "rename": ["POST ~/rename"],
    "back_up": ["POST ~/backup"],
    "restore_backup": ["POST ~/restore", "POST ~/unlock"],
    "restore_seed_words": ["POST /v1/wallets"],
    "restore_files": ["PUT ~/reconciliation"],
}
OMITTED_ROUTES = {
    "needs a validator of its own, or an unbonding period; test_stake_lifecycle.py has both": [
        "POST ~/stake/bond", "POST ~/stake/renew", "POST ~/stake/withdraw",
    ],
    "spends coins that the wallet's balance does not include": ["POST ~/contracts/spend", "POST ~/sweep"],
    "moves the same file as the route in Base64; test_backup_files.py has both": ["POST ~/backup/file", "POST ~/restore/file"],
    "is a record write with another payload": ["POST ~/stores", "POST ~/stores/{store}/writers"],
    "is only for the test wallets behind JSON-RPC, from which test_exchange.py pays": [
        "POST /v1/test-wallets", "POST /v1/test-wallets/load", "POST /v1/test-wallets/unload", "POST /v1/test-wallets/{name}/journal",
        "POST /v1/test-wallets/{name}/siblings", "POST /v1/test-wallets/{name}/sync", "PUT /v1/test-wallets/{name}/transactions/{txid}",
        "POST ~/transactions",
    ],
    "sends nothing itself: it prepares a transaction for an outside signer or sender": [
        "POST ~/payments/{txid}/{mending}/psbt", "POST ~/stake/psbts", "DELETE ~/coins/consolidate", "POST ~/transactions/fund",
        "POST ~/transactions/sign", "POST ~/signers/{fingerprint}/sign", "POST /v1/psbts/combine",
    ],
    "moves no money": [
        "POST /v1/contracts", "POST /v1/contracts/status", "POST /v1/messages/verify", "POST /v1/psbts/codes", "POST /v1/psbts/scan",
        "POST /v1/reserves/private/verify", "POST /v1/reserves/verify", "POST /v1/stamps/verify", "DELETE ~", "POST ~/coins/freeze",
        "POST ~/coins/unfreeze", "POST ~/contracts/keys", "POST ~/contracts/secrets", "POST ~/labels", "PUT ~/labels", "POST ~/messages",
        "POST ~/rescan", "POST ~/reserves", "POST ~/reserves/private", "POST ~/signers/{fingerprint}/address", "POST ~/webhooks",
        "DELETE ~/webhooks/{id}", "POST ~/webhooks/{id}/deliveries/{sequence}/resend", "POST ~/webhooks/{id}/deliveries/{sequence}/skip",
        "POST ~/webhooks/{id}/test", "POST ~/lock",
    ],
}


def choose(generator, choices):
    return {name: generator.choice(values) for name, values in choices.items()}


class Plan:
    def __init__(self, engine, seed, extras=None):
        self.engine, self.seed, generator = engine, seed, random.Random(f"{seed} plan")
        share = generator.choice([0.3, 0.45, 0.6])
        self.features = [it for it in FEATURES if generator.random() < share and (it != "stake" or engine in ("pos", "dpos"))]
        self.settings, self.limits = choose(generator, QUEUE_SETTINGS), choose(generator, LIMITS)
        self.coins = generator.choice([0, 20])
        self.features += [it for it in EXTRAS if generator.random() < share] if extras is None else extras
        if extras is None and seed % 4 == 3:
            self.features.append("failover")
        if "failover" in self.features:
            self.features = [it for it in self.features if it not in RESTORING]
        if extras is None and engine == "raft" and seed % 2 == 0:
            self.features.append("no-fees")
        if "no-fees" in self.features:
            self.features = [it for it in self.features if it != "rising fees"]
        self.recoveries = [method for feature, method in RECOVERIES.items() if feature in self.features]
        self.weights = ALWAYS | (LOOP if seed % 5 == 4 else {})
        for feature in self.features:
            for action, weight in (FEATURES | EXTRAS | FAILOVER | NO_FEES)[feature].items():
                self.weights[action] = max(weight, self.weights.get(action, 0))
        if "days" in self.features:
            # Only the service's clock can be moved.
            self.weights.pop("withdraw_cli", None)

    def __str__(self):
        return f"{self.engine}:{self.seed} with {', '.join(self.features)}; queue {self.settings}; limits {self.limits}"
