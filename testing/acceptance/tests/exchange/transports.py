"""Sends a spend once and classifies the response as the documentation does. The caller leaves after `timeout_s`."""

import http.client
import json
import os
import subprocess

from network import PATIENCE_S, bearer, post, program

from .journal import ACCEPTED, REFUSED, UNKNOWN, Response

CONNECTION_ERRORS = (OSError, http.client.HTTPException)
# Bitcoin Core's code for a payment that cannot be made.
RPC_REFUSED = -6
EXIT_REFUSED = (2, 3, 4, 5, 6, 10)
EXIT_UNSENT = 11


def send(deployment, spend, timeout_s=PATIENCE_S):
    transport = {"rest": send_rest, "rpc": send_rpc, "cli": send_cli}[spend.transport]
    try:
        return transport(deployment, spend, timeout_s)
    except (TimeoutError, subprocess.TimeoutExpired):
        return Response(UNKNOWN, "disconnected")
    except CONNECTION_ERRORS as error:
        return Response(UNKNOWN, "unreachable", detail=str(error))


def txid_of(body):
    """Returns None for a flush or a consolidation that had nothing to do."""
    parts = [body, body.get("payment"), *body.get("transactions", []), *body.get("psbts", [])]
    return body.get("version") or next((part["txid"] for part in parts if isinstance(part, dict) and "txid" in part), None)


def send_rest(deployment, spend, timeout_s):
    url = f"{deployment.wallet.url}/v1/wallets/{spend.wallet}/{spend.route}"
    auth = bearer(spend.token) if spend.token else deployment.wallet_auth
    response = post(url, spend.body, headers={**auth, **spend.headers, "Idempotency-Key": spend.key}, timeout=timeout_s)
    body = response.json
    if response.status < 300 and spend.kind == "payout":
        return Response(ACCEPTED, str(response.status), payout=body["id"], hold=(body.get("hold") or {}).get("reason"))
    if response.status < 300:
        return Response(ACCEPTED, str(response.status), txid_of(body), payment_id=body.get("payment_id"))
    outcome = REFUSED if response.status < 500 else UNKNOWN
    return Response(outcome, f"{response.status} {body['code']}", detail=body["detail"], hint=body.get("hint") or "")


def send_rpc(deployment, spend, timeout_s):
    [recipient] = spend.body["recipients"]
    parameters = {"address": recipient["address"], "amount": f"{recipient['amount_sat'] / 1e8:.8f}", "fee_rate": 2}
    call = {"id": spend.key, "method": "sendtoaddress", "params": parameters}
    body = post(f"{deployment.rpc.url}/wallet/{spend.wallet}", call, headers=deployment.rpc_auth, timeout=timeout_s).json
    if error := body["error"]:
        return Response(REFUSED if error["code"] == RPC_REFUSED else UNKNOWN, f"rpc {error['code']}", detail=error["message"])
    return Response(ACCEPTED, "rpc", body["result"])


def send_cli(deployment, spend, timeout_s):
    [recipient] = spend.body.get("recipients", [spend.body])
    verb = ["payout", "add"] if spend.kind == "payout" else ["send"]
    command = [program("synod-wallet"), "-w", spend.wallet, *verb, "--to", f"{recipient['address']}:{recipient['amount_sat']}"]
    command += ["--reference", recipient["reference"]] if "reference" in recipient else []
    command += ["--request-id", spend.key, "--password-file", deployment.password_file, "--yes", "--json"]
    environment = {**os.environ, **deployment.environment}
    process = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=environment, timeout=timeout_s)
    assert process.stdout, process
    body = json.loads(process.stdout)
    error = body["error"] or {"code": "", "message": ""}
    code = f"exit {process.returncode} {error['code']}".strip()
    if process.returncode in (0, EXIT_UNSENT) and error["code"] != "payment-uncertain":
        data = body["data"]
        return Response(ACCEPTED, code, data["txid"], payout=data.get("id"), payment_id=data["payment_id"])
    return Response(REFUSED if process.returncode in EXIT_REFUSED else UNKNOWN, code, detail=error["message"])
