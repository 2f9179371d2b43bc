"""The scheduler without I/O: diverse queues, GPU packing and what-if runs, some against the previous release. Times are CPU times."""
import gzip
import json
import os
import re
import statistics
import subprocess

import harness
import machine_speed
import pins
import release_build
from benchlib import baseline_build, commands_cpu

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
EVOLVE = "tests/sched/bench_evolve"
CYCLE = "tests/sched/bench_cycle"
SUBMISSION_TARGET_MS, END_TARGET_MS, MONTH_TARGET_SEC = 2, 20, 30
FULL_SITE = ("diverse", "quotas", "preempting", "blocks")
FULL_SITE_TARGET_RATIO = 3  # To the cycle without traits.
OPENB_FILES = {"--openb": "openb_node_list_gpu_node.csv", "--tasks": "openb_pod_list_default.csv"}
BUILD = os.environ.get("MUSTER_BUILD") or str(release_build.TOP / "build")


def run(*words):
    """Returns the program's CPU seconds and its output."""
    before = commands_cpu()
    ran = subprocess.run([str(word) for word in words], capture_output=True, text=True, env=dict(os.environ, TZ="UTC"), check=False)
    harness.check(ran.returncode == 0, "%s failed: %s", words[0], ran.stderr)
    return commands_cpu() - before, ran.stdout


def first_start(jobs, nodes, requests, policies, build=BUILD):
    """Milliseconds from a freed node to the first start, and of the longest slice in that time."""
    _, out = run(os.path.join(build, EVOLVE), jobs, nodes, requests, *(["policies"] if policies else []))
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


def whole_cycles(*words, program=os.path.join(BUILD, CYCLE), limit_sec=900):
    """The figures that bench_cycle prints, by name."""
    # As a child of timeout(1), it does not inherit the peak memory of this process.
    _, out = run("timeout", "--verbose", limit_sec, program, *words)
    return {name: float(value) for name, value in map(str.split, out.splitlines())}


def bench_decision_trace(bench):
    nodes, pending = bench.sized((128, 1000), (1024, 10000), (1024, 10000))
    for trait in ("preempting", "quotas"):
        figures = whole_cycles("trace", nodes, pending, trait)
        bench.row("the longest trace, %d nodes, %d pending, %s" % (nodes, pending, trait), figures["ms_max"], "ms",
                  median=figures["ms_median"], target_at_most=1000)


def bench_whole_cycle(bench):
    """From an event on a busy GPU cluster until all plans are current."""
    judgement = pins.Judgement("whole_cycle")
    short = whole_cycles("submit", 16, 50)
    full, slowness = machine_speed.around(whole_cycles, "submit", 16, 500)
    bench.row("a submission, 16 nodes, 500 pending", full["ms_median"], "ms", target_at_most=SUBMISSION_TARGET_MS, slowness=slowness,
              entries=full["entries_median"], ratio_to_50_pending=full["ms_median"] / short["ms_median"])
    judgement.at_most("a submission", "ms", full["ms_median"] / slowness, SUBMISSION_TARGET_MS)

    nodes, pending = bench.sized((128, 1000), (1024, 10000), (1024, 10000))
    ended, slowness = machine_speed.around(whole_cycles, "end", nodes, pending)
    bench.row("a job ends, %d nodes, %d pending" % (nodes, pending), ended["ms_median"], "ms", target_at_most=END_TARGET_MS,
              slowness=slowness, longest_slice_ms=ended["longest_slice_ms"], planned=ended["planned"])
    judgement.at_most("a job ends", "ms", ended["ms_median"] / slowness, END_TARGET_MS)

    site = whole_cycles("end", nodes, pending, *FULL_SITE)
    ratio = site["ms_median"] / ended["ms_median"]
    bench.row("a job ends, %s" % " ".join(FULL_SITE), site["ms_median"], "ms", ratio_to_plain=ratio,
              target_at_most=FULL_SITE_TARGET_RATIO, worst=site["ms_max"], longest_slice_ms=site["longest_slice_ms"])
    judgement.at_most("a job ends on a full site", "times the plain cycle", ratio, FULL_SITE_TARGET_RATIO)

    jobs = bench.sized(1000, 30000, 30000)
    month, slowness = machine_speed.around(whole_cycles, "month", 128, jobs)
    bench.row("a simulation of %d jobs on 128 nodes" % jobs, month["seconds"], "s", target_at_most=MONTH_TARGET_SEC, slowness=slowness,
              days=month["days"])
    judgement.at_most("a simulation", "seconds", month["seconds"] / slowness, MONTH_TARGET_SEC)
    bench.conclude(judgement)


