"""A founded network of separate processes on the real clock, whose operators do what the programs tell them."""

import re
import shutil
import signal
import time

from machine_faults import Clock, Disk, Link
from network import PATIENCE_S, SOMEBODY, Process, bearer, free_port, get, post, program, wait_for
from test_replace_machine import run
from test_restarts import STAKED, doctor

# How long operators wait for a final block before they follow the doctor: several rounds or epochs.
STALL_S = {"dpos": 8, "pos": 80}
# The fewest machines that make progress without one of them.
TOLERATES_ONE = {"pow": 2, "raft": 3, "paxos": 3, "bft": 4, "pos": 4, "dpos": 4}


def each(option, values):
    return [word for value in values for word in (option, value)]


class Founder:
    """One machine: a node, and under pos and dpos a validator."""

    def __init__(self, folder):
        folder.mkdir()
        self.folder, self.data, self.keys = folder, folder / "node", folder / "validator"
        self.url, self.validator_url = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self.node = self.validator = self.key = self.spec = None
        self.variables, self.links = {}, []
        self.final_height = 0
        self.options, self.key_options = [], ["--data", self.keys, "--passphrase-file", folder / "pass"]

    def new_member_key(self):
        self.key = run("synod-node", "member", "--data", self.data).strip()
        return self.key

    def new_founder_file(self):
        (self.folder / "pass").touch(0o600)
        (self.folder / "pass").write_text("a long passphrase\n")
        key = dict(line.split(None, 1) for line in run("synod-validator", "key", "new", "--founder", *self.key_options).splitlines())
        self.key, file = key["delegate"], self.folder / "founder.toml"
        fields = {"address": SOMEBODY, "owner": self.key[::-1], "delegate": self.key, "anchor": key["anchor"], "name": self.folder.name}
        file.write_text("".join(f'{name} = "{value}"\n' for name, value in fields.items()))
        return file

    def try_start(self, spec, *options):
        """Restarts the node; returns its error if it refuses."""
        if self.node and self.node.child.poll() is None:
            self.chain()
        self.stop_node()
        log = self.folder / "node.log"
        command = [program("synod-node"), "run", "--dev", "--data", self.data, "--listen", self.url.removeprefix("http://")]
        self.node = Process([*command, "--network", spec, *self.options, *options], log, self.variables)
        wait_for("the node", lambda: self.node.child.poll() is not None or get(f"{self.url}/v1/chain").status == 200)
        if self.node.child.poll() is not None:
            return log.read_text().rpartition("synod-node: ")[2]
        self.spec = spec
        if "--accept-older" in options:
            self.final_height = 0
        self.chain()
        return ""

    def start(self, spec, *options):
        error = self.try_start(spec, *options)
        assert not error, error

    def adopt(self, spec):
        """Restarts the node with another spec, and reindexes if it says so; returns the error that remains."""
        error = self.try_start(spec)
        return self.try_start(spec, "--reindex") if "--reindex" in error else error

    def start_validator(self, watches=False):
        command = [program("synod-validator"), "run", *self.key_options, "--listen", self.validator_url.removeprefix("http://")]
        command += ["--node", self.url, "--node-token-file", self.data / "token", "--payout", SOMEBODY]
        command += [] if watches else ["--watch-slots", "0"]
        self.validator = Process(command, self.folder / "validator.log", self.variables)
        wait_for("the validator", lambda: get(f"{self.validator_url}/health/live").status == 200)

    def status(self):
        return get(f"{self.validator_url}/v1/status").json

    def reboot(self, variables):
        self.variables = variables
        self.start(self.spec)
        if self.validator:
            self.validator.stop()
            self.start_validator()

    def peer_options(self, peers):
        """Reaches each peer through a link that can be cut. An announced name is never dialed, so there is no other path."""
        links = [Link(it.url) for it in peers]
        for peer, link in zip(peers, links, strict=True):
            peer.links.append(link)
            self.links.append(link)
        return ["--announce", self.url.replace("127.0.0.1", "localhost"), *each("--peer", [it.url for it in links])]

    def stop_node(self):
        if self.node:
            self.node.stop()

    def kill(self):
        for process in filter(None, (self.validator, self.node)):
            process.kill()

    def chain(self):
        """Also checks that the final height never falls, so it is called before and after each restart."""
        chain = get(f"{self.url}/v1/chain").json
        height = (chain["finalized"] or {"height": 0})["height"]
        assert height >= self.final_height, f"the final height fell from {self.final_height} to {height}"
        self.final_height = height
        return chain

    def _authorization(self):
        return bearer((self.data / "token").read_text().strip())

    def get(self, path):
        return get(self.url + path, headers=self._authorization())

    def post(self, path, body):
        return post(self.url + path, body, headers=self._authorization())

    def mine(self, blocks=1):
        return self.post("/dev/v1/mine", {"blocks": blocks, "payout": SOMEBODY})

    def report(self):
        return doctor("--node", self.url, *["--validator", self.validator_url] * bool(self.validator))[1]


