"""One run of a job writes at a time, and an outage of the controllers stops none."""
import contextlib
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import threading
import time

import inject
from clones import start_clone
from harness import check, equal, local, test, wait_until

TIMEOUT_SEC = 12
# Each line has the run and its node. The handler stands for a checkpoint, which a replaced run must not write either.
WRITER = """#!/bin/sh
write() { echo "${SLURM_RESTART_COUNT:-0} $SLURMD_NODENAME" >>"$1.data"; }
trap 'write "$1"; exit 1' TERM
until [ -e finish ]; do write "$1"; sleep 0.1; done
"""


def cluster(t, without_cgroups=False, **options):
    c = t.cluster(gpus=0, **{"controllers": 1, **options}, settings={
        "SlurmdTimeout": str(TIMEOUT_SEC), "ReturnToService": "2", "KillWait": "2", "AuthInfo": "cred_expire=0"})
    if without_cgroups:
        with killed(c, *c.c["nodes"]), open(os.path.join(c.dir, "cgroup.conf"), "a") as conf:
            conf.write("CgroupPlugin=disabled\n")
        c.wait_registered()
        check("step_" not in c.run("srun", "--mem=16", "cat", "/proc/self/cgroup").ok().out, "a step has a cgroup")
    c.wait_idle()
    # A node that is lost sooner may know no witness but itself, so its jobs would wait for a fence.
    wait_until("the nodes to know each other", 60,
               lambda: c.run("muster", "events").ok().out.rpartition("node_registered")[2].count("nodes_heard") >= 4)
    c.writer = c.script(WRITER)
    return c


class Writer:
    """A job whose first run is on NODES. A later one may go anywhere."""

    def __init__(self, c, *nodes, options=()):
        self.c, self.name = c, "+".join(nodes)
        others = [node for node in c.c["nodes"] if node not in nodes]
        command = ("srun " if len(nodes) > 1 else "") + "%s %s" % (c.writer, self.name)
        drain = ["scontrol", "update", "nodename=" + ",".join(others), "reason=placement"]
        if others:
            c.run(*drain, "state=drain").ok()
        self.id = c.sbatch("-N", len(nodes), "--mem=16", "-o", self.name + ".out", *options, "--wrap", "exec " + command)
        wait_until("the first lines of " + self.name, 60, lambda: {node for _, node in self.lines()} == set(nodes))
        if others:
            c.run(*drain[:-1], "state=undrain").ok()

    def lines(self):
        text = pathlib.Path(self.c.home, self.name + ".data").read_text()
        return [(int(run), node) for run, node in map(str.split, text.split("\n")[:-1])]

    def has_processes(self):
        arguments = ("%s\0%s\0" % (self.c.writer, self.name)).encode()
        for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            with contextlib.suppress(OSError):  # The process has ended.
                if path.read_bytes().endswith(arguments):
                    return True
        return False

    def wait_for_lines(self, run, count=10):
        def written():
            return sum(number == run for number, _ in self.lines())
        before = written()
        wait_until("lines of run %d of %s" % (run, self.name), 45, lambda: written() >= before + count)


def finish(c, runs):
    """RUNS has the runs that each Writer must have had. They must have written one after the other."""
    pathlib.Path(c.home, "finish").touch()
    ends = c.wait_ended(*(writer.id for writer in runs))
    c.wait_idle()
    for writer, expected in runs.items():
        numbers = [run for run, _ in writer.lines()]
        changes = [run for run, before in zip(numbers, [None] + numbers) if run != before]
        equal((ends[writer.id][0], changes), ("COMPLETED", expected), "the job of %s, and the order of its writes" % writer.name)


def is_frozen(c, node):
    return any(pathlib.Path(c.dir, "spool", node).glob("job_*/frozen"))


@contextlib.contextmanager
def killed(c, *names):
    for name in names:
        c.kill(name)
    yield
    for name in names:
        c.start(name)


def lose_nodes(t, without_cgroups):
    c = cluster(t, without_cgroups, netns=True, nodes=4)
    cut, orphan, wide, healthy = Writer(c, "n1"), Writer(c, "n2"), Writer(c, "n1", "n3"), Writer(c, "n4")
    final = Writer(c, "n1", "n2", options=["--no-requeue"])
    check(final.has_processes(), "no process of the job that cannot be requeued is found")
    with inject.isolated(c, "n1"), killed(c, "n2"):
        for writer in (cut, orphan, wide):
            writer.wait_for_lines(run=1)
        final.wait_for_lines(run=0)  # It gets no successor, so it is not frozen.
    equal(c.wait_ended(final.id)[final.id][0], "NODE_FAIL", "the job that cannot be requeued")
    wait_until("the old runs to be gone", 60, lambda: not is_frozen(c, "n1") and not is_frozen(c, "n2"))
    equal(c.read(cut.name + ".out"), "", "what the frozen run has added to its successor's output")
    check("CANCELLED" in c.read(final.name + ".out"), "the job that was not frozen is not told why it ended")
    wait_until("the processes of that job to be gone", 60, lambda: not final.has_processes())
    finish(c, {cut: [0, 1], orphan: [0, 1], wide: [0, 1], healthy: [0]})


