"""Account quotas against hard limits, one pool and private clusters, on generated months of six teams; and their cost in a cycle."""
import collections
import heapq
import os
import random
import statistics
import subprocess

import harness
from bench_scheduler import BUILD, whole_cycles

PROGRAM = "tests/sched/bench_teams"
HOUR, DAY, GPUS = 3600, 86400, 8
TEAM_NODES = (32, 32, 24, 16, 16, 8)
GRACE, MINIMUM_RUN, LONGEST = 120, 600, DAY
Job = collections.namedtuple("Job", "team submitted run_time time_limit nodes gpus")
# The weights of (nodes, GPUs on each). No job is wider than its team's quota.
MIXED = {(1, 1): 40, (1, 2): 15, (1, 4): 12, (1, 8): 18, (2, 8): 7, (4, 8): 5, (8, 8): 3}
WIDE = {(1, 1): 15, (1, 4): 10, (1, 8): 25, (2, 8): 20, (4, 8): 15, (8, 8): 10, (16, 8): 5}
# Name, sizes, the work as a part of what the cluster can do, and how many jobs are submitted together.
WORKLOADS = [("mixed, load 0.9", MIXED, 0.9, 1), ("wide, load 0.9", WIDE, 0.9, 1), ("sweeps, load 0.8", MIXED, 0.8, 16),
             ("mixed, load 1.1", MIXED, 1.1, 1)]


def team_jobs(rng, team, days, sizes, load, together):
    """Quiet times of three days on average alternate with bursts of one day, at ten times the rate."""
    def draw(submitted):
        (nodes, gpus), = rng.choices(list(sizes), sizes.values())
        run_time = int(600 * (LONGEST / 600) ** rng.random())
        time_limit = min(2 * LONGEST, int(run_time * rng.uniform(1.1, 3))) // 60 * 60 + 60
        return Job(team, submitted, run_time, time_limit, min(nodes, TEAM_NODES[team]), gpus)

    periods, now, is_burst = [], 0, rng.random() < 0.25
    while now < days * DAY:
        end = min(days * DAY, now + 1 + int(rng.expovariate(1 / (DAY if is_burst else 3 * DAY))))
        periods.append((now, end, 10 if is_burst else 1))
        now, is_burst = end, not is_burst
    work = 0
    while work < load * TEAM_NODES[team] * GPUS * days * DAY:
        (start, end, _), = rng.choices(periods, [(end - start) * rate for start, end, rate in periods])
        submitted = rng.randrange(start, end)
        for job in (draw(submitted) for _ in range(rng.randint(1, together))):
            work += job.nodes * job.gpus * job.run_time
            yield job


def simulate(jobs, nodes, days, limit=None):
    """The runs of each job, as [start, end]. The simulation goes on until the runs of those days have ended; a later end is None."""
    configuration = (f"ClusterName=teams\nSlurmctldHost=c\nSlurmdTimeout=0\nGresTypes=gpu\nSelectTypeParameters=CR_Core\n"
                     f"AccountingStorageEnforce=limits\nAccountingStorageTRES=gres/gpu\nPriorityType=priority/multifactor\n"
                     f"PriorityWeightFairshare=10000\nPriorityCalcPeriod=30\nPreemptExemptTime=00:{MINIMUM_RUN // 60}:00\n"
                     f"SchedulerParameters=bf_max_job_test=50\nNodeName=n[1-{nodes}] CPUs=96 RealMemory=768000 Gres=gpu:{GPUS}\n"
                     f"PartitionName=gpu Nodes=ALL Default=YES GraceTime={GRACE}\n")
    teams = [f"team{team}:{own}:" + (f"{limit}=gres/gpu={own * GPUS}" if limit else "") for team, own in enumerate(TEAM_NODES)]
    done = subprocess.run([os.path.join(BUILD, PROGRAM), configuration, str(days * DAY + LONGEST), *teams], text=True, capture_output=True,
                          input="".join(" ".join(map(str, job)) + "\n" for job in jobs), check=False)
    harness.check(done.returncode == 0, "%s failed: %s", PROGRAM, done.stderr)
    runs = [[] for _ in jobs]
    for what, job, second in map(str.split, done.stdout.splitlines()):
        if what == "start":
            runs[int(job)].append([int(second), None])
        else:
            runs[int(job)][-1][1] = int(second)
    return runs


def last_start(job, runs, days):
    """The start of the run that finishes the job. If there is none, the end of the simulation."""
    if runs and (runs[-1][1] is None or runs[-1][1] - runs[-1][0] >= job.run_time):
        return runs[-1][0]
    return days * DAY + LONGEST


