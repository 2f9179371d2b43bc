"""Quotas and the responsive policy on real traces of teams. MUSTER_TRACES names the directory that has them."""
import calendar
import csv
import dataclasses
import gzip
import os
import pathlib
import statistics
import time

import harness
import machine_speed
import pins
import swf_waits
import team_runs
from bench_scheduler import BUILD, HISTORY, run
from slurm_export import HEADER, record
from team_runs import DAY, GPUS, GRACE, HOUR, MINIMUM_RUN, Job, Site, simulate

PHILLY, KTH = "philly-jobs.csv.gz", "KTH-SP2-1996-2.swf.gz"
PHILLY_NODES = {"11cb48": 4, "6214e9": 9, "ee9e8c": 26, "103959": 4, "0e4a51": 9, "2869ce": 9, "6c71a0": 9, "7f04ca": 12, "ed69ec": 2,
                "e13805": 4, "b436b2": 6}
FAIR_SHARE = ("PriorityType=priority/multifactor", "PriorityWeightFairshare=10000")
WIDE_TEAM, WIDE_NODES = "wide", 16
WHATIF_TARGET_SEC = 30
WAIT_MAX = MINIMUM_RUN + GRACE + 180


def trace_path(name):
    path = pathlib.Path(os.environ.get("MUSTER_TRACES", ""), name)
    if not path.exists():
        raise harness.Skip(f"set MUSTER_TRACES to a directory with {name}")
    return path


def seconds(text):
    return calendar.timegm(time.strptime(text, "%Y-%m-%d %H:%M:%S"))


def philly_jobs(team_nodes, first_day, days):
    """With times from FIRST_DAY on. With TEAM_NODES, a job that is larger than its team's nodes is left out."""
    begin = seconds(first_day + " 00:00:00")
    with gzip.open(trace_path(PHILLY), "rt") as file:
        jobs = [Job(row["cluster"], seconds(row["timestamp"]) - begin, int(float(row["duration"])), int(row["num_gpus"]))
                for row in csv.DictReader(file)]
    jobs = [job for job in jobs if 0 <= job.submitted < days * DAY and job.run_time > 0]
    if team_nodes:
        jobs = [job for job in jobs if job.gpus <= GPUS * team_nodes.get(job.team, 0)]
    return sorted(jobs, key=lambda job: job.submitted)


