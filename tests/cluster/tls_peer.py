"""wire.Peer in TLS, through gnutls-cli, so that it shares no code with the product."""
import base64
import contextlib
import hashlib
import os
import pathlib
import re
import socket
import subprocess
import tempfile

import wire

PRIORITY = "NORMAL:-VERS-ALL:+VERS-TLS%s:-CTYPE-SRV-ALL:+CTYPE-SRV-RAWPK"
# RFC 8410
PUBLIC_PREFIX, SECRET_PREFIX = bytes.fromhex("302a300506032b6570032100"), bytes.fromhex("302e020100300506032b657004220420")
MUNGE, NODE, TOKEN, CHANNEL = 3, 4, 12, 14


class Refused(Exception):
    pass


def pem(label, der):
    return "-----BEGIN %s-----\n%s\n-----END %s-----\n" % (label, base64.b64encode(der).decode(), label)


def key_options(secret_path, folder):
    secret = bytes.fromhex(pathlib.Path(secret_path).read_text())
    (folder / "secret").write_text(pem("PRIVATE KEY", SECRET_PREFIX + secret[:32]))
    (folder / "public").write_text(pem("PUBLIC KEY", PUBLIC_PREFIX + secret[32:]))
    return ["--rawpkkeyfile", str(folder / "secret"), "--rawpkfile", str(folder / "public")]


class TlsPeer(wire.Peer):
    """Shows the key in the file SECRET_PATH, if any. `log` is the report of gnutls-cli. Raises Refused if the handshake fails."""

    def __init__(self, address, secret_path=None, version="1.3", namespace=None):
        self.unix, self.count = False, 0
        self.folder = tempfile.TemporaryDirectory()
        folder = pathlib.Path(self.folder.name)
        self.socket, theirs = socket.socketpair()
        self.socket.settimeout(60)
        self.terminal, log = os.openpty()  # gnutls-cli would buffer a file or a pipe.
        priority = PRIORITY % version + (":-CTYPE-CLI-ALL:+CTYPE-CLI-RAWPK" if secret_path else "")
        words = ["gnutls-cli", "--port", str(address[1]), address[0], "--priority", priority, "--no-ca-verification",
                 "--disable-sni", "--print-cert", "--logfile", os.ttyname(log), "--keymatexport", "EXPORTER-Channel-Binding",
                 "--keymatexportsize", "32", *(key_options(secret_path, folder) if secret_path else ())]
        if namespace:
            words = ["ip", "netns", "exec", namespace, *words]
        with theirs:
            self.child = subprocess.Popen(words, stdin=theirs, stdout=theirs, stderr=log)
        os.close(log)
        self.log = ""
        with contextlib.suppress(OSError):  # It has exited.
            while "Simple Client Mode" not in self.log:
                self.log += os.read(self.terminal, 4096).decode(errors="replace")
        binding = re.search(r"Key material: (\w{64})", self.log)
        if not binding:
            self.close()
            raise Refused(self.log)
        self.binding = bytes.fromhex(binding[1])

    def server_key(self):
        return base64.b64decode(re.search("BEGIN PUBLIC KEY-----(.*?)-----", self.log, re.S)[1]).removeprefix(PUBLIC_PREFIX)

    def munge_credential(self, munge_socket, user=None):
        """The field of an envelope, for this connection."""
        mark = hashlib.blake2b(b"muster-request-2" + self.binding, digest_size=32).digest()
        made = subprocess.run(["munge", "-S", munge_socket], input=mark, user=user, stdout=subprocess.PIPE, check=True)
        return wire.field(MUNGE, made.stdout.strip())

    def request(self, body, credential=b""):
        """The fields of the Reply."""
        return wire.fields(wire.one(wire.fields(self.ask(wire.envelope(body) + credential)), 2, b""))

    def close(self):
        self.child.kill()
        self.child.wait()
        self.socket.close()
        os.close(self.terminal)
        self.folder.cleanup()
