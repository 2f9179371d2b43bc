"""What regular node tests cost and reach on a real trace, in virtual time. MUSTER_TRACES names the directory that has it."""
import collections
import gzip
import os
import pathlib
import statistics
import subprocess

import harness
from bench_scheduler import BUILD
from bench_traces import KTH, trace_path

NODES, DAY = 100, 86400
TEST_SEC, CLEANUP_SEC, CALM_SEC = 600, 2, 60
Run = collections.namedtuple("Run", "is_test completed nodes submit start end")


def read_trace(days):
    """(submission, run time, nodes, time limit in minutes, user)"""
    with gzip.open(trace_path(KTH), "rt") as file:
        rows = [[int(float(word)) for word in line.split()] for line in file if line.strip() and not line.startswith(";")]
    return [(row[1], min(row[3], row[8]), max(row[4], row[7]), -(-row[8] // 60), row[11]) for row in rows
            if 0 <= row[1] < days * DAY and row[3] > 0 and row[8] > 0 and 0 < max(row[4], row[7]) <= NODES]


def expand(node_list):
    ranges = [part.split("-") for part in node_list.replace("n", "").replace("[", "").replace("]", "").split(",")]
    return [number for part in ranges for number in range(int(part[0]), int(part[-1]) + 1)]


def replay(bench, jobs, settings, cleanup_sec=0, longer_sec=lambda index: 0):
    lines = [f"nodes {NODES} cpus=1", "config SlurmdTimeout=0 PriorityType=priority/basic " + settings, "check", "show ends",
             f"nodetest n[1-{NODES}] runs={TEST_SEC} cleanup={cleanup_sec}"]
    now = 0
    for index, (submit, run_sec, nodes, limit, user) in enumerate(jobs):
        lines += [f"elapse {max(submit - now, 0)}",
                  f"submit user=user{user} -N{nodes} -t{limit} runs={max(run_sec + longer_sec(index), 1)}"]
        now = max(submit, now)
    path = pathlib.Path(bench.dir, "trace.scn")
    path.write_text("\n".join([*lines, f"elapse {10 * DAY}", ""]))
    out = subprocess.run([os.path.join(BUILD, "tests/sched/scenario"), path], check=True, text=True, stdout=subprocess.PIPE).stdout
    ended = {words[1]: Run(words[2] == "test", words[3] == "completed", expand(words[4]), *map(int, words[5:]))
             for words in map(str.split, out.splitlines()) if words[0] == "ended"}
    harness.equal(sum(not run.is_test for run in ended.values()), len(jobs), "the jobs that have ended")
    return list(ended.values())


def mean_wait(runs):
    return statistics.fmean(run.start - run.submit for run in runs if not run.is_test)


def reach(runs, idle_sec, until):
    """Of the idle periods of IDLE_SEC or more, the share at whose end the node has passed a test within the last day and IDLE_SEC."""
    busy, passed = collections.defaultdict(list), collections.defaultdict(list)
    for run in runs:
        if run.is_test and run.completed:
            passed[run.nodes[0]].append(run.end)
        for node in [] if run.is_test else run.nodes:
            busy[node].append((run.start, run.end))
    gaps = [(node, start) for node, own in busy.items() for (_, end), (start, _) in zip(sorted(own), sorted(own)[1:])
            if start - end >= idle_sec and start <= until]
    return 100 * statistics.fmean(any(0 <= end - at <= DAY + idle_sec for at in passed[node]) for node, end in gaps)


def bench_node_tests(bench):
    days = bench.sized(25, 40, 90)
    jobs = read_trace(days)
    tested = replay(bench, jobs, "MusterNodeTest=/test", CLEANUP_SEC)
    plain = mean_wait(replay(bench, jobs, ""))
    # Chance: no tests, but the run times differ by as much as a cleanup takes.
    chance = [mean_wait(replay(bench, jobs, "", longer_sec=lambda index, seed=seed: CLEANUP_SEC * ((index * 7 + seed) % 3 - 1)))
              for seed in range(3)]
    bench.row("KTH, mean wait with regular tests", mean_wait(tested), "s", without_tests=f"{plain:.1f}",
              chance=f"{min(chance):.1f} to {max(chance):.1f}",
              with_instant_cleanup="%.1f" % mean_wait(replay(bench, jobs, "MusterNodeTest=/test")), jobs=len(jobs),
              tests=sum(run.is_test for run in tested), yielded=sum(run.is_test and not run.completed for run in tested))
    bench.row("KTH, idle periods of an hour that end with a tested node", reach(tested, 3600, days * DAY), "%", target_at_least=95,
              of_one_test=reach(tested, TEST_SEC + CALM_SEC + 20, days * DAY), of_30_minutes=reach(tested, 1800, days * DAY))
