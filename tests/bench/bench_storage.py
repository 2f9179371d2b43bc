"""What a long queue of held jobs costs one controller: CPU time, disk writes, memory and a restart.

If $MUSTER_BENCH_BASELINE names the build directory of another version, each figure stands beside that version's."""
import json
import os
import pathlib
import re
import statistics
import time

import benchlib
import harness

local = harness.local
PARTS, RESTARTS, CONNECTIONS = 10, 3, 64
REST_SEC = 3  # The controller is at rest when it has written nearly nothing for this long.


def proc_number(pid, file, name):
    return int(re.search(r"^%s:\s*(\d+)" % name, pathlib.Path("/proc/%d/%s" % (pid, file)).read_text(), re.M)[1])


def await_rest(pid):
    """Waits until the controller has finished the flushes and compactions that the submissions have caused."""
    def rests():
        before = proc_number(pid, "io", "wchar")
        time.sleep(REST_SEC)
        return proc_number(pid, "io", "wchar") - before < 100000
    harness.wait_until("the end of the controller's background writes", 600, rests)


def kept_bytes(cluster):
    """The Raft log and the query database."""
    state = pathlib.Path(cluster.dir, "state", "c1")
    return sum(file.stat().st_blocks * 512 for part in ("raft", "view") for file in (state / part).rglob("*"))


def submit(cluster, commands, pid, jobs):
    """Returns the controller's microseconds of CPU time for each job. The command fails if a request does."""
    before = benchlib.cpu_of([pid])
    report = json.loads(commands.lines("muster", "bench", "submit", "--json", "-c", CONNECTIONS, "-n", jobs)[0])
    harness.equal((report["submitted"], report["refused"]), (jobs, 0), "submitted and failed requests")
    await_rest(pid)
    return (benchlib.cpu_of([pid]) - before) / jobs * 1e6


def restart(cluster, commands, jobs):
    """Returns the CPU seconds until the controller serves a read and a write again, and its resident bytes then."""
    cluster.stop("c1")
    cluster.start("c1")
    harness.wait_until("the last job", 600, lambda: cluster.run("squeue", "-h", "-j", jobs, "-o", "%i").out == "%d\n" % jobs)
    commands.run("scontrol", "update", "nodename=n1", "comment=%f" % time.time())
    pid, = benchlib.controller_pids(cluster)
    return benchlib.cpu_of([pid]), benchlib.resident_mb(pid) * 1e6


def measure(bench, build, jobs):
    cluster = bench.cluster(controllers=1, nodes=1, gpus=0, start=False)
    cluster.c["build"] = build
    local.up(cluster.c)
    commands = benchlib.Commands.of(cluster)
    pid, = benchlib.controller_pids(cluster)
    empty = benchlib.resident_mb(pid) * 1e6
    costs = [submit(cluster, commands, pid, jobs // PARTS) for _ in range(PARTS)]
    bench.say("%s: microseconds of CPU time for a job, in each tenth: %s", build, " ".join("%.0f" % cost for cost in costs))
    written, kept, resident = proc_number(pid, "io", "write_bytes"), kept_bytes(cluster), benchlib.resident_mb(pid) * 1e6
    harness.check(written, "%s is not on a disk, so writes are not counted", cluster.dir)
    restarts = [restart(cluster, commands, jobs) for _ in range(RESTARTS)]
    harness.equal(commands.queued(), jobs, "jobs after the restarts")
    cluster.down()
    return {
        ("CPU time for a job, on average", "us"): statistics.mean(costs),
        ("CPU time for a job, last tenth against the first", "times"): costs[-1] / costs[0],
        ("CPU time for a job, costliest tenth against the first", "times"): max(costs) / costs[0],
        ("written for a job", "bytes"): written / jobs,
        ("kept for a job", "bytes"): kept / jobs,
        ("resident memory for a job", "bytes"): (resident - empty) / jobs,
        ("resident memory for a job after a restart", "bytes"): (restarts[-1][1] - empty) / jobs,
        ("CPU time of a restart", "s"): statistics.median(cpu for cpu, _ in restarts),
    }


def bench_storage(bench):
    jobs = bench.sized(20000, 250000, 1000000)
    other = os.environ.get("MUSTER_BENCH_BASELINE")
    figures = measure(bench, local.find_build(), jobs)
    baseline = measure(bench, other, jobs) if other else {}
    for key, value in figures.items():
        beside = {"baseline": baseline[key], "ratio": value / baseline[key]} if baseline else {}
        bench.row("%d held jobs: %s" % (jobs, key[0]), value, key[1], **beside)
