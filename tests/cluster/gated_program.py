"""A site program that notes its start and its end, and waits in between until the test releases it."""
import pathlib

from harness import equal, wait_until

SCRIPT = """#!/bin/sh
echo start $$ >>{log}
while [ -e {gate} ]; do sleep 0.05; done
echo end $$ >>{log}
exit {code}
"""


def stat_of(pid):
    return pathlib.Path("/proc/%d/stat" % pid).read_text().rsplit(")", 1)[1].split()


def parent_of(pid):
    return int(stat_of(pid)[1])


def is_alive(pid):
    try:
        return stat_of(pid)[0] != "Z"
    except OSError:
        return False


class GatedProgram:
    def __init__(self, t, name, code=0):
        self.path, self.log, self.gate = (pathlib.Path(t.dir, name + ending) for ending in ("", ".calls", ".gate"))
        self.path.write_text(SCRIPT.format(log=self.log, gate=self.gate, code=code))
        self.path.chmod(0o755)
        self.reset()
        t.before_down.append(self.release)

    def __str__(self):
        return str(self.path)

    def reset(self):
        self.log.write_text("")
        self.log.chmod(0o666)
        self.gate.touch()

    def release(self):
        self.gate.unlink(missing_ok=True)

    def events(self):
        return self.log.read_text().split()[::2]

    def wait_started(self, count=1):
        """Returns the process ID of call number COUNT."""
        wait_until("call %d of %s" % (count, self.path.name), 60, lambda: self.events().count("start") >= count)
        return [int(line.split()[1]) for line in self.log.read_text().splitlines() if line.startswith("start")][count - 1]

    def check_once(self):
        wait_until("the end of " + self.path.name, 20, lambda: "end" in self.events())
        equal(self.events(), ["start", "end"], "the calls of " + self.path.name)
