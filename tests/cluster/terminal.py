"""Commands on a pseudo-terminal."""
import contextlib
import os
import pwd
import select
import subprocess

from harness import CRASH_REPORT, USER, Deadline, check, local


class Terminal:
    """Runs WORDS as USER, in a session whose controlling terminal is also its standard streams."""

    def __init__(self, c, *words, user=USER, env=None):
        self.master, slave = os.openpty()
        self.unread = b""
        identity = ["setpriv", "--reuid", user, "--regid", str(pwd.getpwnam(user).pw_gid), "--init-groups"]
        self.process = subprocess.Popen(["setsid", "--ctty", *identity, *map(str, words)], env={**local.environment(c.c), **(env or {})},
                                        cwd=c.home, stdin=slave, stdout=slave, stderr=slave)
        os.close(slave)

    def type(self, text):
        os.write(self.master, text.encode())

    def read_until(self, marker=None, seconds=60):
        """The output up to MARKER, or without one up to the terminal's closing."""
        deadline = Deadline(seconds)
        while marker is None or marker.encode() not in self.unread:
            check(deadline.remaining() > 0, "the terminal shows only %r", self.unread)
            if not select.select([self.master], [], [], 1)[0]:
                continue
            more = b""
            with contextlib.suppress(OSError):
                more = os.read(self.master, 65536)
            if not more:
                check(marker is None, "the terminal closed after %r", self.unread)
                break
            self.unread += more
        found, _, self.unread = self.unread.partition(marker.encode()) if marker else (self.unread, b"", b"")
        text = found.decode(errors="replace").replace("\r\n", "\n")
        check(not CRASH_REPORT.search(text), "the command crashed: %s", text)
        return text

    def finish(self):
        """The exit code and the rest of the output."""
        try:
            output = self.read_until()
        finally:
            os.close(self.master)
        return self.process.wait(), output
