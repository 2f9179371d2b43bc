#!/usr/bin/env python3
"""Draws sites whose queues have large classes of jobs, and whose searches for victims do not see all nodes at once.

Each cycle must decide the same with every class awake, pending reasons included, and the same bytes after a restart from the rows.
The exit code is 1 after a failure. See deploy/docs/internals/checkers.md."""
import argparse
import collections
import concurrent.futures
import functools
import os
import random
import subprocess
import sys
import tempfile

USERS = 6
SIZES = ("--gres=gpu:1", "--gres=gpu:1", "--gres=gpu:2", "--gres=gpu:4", "-N2 --gres=gpu:4", "-N4 --gres=gpu:4", "-n2", "--exclusive",
         "--gpus=6", "-N1-3 --gres=gpu:2")
OPTIONS = ("-Lsolver:1", "--time-min=10", "--borrow=no", "-pmain,upper", "-pupper", "-wn3", "-Cfast", "-a0-3", "--reservation=own",
           "--exclusive-user", "--no-requeue")
LIMITS = ("GrpTRES=gres/gpu=20", "GrpTRES=mem=200000", "MaxJobs=8", "GrpTRESRunMins=cpu=9000", "MaxWall=200", "GrpTRES=node=6")
MINIMUMS = ("MinTRESPerJob=cpu=4", "MinTRESPerJob=mem=16000")
SETTINGS = ("PreemptType=preempt/qos PreemptMode=REQUEUE", "PreemptType=preempt/partition_prio PreemptMode=CANCEL",
            "PreemptType=preempt/none")
ACTIVITY = ("starts", "preemptions", "cycles-compared", "reasons-compared", "decisions-after-reload")
ROUNDS_MAX = 4


def site_lines(draw, nodes):
    parameters = [f"bf_max_job_test={draw.choice((3, 10, 500))}", f"bf_window={draw.choice((120, 1440))}"]
    parameters += [word for word in ("assoc_limit_stop", "bf_max_job_user=2", "bf_min_age_reserve=600") if draw.random() < 0.1]
    yield "check activity shortcuts reload"
    yield f"nodes {nodes - 8} cpus=16 mem=64000 gpu=4"
    yield "nodes 8 cpus=32 mem=128000 gpu=4 feature=fast"
    yield f"partition main Nodes=ALL default GraceTime={draw.choice((0, 60))}"
    yield f"partition upper Nodes=n[{nodes - 11}-{nodes}] PriorityTier={draw.choice((1, 2))}"
    yield "config AccountingStorageEnforce=limits,qos AccountingStorageTRES=gres/gpu SelectTypeParameters=CR_Core_Memory SlurmdTimeout=0"
    yield f"config SchedulerParameters={','.join(parameters)} Licenses=solver:5 PreemptExemptTime=00:{draw.choice(('00', '10'))}:00"
    yield "config " + draw.choice(SETTINGS)
    for chance, line in ((0.6, "config PriorityType=priority/multifactor PriorityWeightQOS=10000 PriorityWeightFairshare=1000"),
                         (0.1, "config SchedulerType=sched/builtin"), (0.1, "config MusterSchedulerPolicy=responsive")):
        if draw.random() < chance:
            yield line
    if draw.random() < 0.4:
        yield "config TopologyPlugin=topology/block BlockSizes=4"
        yield from (f"switch b{first} Nodes=n[{first}-{first + 3}]" for first in range(1, nodes, 4))


