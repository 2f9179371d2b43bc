"""How long a fault of one controller stops work, with default time-outs. Agents and commands use TCP."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import statistics
import subprocess
import threading
import time
import types

import benchlib
import inject
import release_build
import wire
from driver import isolation, settings
from faults.injectors import network
from faults.testbed import join_network
from harness import Clients, Cluster, check, local, wait_until
from test_munge import far

GOAL_SEC = 10


def in_namespaces(measure):
    """Runs a benchmark with its own network and mounts."""
    def outside(bench):
        rows = pathlib.Path(bench.dir, "rows.json")

        def inside():
            bench.before_down = []
            try:
                measure(bench)
            finally:
                for step in bench.before_down + [cluster.down for cluster in bench.clusters]:
                    step()
            rows.write_text(json.dumps(bench.rows))
            return 0
        child = isolation.fork(lambda: isolation.run(inside, settings.needed_directories() + [bench.dir], 7200))
        check(os.waitpid(child, 0)[1] == 0, "see the error above")
        bench.rows[:] = json.loads(rows.read_text())
    return outside


def start_site(bench, build=None):
    c = Cluster(bench, "site", nodes=3, gpus=0, netns=True, start=False)
    if build:
        c.c["build"] = build
    disks = inject.state_disks(c)
    local.up(c.c)
    join_network(c)
    return c, disks, far(c, "login")


def submit(c, env, *words):
    """Repeats a submission until it is accepted, and returns how often it failed."""
    for failed in range(6):
        if c.run("sbatch", "-o", "/dev/null", *words, env=env).code == 0:
            return failed
    check(False, "six submissions in a row failed")


def time_to_work(c, env):
    """(seconds until a job is accepted, seconds until it has run on every node, failed requests)"""
    began, name = time.monotonic(), "ran.%d" % time.monotonic_ns()
    failed = submit(c, env, "-N3", "--wrap", "srun sh -c 'touch %s.$SLURMD_NODENAME'" % name)
    accepted = time.monotonic() - began
    wait_until("a task on every node", 120, lambda: len(list(pathlib.Path(c.home).glob(name + ".*"))) == 3, 0.02)
    return accepted, time.monotonic() - began, failed


def settle(c, leader):
    """Restarting the agents spreads them over the controllers again, so that every fault hits one."""
    c.check_equal(60)
    wait_until("the transfer", 60, lambda: c.leader() == leader or c.run("muster", "controller", "transfer", leader).code == 0, 1)
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    for node in c.c["nodes"]:
        c.stop(node)
        c.start(node)
    time.sleep(2)


def measure_recovery(bench, build):
    """The fault always hits c1, the first controller in the configuration."""
    c, disks, env = start_site(bench, build)
    faults = {"stalled disk": disks["c1"].stalled, "cut from its peers": lambda: inject.cut_link(c, "c1", "c2", "c3"),
              "cut from all hosts": lambda: inject.unplugged(c, "c1")}
    cases = [("no fault", contextlib.nullcontext, "c1")]
    cases += [("%s, %s" % (role, what), fault, leader) for what, fault in faults.items()
              for role, leader in (("leader", "c1"), ("follower", "c2"))]
    for what, fault, leader in cases:
        samples = []
        for _ in range(bench.sized(1, 3, 10)):
            settle(c, leader)
            with fault():
                samples.append(time_to_work(c, env))
        accepted, started, failed = zip(*samples)
        bench.row(what + ": a job runs on all nodes", statistics.median(started), "s", worst=max(started), target=GOAL_SEC,
                  accepted=statistics.median(accepted), failed_requests=sum(failed))


@in_namespaces
def bench_fault_recovery(bench):
    measure_recovery(bench, None)


def bench_fault_baseline(bench):
    """The same on the previous release. The times are those of time-outs, so the release needs no optimized build."""
    build = release_build.build()
    in_namespaces(lambda inner: measure_recovery(inner, build))(bench)


def term(c):
    return max(row["term"] for row in wire.controllers(c.socket(c.leader(60))).values())


@contextlib.contextmanager
def busy(c):
    """Four processes spin on each CPU, and 16 connections submit as fast as they can."""
    spinners = [subprocess.Popen(["sh", "-c", "while :; do :; done"], start_new_session=True) for _ in range(4 * os.cpu_count())]
    flood = Clients(c.test, 1, lambda *_: c.run("sh", "-c", "muster bench submit -c 16 -n 2000 && scancel -u root").ok())
    try:
        yield
    finally:
        for spinner in spinners:
            spinner.kill()
            spinner.wait()
        flood.stop()


@in_namespaces
def bench_fault_elections(bench):
    c, disks, env = start_site(bench)
    seconds = bench.sized(10, 30, 120)
    for what, fault in (("the leader's writes take 2 s", lambda: disks[c.leader()].slow(2)),
                        ("all writes take 1 s", lambda: inject.together(disk.slow(1) for disk in disks.values())),
                        ("busy controllers", lambda: busy(c))):
        before, failed, end = term(c), [], time.monotonic() + seconds
        with fault():
            while time.monotonic() < end:
                failed.append(submit(c, env, "-H", "--wrap", "true"))
                time.sleep(0.2)
        bench.row("elections in %d s: %s" % (seconds, what), term(c) - before, "", accepted=len(failed), failed_requests=sum(failed))


@contextlib.contextmanager
def quarter_speed(c):
    """The controllers run for 25 ms in every 100, as they would with a cgroup's quota that they use up."""
    ending, controllers = threading.Event(), [os.pidfd_open(pid) for pid in benchlib.controller_pids(c)]

    def throttle():
        while not ending.is_set():
            for number, seconds in ((signal.SIGSTOP, 0.075), (signal.SIGCONT, 0.025)):
                for controller in controllers:
                    signal.pidfd_send_signal(controller, number)
                time.sleep(seconds)
    with concurrent.futures.ThreadPoolExecutor() as executor:
        throttling = executor.submit(throttle)
        try:
            yield
        finally:
            ending.set()
        throttling.result()
    for controller in controllers:
        os.close(controller)