@test(sizes="ci full", prolog=False, seconds=180)
def test_cut_node_and_dead_agent(t):
    lose_nodes(t, without_cgroups=False)


@test(sizes="ci full", prolog=False, seconds=180)
def test_cut_node_and_dead_agent_without_cgroups(t):
    lose_nodes(t, without_cgroups=True)


@test(sizes="ci full", prolog=False)
def test_later_component_is_frozen(t):
    c = cluster(t, nodes=3)
    c.run("scontrol", "update", "nodename=n3", "state=drain", "reason=placement").ok()
    job = c.sbatch("-w", "n1", "--mem=16", "-o", "/dev/null", ":", "--mem=16", "-x", "n1",
                   "--wrap", "exec srun --het-group=1 %s het" % c.writer)
    c.wait_text("het.data", "0 n2")
    c.run("scontrol", "update", "nodename=n3", "state=undrain").ok()
    with killed(c, "n2"):
        wait_until("the second run", 60, lambda: c.read("het.data").count("1 n3") >= 10)
        check(is_frozen(c, "n2"), "n2 has frozen nothing")
        runs = c.read("het.data").split()[::2]
        equal(runs, sorted(runs), "the order of the writes")
    c.run("scancel", job).ok()


def outlast(c, writers):
    end = time.monotonic() + 3 * TIMEOUT_SEC
    while time.monotonic() < end:
        for writer in writers:
            writer.wait_for_lines(run=0)
        equal([node for node in c.c["nodes"] if is_frozen(c, node)], [], "the frozen nodes")


def outages(t, controllers, nodes):
    c = cluster(t, netns=True, controllers=controllers, nodes=nodes)
    writers = [Writer(c, node) for node in c.c["nodes"]]
    with killed(c, *c.controllers()):
        outlast(c, writers)
    c.wait_registered()
    c.run("srun", "-N", nodes, "--mem=16", "true").ok()
    with inject.together(inject.isolated(c, name) for name in c.controllers()):
        outlast(c, writers)
    finish(c, dict.fromkeys(writers, [0]))
    for node in c.c["nodes"]:
        check("frozen" not in c.read("../log/%s.log" % node), "%s froze its job", node)


@test(sizes="ci full", prolog=False, seconds=240)
def test_outages(t):
    outages(t, controllers=3, nodes=3)


@test(sizes="ci full", prolog=False, seconds=240)
def test_outages_of_single_node_cluster(t):
    outages(t, controllers=1, nodes=1)


def give_own_file(c, nodes, pattern, replacement):
    """Restarts the agents of NODES with a muster.conf that differs from the cluster's."""
    text, count = re.subn(pattern, replacement, pathlib.Path(c.dir, "muster.conf").read_text())
    check(count, "muster.conf has no %s", pattern)
    path = os.path.join(c.dir, "nodes.conf")
    local.write(path, text)
    with killed(c, *nodes):
        for node in nodes:
            c.c["nodes"][node]["words"] = ["-f", path]
    c.wait_registered()


@test(sizes="ci full", prolog=False)
def test_node_file_lacks_controllers(t):
    """All controllers in the node's file refuse connections, but the others have a leader."""
    c = cluster(t, controllers=3, nodes=3)
    give_own_file(c, ["n1"], r"SlurmctldHost=c[23].*\n", "")
    writer = Writer(c, "n1")
    with killed(c, "c1"):
        writer.wait_for_lines(run=1)
    finish(c, {writer: [0, 1]})


@test(sizes="ci full", prolog=False, seconds=180)
def test_node_files_have_longer_timeout(t):
    c = cluster(t, netns=True, nodes=2)
    give_own_file(c, list(c.c["nodes"]), r"SlurmdTimeout=\d+", "SlurmdTimeout=900")
    writer = Writer(c, "n1")
    with inject.isolated(c, "c1"):
        outlast(c, [writer])
    finish(c, {writer: [0]})


@test(sizes="full", prolog=False)
def test_all_daemons_stopped(t):
    c = cluster(t, nodes=2)
    writers = [Writer(c, node) for node in c.c["nodes"]]
    with killed(c, "c1", "n1", "n2"):
        outlast(c, writers)
    finish(c, dict.fromkeys(writers, [0]))


@test(sizes="ci full", prolog=False)
def test_thaw(t):
    """The controller pauses, so that the node is not given up. A suspended job stays suspended."""
    c = cluster(t, netns=True, nodes=2)
    writer = Writer(c, "n1")
    suspended = c.sbatch("-w", "n1", "--mem=16", "-o", "/dev/null", "--wrap", "exec %s suspended" % c.writer)
    c.read("suspended.data", 60)
    c.run("scontrol", "suspend", suspended).ok()
    c.wait_logged("n1", "job %d: suspended" % suspended)
    with inject.paused(c, "c1"), inject.isolated(c, "n1"):
        wait_until("the freeze", 60, lambda: is_frozen(c, "n1"))
        before = c.read("suspended.data")
    writer.wait_for_lines(run=0)
    equal(c.read("suspended.data"), before, "the lines of the suspended job")
    c.run("scontrol", "resume", suspended).ok()
    finish(c, {writer: [0]})


