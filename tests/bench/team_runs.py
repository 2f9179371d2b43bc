"""Simulates the GPU jobs of several teams with `muster sim --csv`, and measures the runs. Times are seconds."""
import collections
import csv
import dataclasses
import heapq
import itertools
import os
import re

import harness
from bench_scheduler import BUILD, HISTORY, run

HOUR, DAY, GPUS = 3600, 86400, 8
GRACE, MINIMUM_RUN = 120, 600
Job = collections.namedtuple("Job", "team submitted run_time gpus time_limit idle_after idle_for", defaults=["", 0, 0])
# NUMBER tells equal jobs apart. The work is of use until SAVED.
Run = collections.namedtuple("Run", "job number start end saved is_preempted nodes was_idle", defaults=[False])


@dataclasses.dataclass(frozen=True)
class Site:
    """Each team owns so many nodes of 8 GPUs."""
    team_nodes: dict
    settings: tuple = ()
    nodes_down: int = 0

    @property
    def nodes(self):
        return sum(self.team_nodes.values())

    def quota(self, team):
        return self.team_nodes[team] * GPUS

    def configuration(self):
        shape, up = f"CPUs={8 * GPUS} RealMemory=512000 Gres=gpu:{GPUS}", self.nodes - self.nodes_down
        lines = ["ClusterName=teams", "SlurmctldHost=c", "GresTypes=gpu", "SelectTypeParameters=CR_Core", "MaxJobCount=1000000",
                 "AccountingStorageEnforce=limits", "AccountingStorageTRES=gres/gpu", f"PreemptExemptTime=00:{MINIMUM_RUN // 60}:00",
                 *self.settings, f"NodeName=n[1-{up}] {shape}"]
        if self.nodes_down:
            lines.append(f"NodeName=n[{up + 1}-{self.nodes}] {shape} State=DRAIN Reason=repair")
        return "\n".join([*lines, f"PartitionName=gpu Nodes=ALL Default=YES GraceTime={GRACE}", ""])

    def limits(self, name):
        """The words of --set that give each team its GPUs as a QuotaTRES or a GrpTRES."""
        return [f"account:{team}:{name}=gres/gpu={self.quota(team)}" for team in self.team_nodes]


def node_numbers(text):
    return [number for low, high in re.findall(r"(\d+)-?(\d*)", text) for number in range(int(low), int(high or low) + 1)]


def simulate(bench, site, jobs, settings=(), options=()):
    """The runs of each of the JOBS, which are in the order of their submission. SETTINGS are words of --set."""
    trace, conf, out = (os.path.join(bench.dir, name) for name in ("trace.csv", "teams.conf", "runs.csv"))
    with open(trace, "w") as file:
        csv.writer(file).writerows([("team", "submit", "duration", "gpus", "time_limit", "idle_after", "idle_for"), *jobs])
    with open(conf, "w") as file:
        file.write(site.configuration())
    run(os.path.join(BUILD, HISTORY), "sim", "--csv", trace, "--conf", conf, "--out", out, *options,
        *(["--set", *settings] if settings else []))
    runs = [[] for _ in jobs]
    with open(out) as file:
        for row in csv.DictReader(file):
            harness.check(row["start"], "a job did not start: %s", row)
            index, start, end = int(row["line"]) - 2, int(row["start"]), int(row["end"])
            is_preempted, was_idle = row["state"] in ("PREEMPTED", "IDLE"), row["state"] == "IDLE"
            saved = start + int(row["checkpoint"]) if is_preempted else end
            runs[index].append(Run(jobs[index], index, start, end, saved, is_preempted, tuple(node_numbers(row["nodes"])), was_idle))
    return runs


def all_runs(runs):
    return [each for own in runs for each in own]


def useful_gpu_hours(runs, until):
    return sum(each.job.gpus * max(0, min(each.saved, until) - each.start) for each in all_runs(runs)) / HOUR


def lost_gpu_hours(runs, until):
    return sum(each.job.gpus * max(0, min(each.end, until) - each.saved) for each in all_runs(runs)) / HOUR


def within_quota(site, jobs, runs):
    """For each job: whether, at its submission, it and its team's unfinished jobs together fitted the quota."""
    unfinished, held = [], collections.Counter()
    for job, own in zip(jobs, runs):
        while unfinished and unfinished[0][0] <= job.submitted:
            _, ended = heapq.heappop(unfinished)
            held[ended.team] -= ended.gpus
        heapq.heappush(unfinished, (own[-1].end, job))
        held[job.team] += job.gpus
        yield held[job.team] <= site.quota(job.team)


def running_at(runs, time):
    return [each for each in runs if each.start <= time < each.end]


def time_with_spare_homes(site, runs, job, until):
    """For how long, between its submission and UNTIL, JOB fitted on its homes even if all runs of its team were safe."""
    own = [each for each in all_runs(runs) if each.job.team == job.team and each.start < until and each.end > job.submitted]
    times = sorted({job.submitted, until, *(time for each in own for time in (each.start, each.end) if job.submitted < time < until)})
    spare = site.team_nodes[job.team] - -(-job.gpus // GPUS)
    return sum(end - begin for begin, end in itertools.pairwise(times)
               if len({node for each in running_at(own, begin) for node in each.nodes}) <= spare)
