"""The cluster, and the one observer of its journal and queue that all cases share."""
import collections
import os
import pathlib
import queue
import resource
import shutil
import threading
import time

from harness import local

from . import bills
from .checks import Mark

NODES = ("n1", "n2", "n3", "n4")
# No fault is dealt to these. Each belongs to one plant, which stops its agent for long.
ABSENT_AT_END, ABSENT_AT_START = "n5", "n6"
# No job waits for CPUs, so a job is preempted only for its lane: a generic resource that one case uses at a time.
CPUS, LANES = 1024, 12
SETTINGS = {"MinJobAge": 2, "KillWait": 10, "MessageTimeout": 100, "AuthInfo": "cred_expire=1", "GresTypes": "lane",
            "PreemptType": "preempt/partition_prio", "PreemptMode": "REQUEUE", **bills.SETTINGS}
PARTITIONS = {"debug": "Default=YES PriorityTier=2", "no_grace": "GraceTime=0", "short_grace": "GraceTime=2",
              "long_grace": "GraceTime=3600"}


def install_scripts(c):
    """Prepares the home directory of cluster C for program.sh and rank.sh."""
    home = pathlib.Path(c.home)
    for name in ("program.sh", "rank.sh"):
        shutil.copy(pathlib.Path(__file__).with_name(name), home)
    (home / "pipes").mkdir()
    (home / "output").mkdir()
    (home / "output").chmod(0o777)
    for name in ("journal", "clocks"):
        (home / name).touch()
        (home / name).chmod(0o666)


def make_pipe(c, job_name, suffix):
    path = "%s/pipes/%s.%s" % (c.home, job_name, suffix)
    os.mkfifo(path)
    os.chmod(path, 0o666)
    return path


def start_cluster(t, has_controller_programs):
    c = t.cluster(nodes=len(NODES) + 2, cpus=CPUS, memory=256 * CPUS, gpus=0, settings=SETTINGS, start=False)
    install_scripts(c)
    programs = ["Prolog", "Epilog"] + (["PrologSlurmctld", "EpilogSlurmctld"] if has_controller_programs else [])
    c.c["set"].update(dict.fromkeys(programs, c.home + "/program.sh"))
    lanes = ",".join("lane:k%d:1" % lane for lane in range(LANES))
    conf = local.default_conf(c.c)[0].partition("PartitionName=")[0].replace("State=UNKNOWN", "Gres=" + lanes)
    conf += "".join("PartitionName=%s Nodes=ALL %s\n" % row for row in PARTITIONS.items())
    local.up(c.c, c.script(conf, "planted.conf"), 120)
    bills.set_up(c)
    return c


class Testbed:
    def __init__(self, t, has_controller_programs):
        _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(most_files, 16384), most_files))
        self.cluster = start_cluster(t, has_controller_programs)
        self.marks = {}  # by job name
        self.journal_bytes = self.journal_lines = 0
        self.wakeups = collections.defaultdict(threading.Event)  # by job name
        self.listing = (0, {})  # when squeue was last asked, and a job ID of each case that it listed
        self.restarts = collections.Counter()  # by daemon
        self.away = set()  # the nodes, "leader" and so on that are stalled or stopped now
        self.is_closed = False
        self.helpers = []  # the harness.Clients that observe it and deal the faults
        self.lanes = {NODES[:2]: queue.Queue(), NODES[2:]: queue.Queue()}
        for free in self.lanes.values():
            for lane in range(LANES):
                free.put("--gres=lane:k%d:1" % lane)

    def has_failed(self):
        return self.is_closed or any(helper.troubles for helper in self.helpers)

    def read_journal(self):
        with open(self.cluster.home + "/journal", "rb") as journal:
            journal.seek(self.journal_bytes)
            lines = journal.read().split(b"\n")[:-1]
        for line in lines:
            name, event, place = line.decode().split(" ")
            self.journal_bytes += len(line) + 1
            self.journal_lines += 1
            self.marks.setdefault(name, []).append(Mark(self.journal_lines, event, place))
            if event == "ready":
                self.wakeups[name].set()

    def read_queue(self):
        asked = time.monotonic()
        done = self.cluster.run("squeue", "-h", "-a", "-o", "%j %A", timeout=300)
        if done.code == 0 and not done.err:  # Without a leader the answer may be old, and says so.
            rows = map(str.split, done.out.splitlines())
            self.listing = (asked, {name.partition("+")[0]: job_id for name, job_id in rows})

    def observe(self, index, _draw):
        """A step for two harness.Clients."""
        if index:
            self.read_queue()
            time.sleep(1)
        else:
            self.read_journal()
            time.sleep(0.1)
