"""A user without any configuration."""

import contextlib
import json
import os
import select
import shlex
import subprocess

from network import PATIENCE_S, program


class Newcomer:
    """Types commands in an empty directory, which is also the home."""

    def __init__(self, folder):
        self.folder = folder
        self.variables = {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")} | {"HOME": str(folder)}
        (folder / "pass").write_text("a long passphrase\n")

    def start(self, line, **streams):
        """Runs `synod`, unless the line begins with another of the programs."""
        name, *words = shlex.split(line if line.startswith("synod-") else f"synod {line}")
        return subprocess.Popen([program(name), *words], cwd=self.folder, env=self.variables, text=True, **streams)

    def run(self, line, code=0):
        """Returns standard output, or of a failure standard error."""
        process = self.start(line, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            output, errors = process.communicate(timeout=PATIENCE_S)
        finally:
            process.kill()
        assert code in (None, process.returncode), (line, output, errors)
        return errors if code else output.strip()

    def data(self, line):
        return json.loads(self.run(f"{line} --json"))["data"]

    def on_terminal(self, line, code=0):
        screen, terminal = os.openpty()
        process = self.start(line, stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal)
        os.close(terminal)
        shown = b""
        # Reading fails once the terminal is closed.
        with contextlib.suppress(OSError):
            while select.select([screen], [], [], PATIENCE_S)[0] and (part := os.read(screen, 4096)):
                shown += part
        os.close(screen)
        assert process.wait(PATIENCE_S) == code, shown
        return shown.decode().replace("\r", "")
