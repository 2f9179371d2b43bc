#!/usr/bin/env python3
"""Draws small sites with quotas on which jobs outlast their limits and victims are slow to leave, and decides in the shortest slices.

The scheduler must come to rest after each change, and pass the checks of the small sites.
The exit code is 1 after a failure. See deploy/docs/internals/checkers.md."""
import argparse
import collections
import os
import random
import sys

from program import Program
from shrink import Shrinker

CPU_SECONDS, SHRINK_SECONDS = 60, 10
ACTIVITY = ("starts", "reclaims", "cycles-compared")
OPTIONS = ("-Lsolver:1", "--borrow=no", "-a0-2", "--no-requeue", ": --gres=gpu:1 -t5")
CHANGES = ("tick 70", "tick 130", "tick 200", "try cancel $running op", "try end $running", "elapse 30")


def site_lines(draw):
    nodes = draw.choice((3, 4, 6))
    yield "check activity shortcuts invariants claims"
    yield f"nodes {nodes} cpus=16 gpu=4"
    yield f"partition main Nodes=ALL default GraceTime={draw.choice((0, 0, 120))}"
    yield "config SlurmdTimeout=0 AccountingStorageEnforce=limits,qos AccountingStorageTRES=gres/gpu Licenses=solver:2"
    yield f"config PreemptType=preempt/qos PreemptMode=REQUEUE PreemptExemptTime=00:0{draw.choice((0, 0, 5))}:00"
    yield "config PriorityType=priority/multifactor PriorityWeightQOS=1000"
    yield from ("qos low priority=1", "qos high priority=100 preempt=low")
    yield "account department parent=root" + f" QuotaTRES=gres/gpu={4 * nodes}" * (draw.random() < 0.2)
    for team in 1, 2:
        quota = draw.choice((4, 6, 2 * nodes))
        yield f"account team{team} parent=department qos=low,normal,high defaultqos=normal QuotaTRES=gres/gpu={quota}"
        yield f"user user{team} account=team{team}"
    yield f"budget {draw.choice((1, 1, 20, 100))}"


def submit_line(draw):
    options = [f"user=user{draw.choice((1, 1, 2))}", "-q" + draw.choice(("low", "low", "normal", "high")),
               f"-N{draw.choice((1, 1, 1, 1, 2))}", f"--gres=gpu:{draw.choice((1, 1, 2, 2, 4))}", f"-t{draw.choice((2, 3, 5, 10, 60))}"]
    options += [draw.choice(OPTIONS)] * (draw.random() < 0.15)
    return "try submit " + " ".join(options)


def scenario(seed):
    """Unlike elapse, tick and decide end no job."""
    draw = random.Random(seed)
    lines = list(site_lines(draw))
    for _ in range(draw.randint(5, 10)):
        lines += [submit_line(draw) for _ in range(draw.randint(0, 5))]
        lines += ["decide", draw.choice(CHANGES), "decide"]
    return lines


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the scenario runner")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default: %(default)s)")
    parser.add_argument("--seeds", type=int, default=int(os.environ.get("MUSTER_SIZE_SLOW_ENDS", "100")), help="how many")
    args = parser.parse_args()
    program, counts, failures = Program(args.program, CPU_SECONDS), collections.Counter(), 0
    for seed in range(args.seed, args.seed + args.seeds):
        outcome = program.run(scenario(seed))
        counts += outcome.counts
        if outcome.failures:
            failures += 1
            lines, failure = Shrinker(program, scenario(seed), outcome.failures[0], SHRINK_SECONDS).shrink()
            print(f"FAILED: seed {seed}: {failure.text}", *lines, sep="\n    ", flush=True)
    print(f"{args.seeds} seeds from {args.seed}: " + ", ".join(f"{counts[name]} {name}" for name in ACTIVITY))
    return 1 if failures or not all(counts[name] for name in ACTIVITY) else 0


if __name__ == "__main__":
    sys.exit(main())
