"""One ordinary user repeats commands as fast as possible, while another user's jobs must start."""
import os
import statistics
import time

import wire
from faults import runaway
from harness import USER, check, equal

LOOPS = 4
TARGET_SEC = 2


def term(cluster):
    return max(row["term"] for row in wire.controllers(cluster.socket(cluster.leader()), 30).values())


def position(cluster):
    return wire.digest(cluster.socket(cluster.leader()), 30)[0]


def start_seconds(cluster):
    """From the start of sbatch to the first line of the script."""
    began = time.time()
    job = cluster.sbatch("--mem=16", "--wrap", "date +%s.%N", user=USER)
    path = os.path.join(cluster.home, "slurm-%d.out" % job)
    while not (os.path.exists(path) and os.path.getsize(path)):
        check(time.time() < began + 120, "job %d did not start", job)
        time.sleep(0.05)
    return float(cluster.read(path)) - began


def bench_runaway_user(bench):
    """The commands take turns for five minutes in all; at size full, each has five minutes."""
    cluster = bench.cluster(settings={"DefMemPerCPU": "16"})
    seconds = bench.sized(36, 300, 300 * len(runaway.COMMANDS)) / len(runaway.COMMANDS)
    first_term, problems = term(cluster), []
    for name in runaway.COMMANDS:
        job = cluster.sbatch("-J", "anchor", "--begin=now+1day", "--wrap", "true", user=runaway.USER)
        with runaway.repeating(cluster, [name] * LOOPS, job) as rounds:
            waits, end, first_entry = [], time.monotonic() + seconds, position(cluster)
            while time.monotonic() < end or not rounds():
                check(time.monotonic() < end + 120, "the loops of %r finished no round", name)
                time.sleep(0.5)
                waits.append(start_seconds(cluster))
            bench.row("longest start of another user's job, beside: " + name, max(waits), "s", median=statistics.median(waits),
                      jobs=len(waits), rounds=len(rounds()), refused=rounds().count("-"), log_entries=position(cluster) - first_entry,
                      target=TARGET_SEC)
            if max(waits) > TARGET_SEC:
                problems.append("%s: a start after %.1f s" % (name, max(waits)))
            # Quotas refuse some rounds, but a command that never works is no load.
            if name != "denied" and "+" not in rounds():
                problems.append("%s: every round failed" % name)
        began = time.monotonic()
        cluster.run("scancel", "--me", user=runaway.USER, timeout=300).ok()
        bench.row("  the user cancels all jobs", time.monotonic() - began, "s")
    elections = term(cluster) - first_term
    bench.row("elections", elections, "", target=0)
    equal(elections, 0, "elections")
    check(not problems, "%s", "; ".join(problems))
