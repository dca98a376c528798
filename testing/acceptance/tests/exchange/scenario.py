"""One run of a plan: random actions, one at a time and also during the faults, then the quiet phase and the audit."""

import contextlib
import signal
import threading
import time
import urllib.error

from embit import bip32
from embit.networks import NETWORKS
from synod_client import ControlError

from .accountant import Accountant
from .alerts import QuietPhase
from .application import Application
from .audit import Audit
from .books import Books
from .deployment import Deployment, RequestFailed
from .faults import NODES, Faults
from .hints import Hints
from .journal import ACCEPTED, Journal, Spend
from .procedures import Operator

PAUSE_S = 0.1
# Whether the wallet's host fails during an outage as well, as when they share a cause.
CRASH_PROBABILITY = 0.4


class BusyFaults(Faults):
    """The application goes on while a fault lasts."""

    # A reorganization of 6 blocks may pay a retried batch twice.
    reorg_depths = (1, 2, 3)

    def __init__(self, scenario):
        super().__init__(scenario.plan.seed, scenario.deployment, scenario.journal)
        self.scenario, self.pause = scenario, scenario.act_during_fault

    def abandon_in_outage(self):
        with self.stopped(NODES[0]):
            self.scenario.perform("pay_now")
            self.scenario.perform("abandon")

    def fail_back(self):
        """The host fails with a signed draft and an unsent payment. Its standby takes over, and later hands back to it."""
        application, signed = self.scenario.application, None
        with contextlib.suppress(RequestFailed):
            if txid := application.draft().txid:
                signed = application.signed_psbt(txid)
        with self.stopped(NODES[0]):
            self.scenario.perform("pay_now")
            self.scenario.perform("crash")
        self.deployment.mine()
        self.scenario.receive_deposits()
        self.scenario.operator.start_standby()
        self.scenario.operator.restore_old_host()
        if signed:
            with contextlib.suppress(RequestFailed):
                application.send_psbt(signed)


class Scenario:
    def __init__(self, plan, deployment, journal):
        self.plan, self.deployment, self.journal = plan, deployment, journal
        self.calm = threading.Event()
        self.calm.set()
        self.application = Application(plan, deployment, journal, self.calm)
        self.random = self.application.random
        self.create_wallets()
        self.address = self.application.new_address()
        self.operator, self.accountant, self.faults = Operator(plan, self.application), Accountant(deployment, journal), BusyFaults(self)
        self.hints = Hints(self.application)
        self.operator.set_up()

    def create_wallets(self):
        for name in "vault", "till":
            root = bip32.HDKey.from_seed(self.random.randbytes(32), NETWORKS["regtest"]["xprv"])
            key = f"[{root.my_fingerprint.hex()}/84h/1h/0h]{root.derive('m/84h/1h/0h').to_public()}"
            self.deployment.call("wallets", {"name": name, "definition": f"wpkh({key}/<0;1>/*)"})
        if self.plan.coins:
            recipients = [{"address": self.application.new_address(), "amount_sat": 35_000_000} for _ in range(self.plan.coins)]
            self.deployment.call("wallets/customers/payments", {"recipients": recipients})
            self.deployment.mine()
        if "small-coins" in self.plan.features:
            recipients = [{"address": self.application.new_address(), "amount_sat": 20_000}] * 250
            self.deployment.call("wallets/customers/payments", {"recipients": recipients})
            self.deployment.mine()

    def choose(self, actions):
        return self.random.choices(actions, [self.plan.weights[it] for it in actions])[0]

    def perform(self, action):
        self.journal.count("operations", action)
        actor = next(it for it in (self.application, self.hints, self.operator, self.accountant, self.faults) if hasattr(it, action))
        try:
            result = getattr(actor, action)()
        except (RequestFailed, ControlError) as error:
            # Every step of a procedure must succeed.
            if action in (*self.plan.recoveries, "return_old_host", "back_up", "fail_back", "restore_hastily", "send_lost_psbt", "rename"):
                raise
            self.journal.count("outcomes", f"{action} refused", str(error))
            if str(error).startswith("500"):
                self.journal.violation("internal-error", f"{action}: {error}")
            return
        if actor is self.faults and action != "fee_spike":
            # The explorer may see the deposits anew.
            self.accountant.paid_by.clear()
        if actor is self.faults or (result.outcome == ACCEPTED if isinstance(result, Spend) else result):
            self.journal.count("effects", action)

    def act_during_fault(self):
        if self.deployment.wallet.is_running:
            for _ in range(self.random.randrange(1, 6)):
                # Stake actions read the validators from the node, which may be down.
                with contextlib.suppress(urllib.error.URLError):
                    self.perform(self.choose([it for it in self.plan.weights if hasattr(self.application, it)]))
            if self.plan.recoveries and self.random.random() < CRASH_PROBABILITY:
                self.perform("crash")

    def receive_deposits(self):
        """Customers keep paying, so the wallet comes back to other coins than it had."""
        for amount_sat in 400_000, 2_000_000, 31_000_000:
            self.deployment.control("POST", "faucet", {"address": self.address, "amount_sat": amount_sat})
        self.deployment.mine()

    def recover(self):
        if self.random.random() < 0.6:
            self.receive_deposits()
        recovery = self.random.choice(self.plan.recoveries)
        for action in ("pay_till", recovery, "read_till") if "accounting" in self.plan.features else (recovery,):
            self.perform(action)

    def step(self, number):
        # What an earlier step has drawn depends on timing.
        self.random.seed(f"{self.plan.seed} step {number}")
        self.perform(self.choose(list(self.plan.weights)))
        self.deployment.wait_for_explorer()
        if not self.deployment.wallet.is_running:
            assert self.deployment.wallet.process.child.returncode == -signal.SIGKILL, "the wallet service has exited by itself"
            self.random.seed(f"{self.plan.seed} recovery {number}")
            self.recover()
        self.application.resume()
        self.accountant.close_period()
        time.sleep(PAUSE_S)

    def run(self, steps):
        if "disconnects" in self.plan.features:
            self.calm.clear()
        with self.journal.checking("steps"):
            for number in range(steps):
                self.step(number)
        self.calm.set()
        with self.journal.checking("quiet-phase"):
            QuietPhase(self.operator).run()
        with self.journal.checking("audit"):
            Audit(self.application, self.accountant).check()


def run(plan, steps, folder):
    """Returns the journal, which is also saved in the folder."""
    journal, started = Journal(), time.monotonic()
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(journal.save, folder / "journal.jsonl")
        print(f"\n{plan}\n{steps} steps in {folder}", flush=True)
        options = {"is_replicated": "failover" in plan.features, "has_fees": "no-fees" not in plan.features}
        deployment = Deployment(folder, plan.engine, plan.seed, Books(journal, cleanup), cleanup, **options)
        Scenario(plan, deployment, journal).run(steps)
    print(f"{journal.summary()}\n{len(journal.spends)} keys in {time.monotonic() - started:.0f} s\n{journal.report()}", flush=True)
    return journal
