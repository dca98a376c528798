"""The operator of the wallet `hot`: settings, tokens, approvals, and the procedures of docs/wallet-restore.md."""

import contextlib
import pathlib
import shutil
import sqlite3
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from bitcoin.core import CTransaction
from copied_files import as_disk_snapshot
from embit.psbt import PSBT
from embit.script import address_to_scriptpubkey
from network import get
from synod_client import Wallet

from .application import MATCHED, is_open
from .checker import by_txid, read_chain
from .customers import EXAMPLE, Exchange
from .deployment import RequestFailed, Service
from .journal import ACCEPTED, UNKNOWN
from .plan import QUEUE_SETTINGS, RESTORING, SWEEP_ABOVE_SAT
from .reconciliation import Reconciliation

# The service looks after its queues, sweeps and metrics every 5 seconds.
PASS_S = 5.5
SETTLED = 6


def copy_wallet(name, source, target):
    target.mkdir(mode=0o700, exist_ok=True)
    for file in source.glob(f"{name}.*"):
        shutil.copy(file, target)


class Operator:
    def __init__(self, plan, application):
        self.plan, self.application, self.call, self.random = plan, application, application.call, application.random
        self.deployment, self.journal = application.deployment, application.journal
        self.files, self.passphrase = self.deployment.folder / "wallets", {"passphrase": self.deployment.password_file.read_text()}
        self.settings, self.sweep, self.example = dict(plan.settings), None, None
        self.copy = self.backup = self.old_host = None

    def set_up(self):
        deployment = self.deployment
        if "example" in self.plan.features:
            database = deployment.cleanup.enter_context(contextlib.closing(sqlite3.connect(":memory:")))
            self.example = Exchange(Wallet(deployment.wallet.url, deployment.wallet_auth["Authorization"].split()[1], "hot"), database)
        self.apply_settings()
        self.issue_token()
        if not RESTORING.isdisjoint(self.plan.features):
            # A restored wallet reuses the sequence numbers on which the books rely.
            self.call(f"webhooks/{self.call('webhooks')['items'][0]['id']}", method="DELETE")
            del deployment.books.secrets["hot"]
            self.back_up()

    def block(self, count=None):
        for _ in range(count or self.random.choice([1, 1, 1, SETTLED])):
            self.deployment.mine()
        return True

    def idle(self):
        time.sleep(PASS_S)
        return True

    def next_day(self):
        """Drafts and holds expire, and the daily limit begins anew."""
        self.block()
        for payout in self.application.listed("payouts", "confirmed"):
            self.application.spend_of(payout).is_past |= payout["confirmations"] >= SETTLED
        self.deployment.next_day()
        return True

    def replace_draft(self):
        """The signer's program raises the fee of a PSBT before it signs."""
        spend = self.application.draft()
        if spend.outcome != ACCEPTED or not (text := self.call(f"payments/{spend.txid}").get("psbt")):
            return False
        psbt = PSBT.from_string(text)
        for change in (it for it in psbt.outputs if it.value != spend.amount_sat and it.value > 1000):
            change.value -= 500
            spend.is_replaced = True
        signed = self.call("psbts/sign", {"psbt": psbt.to_string()})
        self.deployment.call("psbts/finalize", {"psbt": signed["psbt"], "broadcast": True})
        return self.block()

    def return_payment(self):
        """A customer pays the change address that an earlier payment came from. No reorganization reaches that payment."""
        self.block(SETTLED)
        api = f"{self.deployment.explorer.url}/api"
        settled = [it for it in self.application.listed("withdrawals", "confirmed") if it["confirmations"] >= SETTLED]
        own = {it["address"] for it in self.deployment.items("hot", "deposits")}
        inputs = (it["prevout"] for withdrawal in settled[:5] for it in get(f"{api}/tx/{withdrawal['txid']}").json["vin"])
        if not (address := self.application.pick(sorted({it["scriptpubkey_address"] for it in inputs} - own))):
            return False
        spend = self.application.pay("deposit", "customers", "rest", address_to_scriptpubkey(address))
        self.block(1)
        is_sent = spend.outcome == ACCEPTED and get(f"{api}/tx/{spend.txid}").status == 200
        if is_sent and not self.call(f"deposits?address={address}")["items"]:
            self.journal.violation("missed-deposit", spend)
        return spend

    def sync_example(self):
        return self.example and self.example.sync() is None

    def apply_settings(self):
        self.settings |= EXAMPLE["SETTINGS"] if self.example else {}
        if "limited_payout" in self.plan.weights:
            self.settings["max_fee_rate_sat_vb"] = self.settings["max_fee_rate_sat_vb"] or 50
        self.call("payout-queue", self.settings, "PUT")
        self.call("payout-queue/sweep", self.sweep, "PUT" if self.sweep else "DELETE")
        return True

    def configure(self):
        name = self.random.choice(list(QUEUE_SETTINGS))
        self.settings[name] = self.random.choice(QUEUE_SETTINGS[name])
        return self.apply_settings()

    def set_sweep(self):
        self.sweep = {"to": "vault", "above_sat": self.random.choice(SWEEP_ABOVE_SAT)}
        return self.apply_settings()

    def stop_sweep(self):
        self.sweep = None
        return self.apply_settings()

    def issue_token(self):
        if "limited_payout" in self.plan.weights:
            limits = {name: value for name, value in self.plan.limits.items() if value is not None}
            self.application.token = self.call("tokens", {"scope": "spend", "limits": limits})
            for spend in self.application.spends("payout"):
                if spend.token and is_open(spend):
                    spend.token = self.application.token["token"]

    def revoke(self):
        self.call(f"tokens/{self.application.token['id']}", method="DELETE")
        self.application.revoked.append(self.application.token)
        self.issue_token()
        return True

    def held(self):
        return [it for it in self.application.listed("payouts", "queued") if it.get("hold")]

    def approve(self, payout=None):
        if payout := payout or self.application.pick(self.held()):
            self.application.spend_of(payout).is_approved = True
            return self.call(f"payouts/{payout['id']}/approve", {})

    def reject(self):
        if payout := self.application.pick(self.held()):
            return self.application.end_payout(payout, "/reject", "POST")

    def rename(self):
        """The wallet gets another name and then its own again, while its background work goes on."""
        self.call("rename", {"name": "renamed"})
        self.deployment.call("wallets/renamed/rename", {"name": "hot"})
        return self.call("unlock", self.passphrase)

    def crash(self):
        self.deployment.wallet.kill()
        return True

    def restart(self, service=None):
        (service or self.deployment.wallet).start("--unlock", f"hot={self.deployment.password_file}")
        return True

    def crash_in_request(self):
        delay_s = self.random.uniform(0, 0.2)
        with ThreadPoolExecutor() as pool:
            running = pool.submit(self.application.pay_now)
            time.sleep(delay_s)
            self.crash()
        running.result()
        return True

    def fail_over(self):
        """Nothing is reconciled, and the application repeats only the requests that got no response."""
        self.deployment.volume.fail_over()
        self.restart()
        if (index := self.call("addresses", {})["index"]) < self.application.next_index:
            self.journal.violation("reused-address", index)
        self.application.next_index = index + 1
        self.application.use_revoked_token()
        return True

    def new_folder(self, prefix):
        return pathlib.Path(tempfile.mkdtemp(prefix=prefix, dir=self.deployment.folder))

    def back_up(self):
        if "backups" in self.plan.features:
            self.backup = self.call("backup", self.passphrase)["backup"]
        self.crash()
        self.copy = self.new_folder("copy-")
        copy_wallet("hot", self.files, self.copy)
        self.refund_cancelled()
        return self.restart()

    def refund_cancelled(self):
        """The application refunds the payouts whose holds have expired or whose cancellations have taken effect.

        It would learn of them from events. They are read from the stopped wallet's file, because a request would cause a sync.
        """
        with contextlib.closing(sqlite3.connect(f"{(self.files / 'hot.sqlite').as_uri()}?mode=ro", uri=True)) as database:
            keys = {key for [key] in database.execute("SELECT key FROM payouts JOIN requests USING (request) WHERE stage = 'cancelled'")}
        for spend in self.application.spends("payout"):
            if spend.key in keys and (spend.cancellation == UNKNOWN or self.application.may_expire(spend)):
                spend.cancellation = ACCEPTED

    def lose_files(self):
        for file in self.files.glob("hot.*"):
            file.unlink()
        for spend in self.journal.spends:
            spend.is_restored = spend.wallet == "hot"

    def restore_files(self):
        self.lose_files()
        copy_wallet("hot", self.copy, self.files)
        if "late operator" in self.plan.features:
            self.only_start()
        else:
            self.deployment.wallet.start()
        return self.reconcile()

    def restore_hastily(self):
        self.crash()
        self.lose_files()
        copy_wallet("hot", self.copy, self.files)
        self.only_start()
        return self.reconcile(is_careless=True)

    def send_lost_psbt(self):
        """A signer has a PSBT from after the copy, and sends it through the copy."""
        signed = None
        with contextlib.suppress(RequestFailed):
            if txid := self.application.draft().txid:
                signed = self.application.signed_psbt(txid)
        self.crash()
        self.lose_files()
        copy_wallet("hot", self.copy, self.files)
        self.only_start(signed)
        return self.reconcile()

    def only_start(self, signed=None):
        """The copy runs unlocked for a while, and the application repeats its last requests as after any outage."""
        self.restart()
        if signed:
            self.call("balance")
            with contextlib.suppress(RequestFailed):
                self.application.send_psbt(signed)
        Reconciliation(self).go_on_as_usual()
        self.idle()

    def restore_backup(self):
        self.lose_files()
        self.deployment.wallet.start()
        self.call("restore", {"backup": self.backup, **self.passphrase})
        return self.reconcile()

    def restore_seed_words(self):
        self.lose_files()
        self.deployment.wallet.start()
        self.deployment.recover("hot")
        return self.reconcile()

    def start_standby(self):
        """The operator does not fence the old host."""
        self.old_host = self.new_folder("host-"), list(self.journal.spends)
        for name in "hot", "vault":
            copy_wallet(name, self.files, self.old_host[0] / "wallets")
        self.refund_cancelled()
        return self.restore_files()

    def take_old_host(self):
        """Returns its folder. It cannot detect what became of the requests that have no transaction in the explorer."""
        (folder, spends), self.old_host = self.old_host, None
        visible = self.visible_transactions()
        for spend in spends:
            spend.is_unprotected |= not any(spend.is_paid_by(*it) for it in visible.items())
        return folder

    def restore_old_host(self):
        """The operator first tries to get rid of the holds by dismissing their spends, and the application tries to sign a draft."""
        self.crash()
        (folder, _), self.old_host = self.old_host, None
        self.lose_files()
        copy_wallet("hot", folder / "wallets", self.files)
        self.deployment.wallet.start()
        for payment, txid in self.held_payments():
            with contextlib.suppress(RequestFailed):
                if self.random.random() < 0.5 and payment["request_id"] in {it.key for it in self.application.spends(*MATCHED)}:
                    self.call(f"payments/{payment['txid']}", method="DELETE")
                self.journal.count("operations", "dismiss_duplicate")
                self.call(f"payout-queue?dismiss={txid}", method="PUT")
        self.call("unlock", self.passphrase)
        with contextlib.suppress(RequestFailed):
            self.application.sign()
        return self.reconcile()

    def held_payments(self):
        """Returns the unsent payments that an unexplained spend holds, each with that spend."""
        unsent, spends = self.application.listed("payments", "unsent"), self.call("payout-queue").get("unexplained_spends", [])
        return [(payment, txid) for payment in unsent for txid in spends if txid in (payment["error"] or "")]

    def return_old_host(self):
        if not self.old_host:
            return False
        folder = self.take_old_host()
        # These are the machine's own files.
        as_disk_snapshot(folder / "wallets")
        service = Service(folder, self.deployment.environment | {"SYNOD_WALLET_DIR": str(folder / "wallets")}, "synod-wallet", "serve")
        try:
            self.restart(service)
            self.idle()
        finally:
            service.kill()
        self.call("balance")
        if self.call("payout-queue").get("unexplained_spends"):
            self.call("payout-queue?restored=true", method="PUT")
            self.reconcile()
        return True

    def visible_transactions(self):
        api = f"{self.deployment.explorer.url}/api"
        pending = [get(f"{api}/tx/{txid}/raw") for txid in get(f"{api}/mempool/txids").json]
        return by_txid([*read_chain(self.deployment), *(CTransaction.deserialize(it.body) for it in pending if it.status == 200)])

    def reconcile(self, is_careless=False):
        return Reconciliation(self).run(is_careless or self.random.random() < 0.6)
