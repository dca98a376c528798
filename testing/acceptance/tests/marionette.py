"""Drives a stock Firefox by its own protocol, Marionette. Playwright needs a build of its own."""

import contextlib
import json
import socket
import subprocess

from network import PATIENCE_S, wait_for

# The default, which is free in a network namespace of the test.
PORT = 2828


class Firefox:
    def __init__(self, connection):
        self.stream = connection.makefile("rwb")
        self.receive()
        self.call("NewSession", timeouts={"implicit": int(PATIENCE_S * 1000)})

    def receive(self):
        length = b"".join(iter(lambda: self.stream.read(1).strip(b":"), b""))
        return json.loads(self.stream.read(int(length)))

    def call(self, command, **parameters):
        message = json.dumps([0, 1, f"WebDriver:{command}", parameters]).encode()
        self.stream.write(b"%d:%s" % (len(message), message))
        self.stream.flush()
        _, _, error, result = self.receive()
        assert not error, (command, parameters, error)
        return result.get("value", result)

    def open(self, url):
        self.call("Navigate", url=url)

    def find(self, selector):
        """Waits for an element, and returns its id."""
        (element,) = self.call("FindElement", using="css selector", value=selector).values()
        return element

    def fill(self, selector, text):
        self.call("ElementClear", id=self.find(selector))
        self.call("ElementSendKeys", id=self.find(selector), text=text)

    def click(self, selector):
        self.call("ElementClick", id=self.find(selector))

    def evaluate(self, expression):
        return self.call("ExecuteScript", script=f"return {expression}", args=[])


@contextlib.contextmanager
def firefox(program, profile):
    profile.mkdir()
    command = [program, "--headless", "--marionette", "--no-remote", "--profile", str(profile)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        def connect():
            assert process.poll() is None, "Firefox has ended"
            with contextlib.suppress(ConnectionRefusedError):
                return socket.create_connection(("127.0.0.1", PORT), timeout=2 * PATIENCE_S)

        try:
            with wait_for("Firefox", connect) as connection:
                yield Firefox(connection)
        finally:
            process.terminate()