def useful_gpu_hours(jobs, runs, days):
    seconds = (max(0, min(job.run_time, days * DAY - last_start(job, its, days))) for job, its in zip(jobs, runs))
    return sum(job.nodes * job.gpus * useful for job, useful in zip(jobs, seconds)) / HOUR


def within_quota(jobs, runs, days):
    """For each job of one team: whether, at its submission, it and the team's unfinished jobs together fitted the quota."""
    unfinished, held = [], 0
    for job, its in zip(jobs, runs):
        while unfinished and unfinished[0][0] <= job.submitted:
            held -= heapq.heappop(unfinished)[1]
        heapq.heappush(unfinished, (last_start(job, its, days) + job.run_time, job.nodes * job.gpus))
        held += job.nodes * job.gpus
        yield held <= TEAM_NODES[job.team] * GPUS


def mean_and_p95(waits):
    return statistics.fmean(waits), sorted(waits)[int(0.95 * (len(waits) - 1))]


def excess_waits(jobs, runs, days):
    """By how much the worst team's mean and 95th percentile exceed those of its private cluster: for the jobs that were within its quota
    in this run, and for all. A wait lasts until the start of the run that finishes."""
    excess = {"within": [], "all": []}
    for team, nodes in enumerate(TEAM_NODES):
        own, own_runs = zip(*((job, its) for job, its in zip(jobs, runs) if job.team == team))
        private_runs = simulate(own, nodes, days)
        pairs = [[last_start(job, its, days) - job.submitted for its in both] for job, *both in zip(own, own_runs, private_runs)]
        for kind, chosen in (("all", pairs), ("within", [pair for pair, fits in zip(pairs, within_quota(own, own_runs, days)) if fits])):
            shared, private = (mean_and_p95(waits) for waits in zip(*chosen))
            excess[kind].append((shared[0] - private[0], shared[1] - private[1]))
    return {kind: [max(column) for column in zip(*rows)] for kind, rows in excess.items()}


def compare(bench, seed, days, name, *workload):
    rng = random.Random(seed)
    jobs = sorted((job for team in range(len(TEAM_NODES)) for job in team_jobs(rng, team, days, *workload)), key=lambda job: job.submitted)
    runs = {limit: simulate(jobs, sum(TEAM_NODES), days, limit) for limit in (None, "GrpTRES", "QuotaTRES")}
    pool, hard, quotas = (useful_gpu_hours(jobs, each, days) for each in runs.values())
    reclaims = sum(len(each) - 1 for each in runs["QuotaTRES"] if each)
    harness.check(reclaims > 0, "nothing was reclaimed")
    name = f"{name}, seed {seed}"
    bench.row(f"{name}: useful GPU-hours", 100 * quotas / pool, "% of pool", target_at_least=95, hard_limits=100 * hard / pool,
              pool_use_percent=100 * pool / (sum(TEAM_NODES) * GPUS * days * 24), jobs=len(jobs), reclaims=reclaims)
    excess = excess_waits(jobs, runs["QuotaTRES"], days)
    bench.row(f"{name}: worst team's extra wait", round(excess["within"][0]), "s", p95=round(excess["within"][1]),
              target_at_most=GRACE + MINIMUM_RUN, all_jobs_mean=round(excess["all"][0]), all_jobs_p95=round(excess["all"][1]))


def bench_quota_months(bench):
    for workload in WORKLOADS[:bench.sized(1, 1, None)]:
        for seed in range(1, 1 + bench.sized(1, 1, 2)):
            compare(bench, seed, bench.sized(2, 2, 30), *workload)


def bench_quota_cycle(bench):
    """The best of several alternating runs, because other work on the machine only ever adds time."""
    nodes, pending, rounds = bench.sized((128, 1000, 1), (128, 1000, 1), (1024, 10000, 5))
    for event, description in (("end", "a job ends"), ("submit", "a submission")):
        samples = [[whole_cycles(event, nodes, pending, *traits)["ms_median"] for traits in ([], ["quotas"])] for _ in range(rounds)]
        without, with_quotas = map(min, zip(*samples))
        bench.row(f"{description} with quotas, {nodes} nodes, {pending} pending", with_quotas, "ms", without=without,
                  ratio=with_quotas / without, target_ratio_at_most=1.5)


def bench_quota_change(bench):
    """All running jobs belong to the account that changes."""
    figures = whole_cycles("quota", bench.sized(128, 1250, 10000), 1, "alike")
    for change, description in (("first", "the first quota"), ("amount", "another amount"), ("second", "a further quota"),
                                ("move", "moving an account"), ("remove", "removing a quota")):
        bench.row(f"{description}, {figures['running']:.0f} running jobs: longest entry", figures[change + "_ms"], "ms",
                  entries=figures[change + "_entries"], target_at_most=50)