def bench_longest_slice(bench):
    """The longest slice between a freed node and the first start, against the previous release."""
    released = baseline_build(EVOLVE)
    *size, rounds = bench.sized((10000, 1000, 2000, 1), (100000, 10000, 20000, 3), (100000, 10000, 20000, 11))
    for policies in (False, True):
        samples = [[first_start(*size, policies, build)[1] for build in (released, BUILD)] for _ in range(rounds)]
        before, now = map(statistics.median, zip(*samples))
        bench.row("longest slice, %d jobs on %d nodes%s" % (*size[:2], ", with policies" if policies else ""), now, "ms",
                  released=before, ratio=before / max(now, 0.1))


def openb_options(bench):
    """Unpacks Alibaba's openb trace, a tenth of it at the smallest size. Returns the options that name it, or None."""
    traces, options = os.environ.get("MUSTER_TRACES"), []
    for option, name in OPENB_FILES.items():
        if not traces or not os.path.exists(os.path.join(traces, name + ".gz")):
            bench.say("skipped: set MUSTER_TRACES to a directory with %s.gz", name)
            return None
        options += [option, os.path.join(bench.dir, name)]
        with gzip.open(os.path.join(traces, name + ".gz")) as packed, open(options[-1], "wb") as out:
            out.writelines(packed.readlines()[::bench.sized(10, 1, 1)])
    return options


def fill_cluster(build, *options):
    """Submits tasks that never end. Returns the CPU seconds, and the percentage of GPUs allocated at the end."""
    seconds, out = run(os.path.join(build, HISTORY), "sim", "--stay", *options)
    found = re.search(r"tasks placed, GPUs allocated ([\d.]+) %", out)
    harness.check(found, "the simulator reported no allocation:\n%s", out)
    return seconds, float(found[1])


def bench_openb_time(bench):
    """A cycle for each submission on a mixed GPU cluster, against the previous release."""
    trace = openb_options(bench)
    if not trace:
        return
    before, allocated_before = fill_cluster(baseline_build(HISTORY), *trace)
    now, allocated = fill_cluster(BUILD, *trace)
    harness.check(allocated > allocated_before - 1, "%.2f %% of GPUs are allocated, %.2f %% by the release", allocated, allocated_before)
    bench.row("muster sim of openb", now, "s", released=before, ratio=before / now)


def bench_openb_packing(bench):
    """GPUs allocated when tasks that share GPUs request 130 % of them, against first fit."""
    trace = openb_options(bench)
    if not trace:
        return
    seeds = range(1, 1 + bench.sized(1, 3, 10))
    packed, first = ([fill_cluster(BUILD, *trace, "--shards", "--sample", 130, "--seed", seed, *select)[1] for seed in seeds]
                     for select in ([], ["--select", "first"]))
    bench.row("openb with shards: GPUs allocated, mean of %d seeds" % len(seeds), statistics.mean(packed), "%",
              lowest=min(packed), first_fit=statistics.mean(first), target_at_least=95)


def bench_whatif(bench):
    """The previous release writes the archive, because it cannot read a newer one. A month is 94,000 jobs."""
    released = os.path.join(baseline_build(HISTORY), HISTORY)
    jobs, days = bench.sized((6000, 2), (22000, 7), (94000, 30))
    conf, archive = os.path.join(bench.dir, "sim.conf"), os.path.join(bench.dir, "archive")
    with open(conf, "w") as out:
        out.write(SITE)
    run(released, "sim", "--generate", jobs, *"--users 200 --seed 1 --year --load 80 --begin 1735689600".split(),
        "--conf", conf, "--into", archive)
    question = ["whatif", archive, "--from", "2025-01-01T00:00:00", "--to", "2025-01-%02dT00:00:00" % (1 + days), "--json",
                "--set", "PriorityWeightFairshare=0", "--replays", "0"]
    before, expected = run(released, *question)
    now, answer = run(os.path.join(BUILD, HISTORY), *question)
    expected, answer = json.loads(expected), json.loads(answer)
    harness.equal(answer["real"], expected["real"], "the recorded history")
    # Other priorities change when the jobs run, but hardly how much work they do.
    used, recorded = answer["what_if"]["cpu_seconds"], answer["real"]["cpu_seconds"]
    harness.check(abs(used / recorded - 1) < 0.02, "the what-if uses %d CPU seconds, the recorded history %d", used, recorded)
    bench.row("muster whatif --replays 0 of %d days, %d jobs" % (days, jobs), now, "s",
              released=before, ratio=before / now)