def account_lines(draw, nodes):
    has_quotas = draw.random() < 0.6
    is_nested = has_quotas and draw.random() < 0.4
    yield from ("qos low priority=0", "qos normal priority=50")
    yield "qos high priority=100 preempt=low " + draw.choice(MINIMUMS) * (draw.random() < 0.3)
    yield "account division parent=root" + f" QuotaTRES=gres/gpu={3 * nodes}" * (is_nested and draw.random() < 0.5)
    yield "account department parent=division" + f" QuotaTRES=gres/gpu={2 * nodes}" * is_nested
    for team in range(USERS // 2):
        quota = f" QuotaTRES=gres/gpu={nodes - draw.choice((0, 2))}" * has_quotas
        yield f"account team{team} parent={'department' if team else 'root'} qos=low,normal,high defaultqos=normal{quota}"
    for user in range(USERS):
        yield f"user user{user + 1} account=team{user // 2} " + draw.choice(LIMITS) * (draw.random() < 0.3)
    yield "resv own create start=3600 duration=300 nodes=n[1-2] users=" + ",".join(f"user{user + 1}" for user in range(USERS))


def sweep_lines(draw):
    options = [f"user=user{draw.randint(1, USERS)}", "-q" + draw.choice(("low", "normal", "high")), draw.choice(SIZES)]
    options += [draw.choice(OPTIONS)] * (draw.random() < 0.35)
    cpus, memory, minutes = ([draw.choice(values)] if draw.random() < 0.4 else values
                             for values in ((1, 2, 4, 8), (2000, 9000, 16000, 30000, 70000), (15, 40, 100, 240, 600)))
    for _ in range(draw.choice((3, 10, 30, 60))):
        limit = draw.choice(minutes)
        size = f"-c{draw.choice(cpus)} --mem={draw.choice(memory)} -t{limit}"
        yield f"try submit {' '.join(options)} {size} runs={draw.randint(300, 60 * limit)}"


def change_line(draw, nodes, step):
    first = draw.randint(1, nodes - 8)
    return draw.choice((f"node n{draw.choice((3, nodes))} {draw.choice(('drain reason=repair', 'resume'))}",
                        f"user user{draw.randint(1, 2)} account=team0 {draw.choice(LIMITS)}",
                        f"account team0 QuotaTRES=gres/gpu={draw.randint(2, nodes)}",
                        f"part upper State={draw.choice(('DOWN', 'UP'))}",
                        f"resv r{step} create start={3000 * step + 9000} duration=60 nodes=n[{first}-{nodes}] users=root",
                        f"resv r{step - 1} delete", "update $pending -t20", "update $pending --mem=1000", "cancel $running op"))


def scenario(seed):
    draw = random.Random(seed)
    nodes = 4 * draw.randint(8, 12)
    lines = [*site_lines(draw, nodes), *account_lines(draw, nodes)]
    for step in range(12):
        lines += [*sweep_lines(draw), "elapse 0", "try " + change_line(draw, nodes, step), f"elapse {draw.choice((0, 100, 900))}"]
    return "\n".join(lines) + "\n"


def run(program, seed):
    with tempfile.NamedTemporaryFile("w", suffix=".scn") as file:
        file.write(scenario(seed))
        file.flush()
        return subprocess.run([program, file.name], capture_output=True, text=True, check=False)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the scenario runner")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default: %(default)s)")
    parser.add_argument("--seeds", type=int, default=int(os.environ.get("MUSTER_SIZE_LONG_QUEUES", "10")), help="how many")
    parser.add_argument("--jobs", type=int, default=1, help="how many run at a time (default: %(default)s)")
    parser.add_argument("--print", action="store_true", help="print the scenario of the seed, and run nothing")
    args = parser.parse_args()
    if args.print:
        print(scenario(args.seed), end="")
        return 0
    done, counts, failures = 0, collections.Counter(), 0
    # A few small sites can all lack one kind of activity. Then as many further seeds follow.
    while not all(counts[name] for name in ACTIVITY) and done < ROUNDS_MAX * args.seeds:
        seeds = range(args.seed + done, args.seed + done + args.seeds)
        with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
            for seed, result in zip(seeds, pool.map(functools.partial(run, args.program), seeds)):
                rows = (line.split() for line in result.stdout.splitlines())
                counts.update({row[1]: int(row[2]) for row in rows if row[0] == "count" and row[1] in ACTIVITY})
                if result.returncode:
                    failures += 1
                    print(f"FAILED: seed {seed}: {result.stderr.strip()[:500]}", flush=True)
        done += args.seeds
    print(f"{done} seeds from {args.seed}: " + ", ".join(f"{counts[name]} {name}" for name in ACTIVITY))
    return 1 if failures or not all(counts[name] for name in ACTIVITY) else 0


if __name__ == "__main__":
    sys.exit(main())
