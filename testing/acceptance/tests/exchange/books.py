"""The exchange's books, which it keeps from the webhook messages of its wallets and from nothing else."""

import base64
import collections
import hmac
import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

CREDITING = ("payment.seen", "payment.confirmed", "payment.unconfirmed", "payment.final")
REVERSING = ("payment.replaced", "payment.dropped", "payment.failed")


class Books:
    def __init__(self, journal, cleanup):
        self.journal = journal
        self.secrets = {}
        # By wallet: the messages in their order, and the last one about each transaction that counts.
        self.messages = collections.defaultdict(list)
        self.entries = collections.defaultdict(dict)
        receive = self.receive

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                length = int(self.headers.get("Content-Length", 0))
                body = self.rfile.read(length)
                # The service may have been killed while it was sending.
                if body and len(body) == length:
                    receive(self.path[1:], self.headers, body)
                    self.send_response(204)
                    self.end_headers()

            def log_message(self, *_):
                pass

        self.server = cleanup.enter_context(HTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        cleanup.callback(self.server.shutdown)

    def subscribe(self, deployment, wallet):
        body = {"url": f"http://127.0.0.1:{self.server.server_port}/{wallet}", "topics": ["payment"], "confirmations": 2}
        secret = deployment.call(f"wallets/{wallet}/webhooks", body)["secret"]
        self.secrets[wallet] = base64.b64decode(secret.removeprefix("whsec_"))

    def receive(self, wallet, headers, body):
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
        if headers["webhook-signature"] != "v1," + base64.b64encode(hmac.digest(self.secrets[wallet], signed, "sha256")).decode():
            self.journal.violation("wrong-signature", body)
        message, earlier = json.loads(body), self.messages[wallet]
        if message["sequence"] != len(earlier) + 1:
            # After a crash a message can arrive again.
            if message not in earlier:
                self.journal.violation("wrong-sequence", f"{wallet}, after message {len(earlier)}: {message}")
            return
        earlier.append(message)
        data = message["data"]
        self.journal.count("messages", message["type"], f"{wallet} {data['txid']}")
        if message["type"] in CREDITING:
            self.entries[wallet][data["txid"]] = data
        elif message["type"] in REVERSING:
            self.entries[wallet].pop(data["txid"], None)

    def balance_sat(self, wallet):
        return sum(entry["received_sat"] - entry["sent_sat"] for entry in self.entries[wallet].values())
