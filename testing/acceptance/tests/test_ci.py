""".ci/run keeps the build between runs, and gives the result of a clean checkout. A crate of one line stands for the workspace."""

import fcntl
import os
import shutil
import subprocess

import psutil
import pytest

from network import PATIENCE_S, ROOT

pytestmark = pytest.mark.skipif(not (shutil.which("flock") and shutil.which("cargo")), reason="flock or cargo is not installed")

FILES = {
    "Cargo.toml": '[package]\nname = "toy"\nversion = "0.1.0"\nedition = "2024"\n[workspace]\n',
    "src/main.rs": 'fn main() { println!("says one"); }\n',
    "src/bin/second.rs": "fn main() {}\n",
    "src/build/module.rs": "\n",
    "testing/acceptance/requirements.txt": "pytest\n",
    ".gitignore": "/target\n/ignored\n.venv/\n",
    "test.sh": """#!/usr/bin/env bash
[ -z "$HANG" ] || { setsid sleep 905 9>&- &>/dev/null & echo $!; exit; }
echo "arguments $* vectors $SYNOD_VECTORS."
cargo build --offline 2>&1 && target/debug/toy || exit
find . -name .git -prune -o -path './target/debug/*/*' -prune -o -type f -print
mkdir -p testing/acceptance/{.venv,node_modules,.tools} && touch testing/acceptance/{.venv,node_modules,.tools}/package
touch untracked ignored target/report
echo '// Left by a test.' >>src/build/module.rs
""",
}


class Project:
    def __init__(self, folder):
        self.folder, self.origin, self.clones = folder, folder / "origin", 0
        subprocess.run(["git", "init", "--quiet", self.origin], check=True)
        self.commit(FILES | {".ci/run": (ROOT / ".ci/run").read_text()})

    def git(self, *arguments):
        subprocess.run(["git", "-C", self.origin, "-c", "user.name=Test", "-c", "user.email=test@example.invalid", *arguments], check=True)

    def commit(self, files):
        for name, text in files.items():
            (self.origin / name).parent.mkdir(parents=True, exist_ok=True)
            (self.origin / name).write_text(text)
            (self.origin / name).chmod(0o755)
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message", "A change")

    def ci(self, status=0, folder=None, **given):
        """Runs CI, by default in a new clone."""
        if not folder:
            self.clones += 1
            folder = self.folder / f"clone-{self.clones}"
            self.git("clone", "--quiet", ".", folder)
        variables = {name: value for name, value in os.environ.items() if name != "SYNOD_VECTORS"}
        variables |= {"XDG_CACHE_HOME": str(self.folder), "CARGO_TARGET_DIR": str(self.folder / "unused"), **given}
        done = subprocess.run(["bash", ".ci/run"], cwd=folder, env=variables, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_another_clone_of_the_commit_compiles_nothing_and_has_less_time(project):
    (project.folder / "shared/vectors").mkdir(parents=True)
    first, second = project.ci(), project.ci()
    assert f"arguments --for 70 vectors {project.folder}/shared/vectors." in first and "Compiling toy" in first
    assert "arguments --for 50 " in second and "Compiling" not in second and "says one" in second


def test_a_newer_and_an_older_commit_give_their_own_results(project):
    assert "says one" in project.ci()
    project.commit({"src/main.rs": 'fn main() { println!("says two"); }\n'})
    assert "says two" in project.ci()
    project.commit({"src/main.rs": "no Rust\n"})
    project.ci(status=101)
    project.git("checkout", "--quiet", "HEAD~2")
    assert "says one" in project.ci(folder=project.origin)


def test_only_the_build_and_the_installed_packages_outlast_a_run(project):
    assert "./target/debug/second\n" in project.ci()
    (project.folder / "synod-ci/checkout/.git/index.lock").touch()
    project.git("rm", "--quiet", "src/bin/second.rs", "src/build/module.rs")
    project.commit({"src/build/other.rs": "\n"})
    files = project.ci()
    assert [it for it in ("second", "module.rs", "untracked", "./ignored", "report") if it in files] == []
    assert files.count("/package\n") == 3
    project.commit({"testing/acceptance/requirements.txt": "\n"})
    assert ".venv/package" not in project.ci()


def test_changes_that_are_not_committed_are_neither_tested_nor_touched(project):
    (project.origin / "src/main.rs").write_text("no Rust\n")
    project.git("add", "src/main.rs")
    # Git sets the variable for a hook.
    assert "not committed" in project.ci(folder=project.origin, GIT_DIR=str(project.origin / ".git"))
    assert subprocess.check_output(["git", "status", "--short"], cwd=project.origin) == b"M  src/main.rs\n"


def test_a_run_that_has_built_nothing_does_not_shorten_the_next(project):
    project.commit({"src/main.rs": "no Rust\n", "src/bin/second.rs": "no Rust\n"})
    assert "--for 70" in project.ci(status=101) and "--for 70" in project.ci(status=101)


def test_the_processes_of_an_earlier_run_are_ended(project):
    left = psutil.Process(int(project.ci(HANG="1")))
    project.ci()
    assert not left.is_running() or left.status() == psutil.STATUS_ZOMBIE


def test_a_second_run_at_the_same_time_is_refused(project):
    (project.folder / "synod-ci").mkdir()
    with open(project.folder / "synod-ci/lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert "another run is using" in project.ci(status=1)
