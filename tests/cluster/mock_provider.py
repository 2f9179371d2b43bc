"""An identity provider on loopback that changes its keys, and treats the parameter prompt as various real ones do."""
import http.server
import json
import threading
import time
import urllib.parse

import jwt_signer as jwt

DISCOVERY = "/.well-known/openid-configuration"


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body, **headers):
        self.send_response(status)
        for name, value in {"Access-Control-Allow-Origin": "*", **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body if isinstance(body, bytes) else json.dumps(body).encode())

    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path == "/authorize":
            self.answer(302, b"", Location=self.server.authorize(dict(urllib.parse.parse_qsl(query))))
        else:
            document = self.server.documents.get(path)
            self.answer(404 if document is None else 200, document)

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(200, self.server.grant)

    def log_message(self, *words):
        pass


class Provider(http.server.ThreadingHTTPServer):
    """It logs USER in without asking. `consent` says what it makes of prompt=consent: "refused", "for refresh" or "required"."""

    def __init__(self, t, user):
        super().__init__(("127.0.0.1", 0), Handler)
        self.issuer = "http://127.0.0.1:%d" % self.server_port
        self.key, self.user = "%s/provider-%d.pem" % (t.dir, self.server_port), user
        self.consent, self.prompts, self.grant, self.key_number = "refused", [], {}, 0
        self.documents = {DISCOVERY: {"issuer": self.issuer, "jwks_uri": self.issuer + "/keys", "token_endpoint": self.issuer + "/token",
                                      "authorization_endpoint": self.issuer + "/authorize"}}
        self.change_key()
        threading.Thread(target=self.serve_forever, daemon=True).start()
        t.after.append(self.shutdown)

    def change_key(self):
        self.key_number += 1
        self.documents["/keys"] = {"keys": [{**jwt.make_rsa_key(self.key), "kid": str(self.key_number)}]}

    def token(self, **more):
        now = int(time.time())
        claims = {"iss": self.issuer, "aud": "muster", "iat": now, "exp": now + 600, "sub": "1", "upn": self.user, **more}
        return jwt.encode(claims, self.key, "RS256", {"kid": str(self.key_number)})

    def authorize(self, query):
        """Gives the address to which the browser returns."""
        self.prompts.append(query.get("prompt", ""))
        has_consent = "consent" in self.prompts[-1]
        is_refused = self.consent == ("refused" if has_consent else "required")
        self.grant = {"id_token": self.token(nonce=query["nonce"])}
        if has_consent or self.consent == "refused":
            self.grant["refresh_token"] = "again"
        return "%s?state=%s&%s" % (query["redirect_uri"], query["state"], "error=invalid_request" if is_refused else "code=1")
