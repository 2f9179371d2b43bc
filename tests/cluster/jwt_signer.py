"""JSON Web Tokens (RFC 7519) made without Muster's code, as a portal or an identity provider makes them."""
import base64
import hmac
import json
import subprocess

DIGESTS = {"HS256": "sha256", "HS512": "sha512"}


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*words, data=b""):
    return subprocess.run(["openssl", *words], input=data, capture_output=True, check=True).stdout


def encode(claims, key, algorithm="HS256", header=None):
    """KEY is bytes, or for RS256 the path of a private key."""
    signed = ".".join(base64url(json.dumps(part, separators=(",", ":")).encode())
                      for part in ({"alg": algorithm, "typ": "JWT", **(header or {})}, claims))
    if algorithm == "RS256":
        return signed + "." + base64url(openssl("dgst", "-sha256", "-sign", key, data=signed.encode()))
    return signed + "." + ("" if algorithm == "none" else base64url(hmac.digest(key, signed.encode(), DIGESTS[algorithm])))


def decode(token, key):
    """The claims of an HS256 token. Raises if KEY did not sign it."""
    signed, _, signature = token.rpartition(".")
    if signature != base64url(hmac.digest(key, signed.encode(), "sha256")):
        raise ValueError("the token has another signature")
    return json.loads(base64.urlsafe_b64decode(signed.partition(".")[2] + "=="))


def make_rsa_key(path):
    """Writes a private key, and gives the public one as a JSON Web Key."""
    openssl("genrsa", "-out", path, "2048")
    modulus = bytes.fromhex(openssl("rsa", "-in", path, "-noout", "-modulus").decode().partition("=")[2])
    return {"kty": "RSA", "n": base64url(modulus), "e": "AQAB"}
