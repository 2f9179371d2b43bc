"""The scheduler without I/O: diverse queues, and what-if runs against the released commit. Times are CPU times."""
import json
import os
import re
import statistics
import subprocess

import harness
import release_build
from benchlib import commands_cpu

SITE = """ClusterName=yearly
SlurmctldHost=sim(127.0.0.1:1)
SelectTypeParameters=CR_CPU
SlurmdTimeout=0
PriorityType=priority/multifactor
PriorityWeightFairshare=10000
PriorityWeightAge=1000
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
SchedulerParameters=bf_max_job_test=100
NodeName=n[1-24] CPUs=64 RealMemory=256000
PartitionName=all Nodes=ALL Default=YES MaxTime=UNLIMITED PriorityTier=1
PartitionName=urgent Nodes=n[1-8] MaxTime=1-0 PriorityTier=10 PreemptMode=OFF
PartitionName=debug Nodes=n[1-2] MaxTime=1:00:00 PriorityTier=2
"""
HISTORY = "log/ctld/muster-history"
BUILD = os.environ.get("MUSTER_BUILD") or str(release_build.TOP / "build")


def run(*words):
    """Returns the program's CPU seconds and its output."""
    before = commands_cpu()
    ran = subprocess.run([str(word) for word in words], capture_output=True, text=True, env=dict(os.environ, TZ="UTC"), check=False)
    harness.check(ran.returncode == 0, "%s failed: %s", words[0], ran.stderr)
    return commands_cpu() - before, ran.stdout


def first_start(jobs, nodes, requests, policies):
    """Milliseconds from a freed node to the first start, and of the longest slice in that time."""
    _, out = run(BUILD + "/tests/sched/bench_evolve", jobs, nodes, requests, *(["policies"] if policies else []))
    found = re.search(r"until the first start after that +([\d.]+) ms decide.*worst ([\d.]+) ms.* (\d+) starts", out)
    harness.check(found and int(found[3]) > 0, "no job started on the freed node:\n%s", out)
    return float(found[1]), float(found[2])


def bench_diverse_queue(bench):
    """A sample is one cycle of some milliseconds, so the figures are medians of alternating rounds."""
    jobs, nodes, requests, rounds = bench.sized((10000, 1000, 2000, 1), (100000, 10000, 20000, 5), (100000, 10000, 20000, 11))
    for policies in (False, True):
        samples = [(first_start(jobs, nodes, 200, policies)[0], *first_start(jobs, nodes, requests, policies)) for _ in range(rounds)]
        alike, diverse, longest = map(statistics.median, zip(*samples))
        bench.row("free node to start, %d requests%s" % (requests, ", with policies" if policies else ""), diverse, "ms",
                  with_200_requests=alike, ratio=diverse / max(alike, 0.1), target_at_most=10, longest_slice_ms=longest)


def bench_whatif(bench):
    """The release writes the archive, because it cannot read a newer one. A month is 94,000 jobs."""
    if not release_build.available():
        bench.say("whatif: skipped, the released commit is not in this repository")
        return
    released = os.path.join(release_build.build_optimized(HISTORY), HISTORY)
    jobs, days = bench.sized((6000, 2), (22000, 7), (94000, 30))
    conf, archive = os.path.join(bench.dir, "sim.conf"), os.path.join(bench.dir, "archive")
    with open(conf, "w") as out:
        out.write(SITE)
    run(released, "sim", "--generate", jobs, *"--users 200 --seed 1 --year --load 80 --begin 1735689600".split(),
        "--conf", conf, "--into", archive)
    question = ["whatif", archive, "--from", "2025-01-01T00:00:00", "--to", "2025-01-%02dT00:00:00" % (1 + days), "--json",
                "--set", "PriorityWeightFairshare=0"]
    before, expected = run(released, *question)
    now, answer = run(os.path.join(BUILD, HISTORY), *question)
    expected, answer = json.loads(expected), json.loads(answer)
    harness.equal((answer["real"], answer["all"]["real"]), (expected["real"], expected["all"]["real"]), "the recorded history")
    # The two planners differ, so the simulated histories are only close.
    used, released_used = answer["what_if"]["cpu_seconds"], expected["what_if"]["cpu_seconds"]
    harness.check(abs(used / released_used - 1) < 0.02, "the what-if uses %d CPU seconds, the release's %d", used, released_used)
    bench.row("muster whatif of %d days, %d jobs" % (days, jobs), now, "s", released=before, ratio=before / now, target_at_least=5)
