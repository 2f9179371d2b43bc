"""A job cannot make the node's daemons, which are outside its cgroup, keep more memory than its budget."""
import concurrent.futures
import pathlib

from harness import USER, check, equal, test, wait_until
from test_mpi import WIRE
from test_node import wait_running

PMI2 = WIRE[:WIRE.index('assert ask("cmd=kvs-put')] + "import sys\nexec(sys.argv[1])\n"
STEPS_MAX = 50
EXCEEDED = "step daemon's memory budget of 64 MiB"
# Each of these would store 240 MB.
FILL = """
for k in range(4000):
    if ask("cmd=%s;key=%%d;value=%%s;" %% (k, "x" * 60000))["rc"] != "0":
        break
else:
    sys.exit("nothing was refused")
print(k * 60000 >> 20, ask("cmd=%s;key=0;")["found"], flush=True)
"""
# The same key again and again is no growth.
REPLACE = """
for k in range(1500):
    assert ask("cmd=info-putnodeattr;key=one;value=%s;" % ("x" * 60000))["rc"] == "0"
"""
FENCES = """
for k in range(4000):
    assert ask("cmd=kvs-put;key=%d-%d;value=%s;" % (rank, k, "x" * 60000))["rc"] == "0"
    k % 100 or ask("cmd=kvs-fence;")
"""
UNREAD_REPLIES = """
ask("cmd=kvs-put;key=k;value=%s;" % ("x" * 60000))
pipe.sendall(b"    18cmd=kvs-get;key=k;" * 4000)
os.system("sleep 600")
"""
# The values that 4,096 nodes with 8 tasks each exchange at their start.
LARGE_JOB = """
for k in range(32768 // size):
    pipe.sendall(b"%6d" % 427 + b"cmd=kvs-put;key=%d%04x;value=" % (rank, k) + b"x" * 398 + b";")
    assert b"rc=0" in read(int(read(6)))
ask("cmd=kvs-fence;")
print(len(ask("cmd=kvs-get;key=%d0000;" % (1 - rank))["value"]), flush=True)
"""
# Takes its input more slowly than it comes, and tells the step daemon's peak memory in MiB.
SLOW_READER = """#!/usr/bin/python3
import os, time
count = 0
while data := os.read(0, 32768):
    count += len(data)
    time.sleep(0.001)
print(count >> 20, int(open("/proc/%d/status" % os.getppid()).read().split("VmHWM:")[1].split()[0]) >> 10)
"""


@test(sizes="ci full", build="plain", prolog=False)
def test_step_daemon_memory_budget(t):
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    client = c.script(PMI2, "client")

    def run(code, *options):
        return c.run("srun", "--mpi=pmi2", "--mem=50", *options, client, code, user=USER)

    for put, get in (("info-putnodeattr", "info-getnodeattr"), ("kvs-put", "kvs-get")):
        ran = run(FILL % (put, get)).ok()
        stored_mib, found = ran.out.split()
        check(16 < int(stored_mib) < 64 and found == "TRUE", "%s stored %s MiB, and found its first key: %s", put, stored_mib, found)
        check(ran.err.count(EXCEEDED) == 1 and "--mem" in ran.err, "the refusal is not explained once: %r", ran.err)
    check(int(run(FILL % ("info-putnodeattr", "info-getnodeattr"), "--mem=150").ok().out.split()[0]) > 100, "--mem does not help")
    run(REPLACE).ok()
    run(FENCES, "-N2").refused(EXCEEDED)
    run(UNREAD_REPLIES).refused(EXCEEDED)
    equal(run(LARGE_JOB, "-N2").ok().out.split(), ["398", "398"], "values after the fence of a large job")


@test(sizes="ci full", build="plain", prolog=False)
def test_streams_fit_the_memory_budget(t):
    """Input and output of any size pass through a step daemon, also as lines that never end."""
    c = t.cluster(controllers=1, nodes=1, cpus=2)
    reader = c.script(SLOW_READER, "reader")
    count_mib, peak_mib = c.run("sh", "-c", "head -c 100M /dev/zero | srun --mem=50 " + reader, user=USER).ok().out.split()
    check(count_mib == "100" and int(peak_mib) < 32, "the step daemon needed %s MiB for %s MiB of input", peak_mib, count_mib)
    # No task ends its line before all have written theirs.
    task = c.script('#!/bin/sh\nhead -c 900000 /dev/zero; mkdir "done.$SLURM_PROCID"\n'
                    'until set -- done.*; [ $# = 90 ]; do sleep 1; done\n', "task")
    line = "srun --mem=60 --overcommit -n90 --label %s | tr -cd '\\0' | wc -c" % task
    equal(int(c.run("sh", "-c", line, user=USER).ok().out), 90 * 900000, "the bytes of 90 long lines")


@test(sizes="ci full", build="plain", prolog=False)
def test_agent_memory_budget(t):
    """The agent keeps the request of each running step, with its environment."""
    c = t.cluster(controllers=1, nodes=1, cpus=2)
    job = c.sbatch("--mem=60", "--wrap", "sleep 600", user=USER)
    large = {"LARGE_%d" % k: "x" * 120000 for k in range(12)}
    steps = []

    def start_step():
        """Whether it runs."""
        mark = pathlib.Path(c.home, "started.%d" % len(steps))
        steps.append(pool.submit(c.run, "srun", "--jobid", job, "--overlap", "env", "-i", "sh", "-c", ">%s; exec sleep 600" % mark,
                                 user=USER, env=large, timeout=600))
        wait_until("the step", 60, lambda: mark.exists() or steps[-1].done())
        return mark.exists()

    wait_running(c, job)
    with concurrent.futures.ThreadPoolExecutor(STEPS_MAX) as pool:
        try:
            while start_step():
                check(len(steps) < STEPS_MAX, "the agent keeps %d requests of 1.4 MB for a job of 60 MiB", len(steps))
            steps[-1].result().refused("agent's memory budget of 64 MiB", "--mem")
            check(len(steps) > 8, "only %d steps could start", len(steps) - 1)
            c.run("scancel", "%d.0" % job, "%d.1" % job).ok()
            wait_until("room for a step", 60, lambda: c.run("srun", "--jobid", job, "--overlap", "true", user=USER).code == 0)
        finally:
            c.run("scancel", job).ok()
    c.wait_ended(job)
