"""Account quotas against hard limits, one pool and private clusters, on generated months of six teams; and their cost in a cycle."""
import random
import statistics

import harness
import team_runs
from bench_scheduler import whole_cycles
from team_runs import DAY, GPUS, GRACE, MINIMUM_RUN, Job, Site, simulate

SITE = Site({f"team{number}": nodes for number, nodes in enumerate((32, 32, 24, 16, 16, 8))},
            ("PriorityType=priority/multifactor", "PriorityWeightFairshare=10000", "PriorityCalcPeriod=30",
             "SchedulerParameters=bf_max_job_test=50"))
SHARES = [f"account:{team}:Fairshare={nodes}" for team, nodes in SITE.team_nodes.items()]
LONGEST = DAY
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
        return Job(team, submitted, run_time, min(nodes, SITE.team_nodes[team]) * gpus, time_limit)

    periods, now, is_burst = [], 0, rng.random() < 0.25
    while now < days * DAY:
        end = min(days * DAY, now + 1 + int(rng.expovariate(1 / (DAY if is_burst else 3 * DAY))))
        periods.append((now, end, 10 if is_burst else 1))
        now, is_burst = end, not is_burst
    work = 0
    while work < load * SITE.quota(team) * days * DAY:
        (start, end, _), = rng.choices(periods, [(end - start) * rate for start, end, rate in periods])
        submitted = rng.randrange(start, end)
        for job in (draw(submitted) for _ in range(rng.randint(1, together))):
            work += job.gpus * job.run_time
            yield job


def mean_and_p95(waits):
    return statistics.fmean(waits), sorted(waits)[int(0.95 * (len(waits) - 1))]


def excess_waits(bench, jobs, runs):
    """By how much the worst team's mean and 95th percentile exceed those of its private cluster: for the jobs that were within its quota
    in this run, and for all. A wait lasts until the start of the run that finishes."""
    excess = {"within": [], "all": []}
    rows = list(zip(jobs, runs, team_runs.within_quota(SITE, jobs, runs)))
    for team, nodes in SITE.team_nodes.items():
        own, own_runs, fits = zip(*(row for row in rows if row[0].team == team))
        private_runs = simulate(bench, Site({team: nodes}, SITE.settings), own)
        pairs = [[its[-1].start - job.submitted for its in both] for job, *both in zip(own, own_runs, private_runs)]
        for kind, chosen in (("all", pairs), ("within", [pair for pair, is_within in zip(pairs, fits) if is_within])):
            shared, private = (mean_and_p95(waits) for waits in zip(*chosen))
            excess[kind].append((shared[0] - private[0], shared[1] - private[1]))
    return {kind: [max(column) for column in zip(*rows)] for kind, rows in excess.items()}


def compare(bench, seed, days, name, *workload):
    rng = random.Random(seed)
    jobs = sorted((job for team in SITE.team_nodes for job in team_jobs(rng, team, days, *workload)), key=lambda job: job.submitted)
    runs = [simulate(bench, SITE, jobs, SHARES + limits) for limits in ([], SITE.limits("GrpTRES"), SITE.limits("QuotaTRES"))]
    pool, hard, quotas = (team_runs.useful_gpu_hours(each, days * DAY) for each in runs)
    reclaims = sum(len(each) - 1 for each in runs[-1])
    harness.check(reclaims > 0, "nothing was reclaimed")
    name = f"{name}, seed {seed}"
    bench.row(f"{name}: useful GPU-hours", 100 * quotas / pool, "% of pool", target_at_least=97, hard_limits=100 * hard / pool,
              pool_use_percent=100 * pool / (SITE.nodes * GPUS * days * 24), jobs=len(jobs), reclaims=reclaims)
    excess = excess_waits(bench, jobs, runs[-1])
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
