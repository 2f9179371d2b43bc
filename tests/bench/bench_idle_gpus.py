"""IdleGpuTime on the Philly trace. The trace has no utilization, so the idle periods are generated. Times are seconds."""
import bisect
import dataclasses
import itertools
import random
import statistics

import bench_traces
import harness
from team_runs import DAY, GRACE, HOUR, Site, simulate

IDLE_TIME, WARNING, IDLE_SHARE = 1800, 300, 0.1


def with_idle_periods(jobs, until, seed):
    """Random jobs are idle for a random part of their run, half of them at its end. If all jobs started at once, that would be a
    tenth of the GPU-hours before UNTIL."""
    draw, jobs = random.Random(seed), list(jobs)
    left = IDLE_SHARE * sum(job.gpus * min(job.run_time, until - job.submitted) for job in jobs)
    for index in draw.sample(range(len(jobs)), len(jobs)):
        job = jobs[index]
        length = draw.randint(0, job.run_time)
        after = draw.choice([job.run_time - length, draw.randint(0, job.run_time - length)])
        cost = job.gpus * max(0, min(length, until - job.submitted - after))
        if 0 < cost <= left:
            jobs[index] = job._replace(idle_after=after, idle_for=length)
            left -= cost
    return jobs


def idle_periods(own):
    """Each of a job's runs, with the times between which it is idle unless it ends first."""
    done, is_skipped = 0, False
    for run in own:
        begin = run.start + run.job.idle_after - done
        end = run.start if is_skipped else max(run.start, begin + run.job.idle_for)
        yield run, min(max(begin, run.start), end), end
        done += run.saved - run.start
        is_skipped = is_skipped or run.was_idle


def queued_periods(own):
    """A job that was preempted for idle GPUs waits again from when its owner returns."""
    since = own[0].job.submitted
    for run, _, idle_end in idle_periods(own):
        yield since, run.start
        since = max(run.end, idle_end) if run.was_idle else run.end


def waiting_clock(runs):
    """A function that gives, for a time, how long any job has been waiting until then."""
    merged = [[0, 0]]
    for begin, end in sorted(period for own in runs for period in queued_periods(own)):
        if begin <= merged[-1][1]:
            merged[-1][1] = max(merged[-1][1], end)
        else:
            merged.append([begin, end])
    begins, sums = [begin for begin, _ in merged], list(itertools.accumulate(end - begin for begin, end in merged))

    def clock(time):
        last = bisect.bisect_right(begins, time) - 1
        return sums[last] - max(0, merged[last][1] - time)
    return clock


def measure(runs, until):
    """GPU-hours before UNTIL. Useful ones are neither idle nor lost."""
    clock, hours = waiting_clock(runs), dict.fromkeys(("held", "useful", "idle", "idle_while_waiting"), 0)
    for run, begin, end in (period for own in runs for period in idle_periods(own)):
        if run.was_idle:
            harness.check(begin + IDLE_TIME + WARNING <= run.end <= end + GRACE, "a job that was not idle was preempted: %s", run)
        stop, saved, weight = min(run.end, until), min(run.saved, until), run.job.gpus / HOUR
        hours["held"] += weight * max(0, stop - run.start)
        hours["useful"] += weight * (max(0, saved - run.start) - (min(end, saved) - min(begin, saved)))
        hours["idle"] += weight * (min(end, stop) - min(begin, stop))
        hours["idle_while_waiting"] += weight * (clock(min(end, stop)) - clock(min(begin, stop)))
    return hours | {"mean_wait_sec": statistics.fmean(sum(end - begin for begin, end in queued_periods(own)) for own in runs),
                    "preempted": sum(run.was_idle for own in runs for run in own)}


def compare(bench, name, site, jobs, days, settings=(), options=()):
    ruled = dataclasses.replace(site, settings=(*site.settings, f"PartitionName=DEFAULT IdleGpuTime={IDLE_TIME // 60}"))
    for seed in range(bench.sized(1, 1, 3)):
        idle_jobs = with_idle_periods(jobs, days * DAY, seed)
        off, on = (measure(simulate(bench, each, idle_jobs, settings, options), days * DAY) for each in (site, ruled))
        harness.check(on["preempted"] and not off["preempted"], "the rule had no effect, or acted while it was off")
        bench.row(f"{name}, generated idle periods, seed {seed}: fewer idle GPU-hours while jobs wait",
                  100 * (1 - on["idle_while_waiting"] / off["idle_while_waiting"]), "%", target_at_least=50,
                  **{key: f"{off[key]:.0f} -> {on[key]:.0f}" for key in off})


def bench_trace_idle_gpus(bench):
    hourly = ("--checkpoint-interval", "1:00:00")
    site, jobs = bench_traces.wide_site()
    compare(bench, "Philly, wide site, quotas, hourly checkpoints", site, jobs, 7, site.limits("QuotaTRES"), hourly)
    site, jobs = Site({"pool": 64}, ("PriorityType=priority/basic",)), bench_traces.philly_jobs(None, "2017-11-01", 14)
    compare(bench, "Philly, tight site, hourly checkpoints", site, jobs, 14, options=hourly)
    compare(bench, "Philly, tight site, no checkpoints", site, jobs, 14)