@in_namespaces
def bench_fault_flapping(bench):
    c, _, env = start_site(bench)
    seconds, leader = bench.sized(20, 300, 3600), c.leader()
    link = types.SimpleNamespace(targets=[leader, next(name for name in c.controllers() if name != leader)], draw=bench.draw)
    before, failed, end = term(c), [], time.monotonic() + seconds
    with quarter_speed(c), contextlib.contextmanager(network.flap)(c, link):
        while time.monotonic() < end:
            failed.append(submit(c, env, "-H", "--wrap", "true"))
            time.sleep(0.2)
    elections = term(c) - before
    bench.row("elections in %d s: a flapping link, a quarter of a core" % seconds, elections, "", accepted=len(failed),
              failed_requests=sum(failed))
    check(elections == 0, "the leader was deposed")


def time_failover(c):
    victim, began = c.leader(), time.monotonic()
    with c.dying(victim):
        failed = submit(c, None, "-H", "--wrap", "true")
        took = time.monotonic() - began
    c.start(victim)
    c.check_equal(60)
    time.sleep(1)
    return took, failed


def bench_fault_failover(bench):
    """Takes turns with the previous release. The time is that of the election timer, so the release needs no optimized build."""
    clusters = [Cluster(bench, label, nodes=1, gpus=0, start=False) for label in ("current", "release")]
    clusters[1].c["build"] = release_build.build()
    for c in clusters:
        local.up(c.c)
    samples = [[time_failover(c) for c in clusters] for _ in range(bench.sized(5, 40, 100))]
    (current, failed), (release, release_failed) = (zip(*side) for side in zip(*samples))
    for what, statistic in (("median", statistics.median), ("worst", max)):
        bench.row("kill -9 of the leader to the next job ID, " + what, statistic(current), "s", release=statistic(release),
                  times_shorter=statistic(release) / statistic(current), failed_requests=sum(failed), failed_in_release=sum(release_failed))