@test(sizes="ci full", prolog=False)
def test_operator_does_not_hasten_the_successor(t):
    """Only "fenced" says that the old run has stopped. A job that was not frozen waits for that, even if it is made requeueable."""
    c = cluster(t, nodes=2)
    writer = Writer(c, "n1")
    late = c.sbatch("-x", "n2", "--no-requeue", "--mem=16", "-o", "/dev/null", "--wrap", "exec %s late" % c.writer)
    c.read("late.data", 60)
    with killed(c, "n1"):
        c.run("scontrol", "update", "jobid=%d" % late, "requeue=1").ok()
        c.run("scontrol", "requeue", writer.id, late).ok()
        c.run("scontrol", "update", "nodename=n1", "state=down", "reason=silent").ok()
        c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
        c.run("scontrol", "update", "jobid=%d" % late, "excnodelist=n1").ok()
        writer.wait_for_lines(run=1)
        equal(c.run("squeue", "-h", "-j", late, "-o", "%r").out, "Cleaning\n", "the reason of the job that is not frozen")
    c.wait_text("late.data", "1 n2")
    finish(c, {writer: [0, 1]})


@test(sizes="ci full", prolog=False)
def test_killed_watchdog_is_replaced(t):
    c = cluster(t, nodes=2)
    writer = Writer(c, "n1")

    def watchdog():
        for pid in local.below(c.c):
            words = pathlib.Path("/proc/%d/cmdline" % pid).read_bytes().split(b"\0")
            if words[0] == b"muster-watchdog" and b"n1" in words:
                return pid
    first = wait_until("the watchdog", 30, watchdog)
    os.kill(first, signal.SIGKILL)
    wait_until("another watchdog", 30, lambda: watchdog() not in (None, first))
    with killed(c, "n1"):
        writer.wait_for_lines(run=1)
    finish(c, {writer: [0, 1]})


@test(sizes="ci full", build="plain", prolog=False)
def test_another_host_takes_the_name(t):
    """The clone has the address of n2, so the node's old host may still be running."""
    c = cluster(t, netns=True, nodes=2)
    writer = Writer(c, "n1")
    network = "/run/netns/" + local.netns_name(c.c, "clone")
    pathlib.Path(network).touch()
    os.makedirs(os.path.join(c.c["run"], "clone", "munge"))
    subprocess.run(["mount", "--bind", "/run/netns/" + local.netns_name(c.c, "n2"), network], check=True)
    with inject.paused(c, "n1"):
        start_clone(t, c, "n1")
        c.wait_logged("clone", "registered n1")
        check(is_frozen(c, "n1"), "the clone was accepted before the freeze")
        writer.wait_for_lines(run=1)
        c.stop("clone")
    writer.wait_for_lines(run=1)
    numbers = [run for run, _ in writer.lines()]
    equal(numbers, sorted(numbers), "the order of the writes")
    c.run("scancel", writer.id).ok()


def checksum(data):
    total = sum(struct.unpack("!%dH" % (len(data) // 2), data))
    return 0xffff - total % 0xffff


@contextlib.contextmanager
def rejected(c, node):
    """Isolates NODE, and answers its TCP packets as a firewall's REJECT rule does: with an ICMP "port unreachable"."""
    address, is_over = local.describe(c.c, node)["addr"], threading.Event()

    def answer():
        while not is_over.is_set():
            with contextlib.suppress(TimeoutError):
                packet = tap.recv(100)[14:]
                if packet[9] == socket.IPPROTO_TCP and packet[12:16] == socket.inet_aton(address):
                    quoted = bytes(4) + packet[:28]
                    firewall.sendto(struct.pack("!BBH", 3, 3, checksum(b"\3\3" + quoted)) + quoted, (address, 0))
    with inject.inside(c, node):
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
        firewall = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
    tap.bind(("eth0", 0))
    tap.settimeout(0.1)
    thread = threading.Thread(target=answer)
    with tap, firewall, inject.isolated(c, node):
        thread.start()
        try:
            with inject.socket_on(c, node) as probe:
                probe.settimeout(30)
                equal(os.strerror(probe.connect_ex((local.describe(c.c, "c1")["addr"], 1))), "Connection refused", "a connection")
            yield
        finally:
            is_over.set()
            thread.join()


@test(sizes="ci full", prolog=False)
def test_rejecting_firewall_is_no_outage(t):
    c = cluster(t, netns=True, nodes=2)
    writer = Writer(c, "n1")
    with rejected(c, "n1"):
        writer.wait_for_lines(run=1)
    finish(c, {writer: [0, 1]})
