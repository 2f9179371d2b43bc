"""A very long queue on three controllers: it is submitted, listed, taken over by a new leader and cancelled."""
import concurrent.futures
import pathlib
import re
import threading
import time

import benchlib
import harness
from bench_faults import term

MEMORY_MAX_MB = 2000


def peak_mb(cluster):
    statuses = (pathlib.Path("/proc/%d/status" % pid).read_text() for pid in benchlib.controller_pids(cluster))
    return max(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) for status in statuses) * 1024 // 1000000


def other_requests(commands, stop):
    """A read and a write twice a second. Returns their times, and the errors of those that failed."""
    times, errors = [], []
    while True:
        for words in (["sinfo"], ["scontrol", "update", "nodename=n1", "comment=%d" % len(times)]):
            try:
                times.append(commands.seconds(*words))
            except harness.Failed as error:
                errors.append(str(error))
        if stop.wait(0.5):
            return times, errors


def measure(bench, jobs, baseline=None):
    """Returns the seconds a job of each phase, and what went wrong."""
    cluster = bench.cluster(nodes=1, gpus=0)
    commands = benchlib.Commands.of(cluster)

    def submit():
        commands.run("muster", "bench", "submit", "-c", 64, "-n", jobs)

    def squeue():
        harness.equal(len(commands.lines("squeue", "-h")), jobs, "listed jobs")

    def failover():
        cluster.kill(cluster.leader())
        commands.run("sbatch", "-H", "--wrap", "true")

    def rejoin():
        name, = set(cluster.controllers()) - set(cluster.up_controllers())
        cluster.start(name)
        harness.wait_until(name + " to return", 600, lambda: cluster.run("scontrol", "ping").out.count(" UP") == 3, 0.5)
        harness.equal(commands.queued(), jobs + 1, "jobs after the failover")

    def scancel():
        commands.run("scancel", "-u", "root")
        harness.equal(commands.queued(), 0, "jobs after scancel")

    def purge():
        harness.wait_until("the purge", 900, lambda: not commands.lines("squeue", "-h", "-t", "all", "-o", "%i"), 2)

    cost, problems = {}, []
    for phase in (submit, squeue, failover, rejoin, scancel, purge):
        name, stop, first_term, began = phase.__name__, threading.Event(), term(cluster), time.perf_counter()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            others = pool.submit(other_requests, commands, stop)
            try:
                phase()
                took = time.perf_counter() - began
            finally:
                stop.set()
        times, errors = others.result()
        elections, memory, cost[name] = int(term(cluster) - first_term), peak_mb(cluster), took / jobs
        ratio = {"ratio_per_job": cost[name] / baseline[name]} if baseline else {}
        bench.row("%s with %d jobs" % (name, jobs), took, "s", **ratio, elections=elections, failed_requests=len(errors),
                  slowest_request_s=max(times, default=0), peak_mb=memory)
        problems += errors
        if elections != (1 if phase is failover else 0):
            problems.append("%d elections during %s" % (elections, name))
        if memory > MEMORY_MAX_MB:
            problems.append("%d MB after %s" % (memory, name))
    cluster.down()
    return cost, problems


def bench_million(bench):
    """The jobs are held. The ratios compare the time a job with that in a queue of a twentieth of the length."""
    jobs = bench.sized(20000, 200000, 1000000)
    baseline, problems = measure(bench, jobs // 20)
    harness.equal(problems + measure(bench, jobs, baseline)[1], [], "problems")
