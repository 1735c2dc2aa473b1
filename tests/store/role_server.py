"""role_server.py -- STS, a container's agent and EC2's instance metadata, on one loopback port."""

import json
import threading
import time
from http.server import ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

from lib.s3 import REGION, S3, SECRET, Exchange, Reply

ROLES = "/latest/meta-data/iam/security-credentials/"
HOUR = 3600
# The headers that mean nothing to these services, or differ between any two requests.
INCIDENTAL = {"user-agent", "accept-encoding", "content-length", "x-amz-date", "amz-sdk-invocation-id",
              "amz-sdk-request"}


class Roles:
    """Issues credentials that the S3 server accepts. They expire an hour after the client's clock."""

    def __init__(self, s3: S3, directory: Path) -> None:
        self.s3 = s3
        self.token_file = directory / "token"
        self.token_file.write_text("first.identity+token/=")
        self.requests: list[tuple[str, str, dict[str, str], dict[str, str]]] = []  # with headers and form
        self.issued: list[str] = []
        self.skipped = 0  # how far the client's clock is ahead
        self.failure: Reply | None = None
        self.is_open = threading.Event()  # requests wait for it
        self.is_open.set()
        self.connections = 0
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), type("Handler", (Exchange,), {"s3": self}), False)
        self.server.socket.bind(self.server.server_address)  # server_bind would look up the host's name
        self.server.socket.listen()
        self.url = f"http://127.0.0.1:{self.server.socket.getsockname()[1]}"
        threading.Thread(target=self.server.serve_forever, args=[0.01], daemon=True).start()

    def close(self) -> None:
        self.is_open.set()
        self.server.shutdown()
        self.server.server_close()

    def serve(self, exchange: Exchange) -> None:
        headers = {name.lower(): value for name, value in exchange.headers.items()
                   if name.lower() not in INCIDENTAL and value != "*/*"}
        form = dict(parse_qsl(exchange.body.decode()))
        if form.get("Action") == "AssumeRole":
            headers["authorization"] = self._signer(exchange)
        self.requests.append((exchange.command, exchange.path, headers, form))
        self.is_open.wait()
        exchange.answer(self.failure or self._reply(exchange, headers, form))

    def _issue(self, token_name: str, **more: Any) -> dict[str, Any]:
        self.issued.append(key_id := f"ROLEKEY{len(self.issued)}")
        self.s3.credentials[key_id] = (SECRET, f"session/{key_id}+=")
        expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.skipped + HOUR))
        return {"AccessKeyId": key_id, "SecretAccessKey": SECRET, token_name: self.s3.credentials[key_id][1],
                "Expiration": expiry, **more}

    def _signer(self, exchange: Exchange) -> str:
        """Returns the key that has signed the request, or "" if botocore computes another signature."""
        from botocore.auth import SigV4Auth
        from botocore.awsrequest import AWSRequest
        from botocore.credentials import Credentials

        fields = dict(field.rstrip(",").split("=") for field in exchange.headers["authorization"].split()[1:])
        key_id = fields["Credential"].split("/")[0]
        secret, token = self.s3.credentials.get(key_id, ("", None))
        request = AWSRequest("POST", self.url + exchange.path, data=exchange.body,
                             headers={name: exchange.headers[name] for name in fields["SignedHeaders"].split(";")})
        request.context["timestamp"] = exchange.headers["x-amz-date"]
        auth = SigV4Auth(Credentials(key_id, secret), "sts", REGION)
        expected = auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request)
        return key_id if fields["Signature"] == expected and exchange.headers["x-amz-security-token"] == token else ""

    def _reply(self, exchange: Exchange, headers: dict[str, str], form: dict[str, str]) -> Reply:
        path, identity, text = exchange.path, self.token_file.read_text().strip(), None
        has_session = headers.get("x-aws-ec2-metadata-token") == "metadata-session"
        if form.get("WebIdentityToken") == identity or (form.get("Action") == "AssumeRole" and headers["authorization"]):
            keys = "".join(f"<{name}>{value}</{name}>" for name, value in self._issue("SessionToken").items())
            action = form["Action"]
            text = (f'<{action}Response xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><{action}Result>'
                    f"<Credentials>{keys}</Credentials></{action}Result></{action}Response>")
        elif path == "/task" or (path == "/pod" and headers.get("authorization") == identity):
            text = json.dumps(self._issue("Token"))
        elif path == "/process":
            text = json.dumps(self._issue("SessionToken", Version=1)).replace('Z"', '.123456+00:00"')
        elif (exchange.command, path) == ("PUT", "/latest/api/token"):
            text = "metadata-session"
        elif path == ROLES and has_session:
            text = "backup-role"
        elif path == ROLES + "backup-role" and has_session:
            text = json.dumps(self._issue("Token", Code="Success"))
        return Reply(403, {}) if text is None else Reply(200, {}, text.encode())