def wide_site(first_day="2017-11-05"):
    """Each team has half its nodes. A further team submits a one-hour job for all its nodes every 12 hours, from the second day on."""
    team_nodes = {team: (nodes + 1) // 2 for team, nodes in PHILLY_NODES.items()} | {WIDE_TEAM: WIDE_NODES}
    jobs = philly_jobs(team_nodes, first_day, 7)
    jobs += [Job(WIDE_TEAM, submitted, HOUR, WIDE_NODES * GPUS) for submitted in range(DAY, 7 * DAY, 12 * HOUR)]
    return Site(team_nodes, (*FAIR_SHARE, "SchedulerParameters=bf_max_job_test=20")), sorted(jobs, key=lambda job: job.submitted)


def report_waits(bench, name, site, jobs, runs):
    """A job that is within its quota by count may be late behind its own team's scattered jobs, but not beside spare homes."""
    within = [(own[0].start - job.submitted, job) for job, own, fits in zip(jobs, runs, team_runs.within_quota(site, jobs, runs)) if fits]
    late = [team_runs.time_with_spare_homes(site, runs, job, job.submitted + wait) for wait, job in within if wait > WAIT_MAX]
    bench.row(f"{name}: late jobs beside spare homes", sum(time > WAIT_MAX for time in late), "jobs", target_at_most=0,
              within_count=len(within), late=len(late), longest_wait=max(wait for wait, _ in within))


def report_work(bench, name, site, jobs, days):
    """Returns the runs with quotas and without checkpoints."""
    pool = team_runs.useful_gpu_hours(simulate(bench, site, jobs), days * DAY)
    both = [simulate(bench, site, jobs, site.limits("QuotaTRES"), options) for options in ([], ["--checkpoint-interval", "1:00:00"])]
    for label, target, runs in zip(("no checkpoints", "hourly checkpoints"), ({}, {"target_at_least": 97}), both):
        useful, lost = team_runs.useful_gpu_hours(runs, days * DAY), team_runs.lost_gpu_hours(runs, days * DAY)
        reclaims = [len(own) - 1 for own in runs]
        harness.check(any(reclaims), "nothing was reclaimed")
        bench.row(f"{name}, {label}: useful GPU-hours", 100 * useful / pool, "% of pool", **target,
                  lost_percent=100 * lost / (useful + lost), reclaims=sum(reclaims), most_of_one_job=max(reclaims),
                  pool_use_percent=100 * pool / (site.nodes * GPUS * days * 24))
    return both[0]


def bench_trace_wide_site(bench):
    site, jobs = wide_site()
    report_waits(bench, "Philly, wide site", site, jobs, report_work(bench, "Philly, wide site", site, jobs, 7))
    site = dataclasses.replace(site, nodes_down=round(0.03 * site.nodes))
    report_waits(bench, f"The same, {site.nodes_down} nodes down", site, jobs, simulate(bench, site, jobs, site.limits("QuotaTRES")))


def bench_trace_no_limits(bench):
    """The wide site as one pool, without time limits and with a limit that no job reaches."""
    site, jobs = wide_site("2017-10-22")
    both = [simulate(bench, site, own) for own in (jobs, [job._replace(time_limit=90 * DAY) for job in jobs])]
    without, limited = (max(own[0].start - own[0].job.submitted for own in runs) / HOUR for runs in both)
    useful = [round(team_runs.useful_gpu_hours(runs, 7 * DAY)) for runs in both]
    bench.row("Philly, wide site without time limits: longest wait", without, "h", target_at_most=1.25 * limited, with_limits=limited,
              useful_gpu_hours=useful[0], useful_with_limits=useful[1])


def bench_trace_full_site(bench):
    site, days = Site(PHILLY_NODES, FAIR_SHARE), bench.sized(7, 7, 31)
    jobs = philly_jobs(PHILLY_NODES, "2017-10-01", days)
    report_waits(bench, "Philly, full site", site, jobs, report_work(bench, "Philly, full site", site, jobs, days))


def bench_trace_kth_teams(bench):
    """Six months of KTH side by side, each as a team that owns a machine of that size. A processor stands for a GPU."""
    site, days = Site({f"month{month}": 13 for month in range(1, 7)}, FAIR_SHARE), bench.sized(7, 7, 30)
    jobs = []
    for row in swf_waits.read(trace_path(KTH)):
        month, submitted = divmod(row[swf_waits.SUBMIT], 30 * DAY)
        if f"month{month}" in site.team_nodes and submitted < days * DAY and row[swf_waits.RUN] > 0 and swf_waits.size(row) > 0:
            jobs.append(Job(f"month{month}", submitted, row[swf_waits.RUN], swf_waits.size(row),
                            max(row[swf_waits.RUN], row[swf_waits.TIME_ASKED])))
    report_work(bench, "KTH as six teams", site, sorted(jobs, key=lambda job: job.submitted), days)


def bench_trace_tight_site(bench):
    """One pool of 64 nodes, for 14 days."""
    site = Site({"pool": 64}, ("PriorityType=priority/basic",))
    jobs = philly_jobs(None, "2017-11-01", 14)
    default, responsive = (statistics.fmean(own[0].start - own[0].job.submitted for own in simulate(bench, site, jobs, options=options))
                           for options in ([], ["--policy", "responsive"]))
    bench.row("Philly, tight site, responsive: mean wait", responsive, "s", target_at_most=900, default=round(default), jobs=len(jobs))


def export_line(number, job, begin):
    nodes = -(-job.gpus // GPUS)
    held = f"cpu={8 * job.gpus},gres/gpu={job.gpus},mem={job.gpus}G,node={nodes}"
    start = begin + job.submitted
    return record(number, User="user" + job.team, Account=job.team, Partition="gpu", Submit=start, Start=start, End=start + job.run_time,
                  Timelimit="UNLIMITED", NodeList=f"n[1-{nodes}]", ReqTRES=held, AllocTRES=held)


def bench_trace_whatif(bench):
    """Philly's October is imported as if every job had started at once, and is replayed with a GrpTRES for each team."""
    site, days, begin = Site(PHILLY_NODES), bench.sized(7, 7, 31), seconds("2017-10-01 00:00:00")
    jobs = philly_jobs(PHILLY_NODES, "2017-10-01", days)
    export, conf, trial = (pathlib.Path(bench.dir, name) for name in ("jobs.txt", "slurm.conf", "trial"))
    export.write_text(HEADER + "".join(export_line(number, job, begin) for number, job in enumerate(jobs, 1)))
    conf.write_text(site.configuration())
    c = bench.cluster(controllers=1, nodes=1)
    try:
        c.run("muster", "import", "slurm", "--into", trial, "--conf", conf, "--jobs", export, timeout=600).ok()
    finally:
        c.run("muster", "fork", "stop", trial)
    archive = next(trial.glob("**/view")).parent
    words = [os.path.join(BUILD, HISTORY), "whatif", archive, "--from", "2017-10-01", "--replays", "0", "--set", *site.limits("GrpTRES")]
    (cpu_seconds, report), slowness = machine_speed.around(run, *words)
    harness.check("the change alone: " in report, "the limits had no effect:\n%s", report)
    bench.row(f"whatif with hard limits, {days} days of Philly", cpu_seconds, "s", target_at_most=WHATIF_TARGET_SEC, slowness=slowness,
              jobs=len(jobs))
    judgement = pins.Judgement("trace_whatif")
    judgement.at_most("whatif", "seconds", cpu_seconds / slowness, WHATIF_TARGET_SEC)
    bench.conclude(judgement)