class Founders:
    """The methods from `settle` on are the steps of a plan. `healthy` are the machines that have to make progress."""

    def __init__(self, folder, engine):
        self.folder, self.engine, self.spec = folder, engine, folder / "0.toml"
        self.all, self.healthy, self.finals, self.followed = [], [], {}, []
        self.last_amendment_height = 0

    def _add(self):
        self.all.append(Founder(self.folder / f"founder-{len(self.all)}"))
        self.healthy.append(self.all[-1])
        return self.all[-1]

    def _write_spec(self, *command):
        file = self.folder / f"{len(list(self.folder.glob('*.toml')))}.toml"
        return file, run("synod-node", *command, "--network", self.spec, file)

    def amended(self, terms, height):
        self.last_amendment_height = height
        return self._write_spec("amend", "--height", height, "--terms", terms)[0]

    def tip(self):
        return max(it.chain()["height"] for it in self.healthy)

    def _settled(self, founder):
        """Returns the final height, or under pow the tip's, and records the final block."""
        chain = founder.chain()
        if final := chain["finalized"]:
            assert self.finals.setdefault(final["height"], final["hash"]) == final["hash"], "a final block was replaced"
        return chain["height"] if self.engine == "pow" else (final or {"height": 0})["height"]

    def _follow(self, advice):
        print("following:", advice)
        self.followed.append(advice)

    def _stop_validators(self):
        for founder in self.healthy:
            if founder.validator:
                founder.validator.stop()

    def _start_all(self):
        for founder in self.healthy:
            assert founder.adopt(self.spec) == ""
        self._start_validators()

    def _start_validators(self):
        for founder in self.healthy:
            if founder.validator:
                founder.start_validator()

    def _recover(self, *options):
        self._follow(options[0])
        self._stop_validators()
        for founder in self.healthy:
            self._settled(founder)
            founder.stop_node()
        recoveries = [self._write_spec("recover", "--data", it.data, *options) for it in self.healthy]
        self.spec, _ = max(recoveries, key=lambda it: int(re.search(r"at height (\d+)", it[1])[1]))
        self._start_all()

    def follow_doctor(self):
        reports = "".join(it.report() for it in self.healthy)
        heights = [int(it) for it in re.findall(r"(?:--resume-sealing|sealed before, but) (\d+)", reports)]
        if self.engine == "dpos" and heights:
            self._recover("--resume-sealing", max(heights))
        elif self.engine == "pos" and "--resume-finality" in reports:
            self._recover("--resume-finality")

    def _check_finals(self):
        pages = [get(f"{it.url}/v1/chain/headers?from=0&limit=2000").json["items"] for it in self.healthy]
        assert set(self.finals.values()) <= {it["hash"] for page in pages for it in page}, "final blocks were lost"

    def found(self, count, *more):
        """`more` are further options of `create-network`."""
        founders, payout = [self._add() for _ in range(count)], []
        options = ["--data", founders[0].data, "--block-time", "1s"]
        if self.engine == "pow":
            options = ["--hash-rate", 2]
        elif self.engine in STAKED:
            options += each("--founder", [it.new_founder_file() for it in founders])
        else:
            payout = ["--payout", SOMEBODY]
            options += [*each("--member", [it.new_member_key() for it in founders]), *payout]
        run("synod-node", "create-network", "--engine", self.engine, *options, *more, self.spec)
        for founder in founders:
            founder.options = payout + founder.peer_options([it for it in founders if it is not founder])
            founder.start(self.spec)
        if self.engine in STAKED:
            for founder in founders:
                run("synod-validator", "key", "activate", "--data", founder.keys, "--node", founder.url)
                founder.start_validator()

    def settle(self):
        """A new block becomes final on all healthy machines, none was lost, and no key is accused."""
        height, start = self.tip(), time.monotonic()
        asked = start
        self._check_finals()
        while min(self._settled(it) for it in self.healthy) <= height:
            assert time.monotonic() < start + PATIENCE_S, "no progress:\n" + "".join(it.report() for it in self.healthy)
            if self.engine == "pow" and self._settled(self.healthy[0]) <= height + 5:
                self.healthy[0].mine()
            elif self.engine in STAKED and time.monotonic() > asked + STALL_S[self.engine]:
                self.follow_doctor()
                asked = time.monotonic()
            time.sleep(0.3)
        self._check_finals()
        if self.engine in STAKED:
            assert not any(get(f"{it.url}/v1/evidence").json["evidence"] for it in self.healthy)

    def amend(self, terms, late, mistaken=()):
        """The `late` founders restart only after the height. The `mistaken` ones first take a height that is then postponed."""
        self._stop_validators()
        height = self.tip() + 4
        for at in mistaken:
            self.all[at].start(self.amended(terms, height - 1))
        spec, late = self.amended(terms, height), [self.all[at] for at in late]
        for founder in self.healthy:
            if founder not in late:
                founder.start(spec)
        self._start_validators()
        for founder in self.healthy:
            if self.engine == "pow":
                founder.mine(5)
            wait_for("the height", lambda it=founder: it.chain()["height"] > height)
        unamended = [it for it in late if it.spec == self.spec]
        if 3 * len(unamended) > 2 * len(self.healthy):
            wait_for("finality under the former terms", lambda: all(self._settled(it) > height for it in unamended))
        for founder in late:
            self._settled(founder)
            if error := founder.adopt(spec):
                assert "with a later height" in error, error
                self._postpone(terms, founder)
                return
        self.spec = spec

    def amend_above_final(self, terms):
        """All founders are late, but the height is not final yet. So they discard the votes for their final block."""
        while self._settled(self.healthy[0]) < self.last_amendment_height:
            self.settle()
        self._stop_validators()
        wait_for("one final block", lambda: len({self._settled(it) for it in self.healthy}) == 1)
        self.spec = self.amended(terms, self._settled(self.healthy[0]) + 1)
        self._start_all()

    def _postpone(self, terms, refusing):
        self._follow("a later height")
        self._stop_validators()
        if self.engine == "pow":
            # The others leave their own blocks only for more work.
            refusing.start(refusing.spec)
            rival = max(it.chain()["chainwork"] for it in self.healthy)
            while refusing.chain()["chainwork"] <= rival:
                refusing.mine()
        for founder in self.healthy:
            assert founder.adopt(refusing.spec) == ""
        # A quorum that kept the mistaken height has the terms already.
        self.spec = self.amended(terms, self.tip() + 3) if refusing.spec == self.spec else refusing.spec
        self._start_all()

    def reindex(self, at):
        """An operator repeats the last command, although the node does not need it."""
        self.all[at].start(self.spec, "--reindex")

    def restart_validator(self, at):
        """A routine restart, with the default watch for doppelgangers."""
        founder = self.all[at]
        founder.validator.stop()
        founder.start_validator(watches=True)
        wait_for("the end of the watch", lambda: founder.status()["phase"] == "active")

    def restore_key(self, at):
        """Only the key file is left of a validator."""
        founder = self.all[at]
        founder.validator.kill()
        backup = (founder.keys / "keys").rename(founder.folder / "backup")
        shutil.rmtree(founder.keys)
        founder.keys.with_suffix(".high-water").unlink()
        place = ["--data", founder.keys, "--node", founder.url]
        printed = run("synod-validator", "key", "restore", "--before-recovery", *place, *backup.glob("*.key"))
        founder.start_validator()
        if self.engine == "dpos":
            signed = int(re.search(r"--resume-sealing (\d+)", printed)[1])
            self._recover("--resume-sealing", signed)
            # Finality resumes above that height, which is further away the more slots were empty.
            while (height := self.tip()) < signed:
                wait_for("the next block", lambda last=height: self.tip() > last)

    def admit(self):
        """A member is voted in, although the operators have forgotten to list it as a follower."""
        voters, new = list(self.healthy), self._add()
        new.new_member_key()
        new.options = new.peer_options(voters)
        new.start(self.spec)
        responses = [it.post("/v1/members/changes?force=true", {"joins": new.key}) for it in voters]
        assert "`followers`" in str(responses[0].json.get("warnings")), responses[0].text
        wait_for("the change", lambda: all(get(f"{it.url}/v1/members").json["changes"] for it in self.healthy))

    def mine_with_fast_clock(self, at, hours):
        founder = self.all[at]
        founder.post("/dev/v1/time", {"unix": int(time.time()) + hours * 3600})
        assert founder.mine(20).status == 200
        founder.start(self.spec)
        report = founder.report()
        assert "tip is in the future" in report, report
        self._follow("--reindex")
        founder.start(self.spec, *re.search("`(--reindex.*?)`", report)[1].split())

    def _choose_faulty(self, at):
        """Returns the machine for a fault. A jailed delegate already is the tolerated fault."""
        rows = get(f"{self.healthy[0].url}/v1/validators").json["validators"] if self.engine == "dpos" else []
        jailed = [it["delegate"] for it in rows if it["state"] == "jailed"]
        return next((it for it in self.healthy if it.key in jailed), self.healthy[at])

    def _endure(self, faulty, advice):
        """The doctor gives the advice for a faulty machine, and the others continue without it if they are enough."""
        everyone = self.healthy
        self.healthy = [it for it in everyone if it is not faulty]
        if self.engine == "pow":
            faulty.mine()
        deadline = time.monotonic() + PATIENCE_S
        while advice not in (report := faulty.report()):
            assert time.monotonic() < deadline, report
            time.sleep(1)
        if len(everyone) >= TOLERATES_ONE[self.engine]:
            self.settle()
        self._settled(faulty)
        self.healthy = everyone
        self._follow(advice)

    def _recover_from(self, faulty, advice):
        self.settle()
        wait_for(f"the end of the advice to {advice}", lambda: advice not in str(faulty.chain()["warnings"]))

    def cut_off(self, at):
        """A node loses its peers, but its operator and its validator still reach it."""
        faulty, advice = self._choose_faulty(at), "check the connection"
        for link in faulty.links:
            link.is_cut = True
        self._endure(faulty, advice)
        for link in faulty.links:
            link.is_cut = False
        self._recover_from(faulty, advice)

    def fill_disk(self, at):
        faulty, advice = self._choose_faulty(at), "free some space"
        disk = Disk(faulty.data)
        faulty.reboot(disk.variables)
        self.settle()
        disk.fill()
        self._endure(faulty, advice)
        disk.free()
        self._recover_from(faulty, advice)

    def set_wrong_clock(self, at, offset_s):
        """The clock jumps under a running node and validator, and is later corrected."""
        faulty, advice = self._choose_faulty(at), "synchronize the clocks"
        clock = Clock(faulty.folder)
        faulty.reboot(clock.variables)
        self.settle()
        clock.set_offset(offset_s)
        self._endure(faulty, advice)
        clock.set_offset(0)
        self._recover_from(faulty, advice)

    def sign_with_fast_clock(self, founder, offset_s):
        """The machine boots with a fast clock, seals a block, and boots again with the right time."""
        clock = Clock(founder.folder)
        clock.set_offset(offset_s)
        founder.reboot(clock.variables)
        wait_for("a seal", lambda: founder.status()["sealed"])
        founder.validator.kill()
        founder.reboot({})

    def boot_with_fast_clock(self, at, offset_s):
        faulty, advice = self._choose_faulty(at), "a time in the future"
        if faulty.status()["state"] == "jailed":
            return
        self.sign_with_fast_clock(faulty, offset_s)
        self._endure(faulty, advice)
        wait_for("the end of the wait", lambda: advice not in faulty.report())

    def freeze_one(self):
        """A node keeps its connections open and never responds again."""
        frozen = self._choose_faulty(0)
        self.healthy.remove(frozen)
        frozen.node.child.send_signal(signal.SIGSTOP)

    def lose_half(self):
        """The machines and keys of half of the founders are lost for good."""
        half = len(self.healthy) // 2
        lost, self.healthy = self.healthy[:half], self.healthy[half:]
        for founder in lost:
            founder.kill()
        self._recover(*each("--remove", [it.key for it in lost]))
