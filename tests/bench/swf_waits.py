"""Waits in the output of `muster sim --out`, and traces with their arrivals compressed."""
import gzip
import statistics

SUBMIT, WAIT, RUN, GIVEN, ASKED, TIME_ASKED = 1, 2, 3, 4, 7, 8


def read(path):
    with (gzip.open if str(path).endswith(".gz") else open)(path, "rt") as lines:
        return [[int(float(word)) for word in line.split()] for line in lines if line.strip() and not line.lstrip().startswith(";")]


def size(job):
    return job[ASKED] if job[ASKED] > 0 else job[GIVEN]


def compress(source, target, procs, load):
    jobs = read(source)
    factor = sum(max(0, job[RUN]) * max(0, size(job)) for job in jobs) / procs / jobs[-1][SUBMIT] / load
    with open(target, "w") as out:
        for job in jobs:
            print(job[0], int(job[SUBMIT] * factor), *job[WAIT:], file=out)


def figures(path, procs):
    """Slowdown is bounded at 10 s. A wide job uses over a quarter of the machine."""
    jobs = read(path)
    assert all(job[WAIT] >= 0 for job in jobs), "a job did not start"
    return {"slowdown": statistics.fmean(max(1, (job[WAIT] + job[RUN]) / max(10, job[RUN])) for job in jobs),
            "mean_wait": statistics.fmean(job[WAIT] for job in jobs),
            "longest_wait": max(job[WAIT] for job in jobs),
            "wide_wait": statistics.fmean(job[WAIT] for job in jobs if 4 * size(job) > procs)}
