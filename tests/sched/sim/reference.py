#!/usr/bin/env python3
"""An independent reference for `muster sim`: FCFS, EASY and conservative backfill on a machine of processors, written from
the definitions and without a look at the core. It counts processors and knows nothing of nodes.

    reference.py SIM generated             workloads out of seeds, as many as MUSTER_SIZE_SIM_WORKLOADS says
    reference.py SIM traces [DIR]          the public traces (default: $MUSTER_TRACES); 77 where they are not
    reference.py SIM archive               generated sites, simulated out of their own archives
    reference.py SIM table [DIR [JOBS]]    every figure of every trace and policy, ours beside the reference's; of the first JOBS

SIM is the program muster-history. Exit 1 with a sentence for what differs."""
import bisect
import gzip
import heapq
import json
import os
import subprocess
import sys
import tempfile

FIRST_SEED = int(os.environ.get("SEED", "1"))
HERE = os.path.dirname(os.path.abspath(__file__))


class Job:
    __slots__ = ("id", "submit", "run", "procs", "asked", "start", "plan", "late")

    def __init__(self, fields):
        self.id, self.submit, self.run, self.procs, self.asked = fields[0], fields[1], fields[3], fields[7], fields[8]
        self.start = self.plan = None
        self.late = 0


def lines(path):
    with (gzip.open if path.endswith(".gz") else open)(path, "rt", encoding="latin-1") as f:
        for line in f:
            if line.strip() and not line.startswith(";"):
                yield [int(float(word)) for word in line.split()]


def load(path, procs):
    """Jobs after the clean-up that the traces' README states."""
    jobs = []
    for f in lines(path):
        f[4] = f[7] if f[4] <= 0 else f[4]
        f[7] = f[4] if f[7] <= 0 else f[7]
        f[8] = f[3] if f[8] == -1 else f[8]
        if f[7] > 0 and max(f[4], f[7]) <= procs and f[3] > 0 and f[8] > 0 and f[1] >= 0:
            f[3] = min(f[3], f[8])
            jobs.append(Job(f))
    return sorted(jobs, key=lambda j: (j.submit, j.id))


class Machine:
    """Time, the queue and what runs; a policy starts jobs after each event."""

    def __init__(self, jobs, procs, policy):
        self.free, self.now, self.queue, self.running = procs, 0, [], []
        self.events = [(j.submit, j.id, 1, j) for j in jobs]
        heapq.heapify(self.events)
        while self.events:
            self.now, _, arrives, job = heapq.heappop(self.events)
            if arrives:
                self.queue.append(job)
                policy.arrived(self, job)
            else:
                self.free += job.procs
                self.running.remove((job.start + job.asked, job.id, job))
                policy.left(self, job)
            policy.look(self)

    def go(self, job):
        job.start = self.now
        self.free -= job.procs
        bisect.insort(self.running, (self.now + job.asked, job.id, job))
        heapq.heappush(self.events, (self.now + job.run, job.id, 0, job))


class Fcfs:
    def arrived(self, m, job):
        pass

    left = arrived

    def look(self, m):
        while m.queue and m.queue[0].procs <= m.free:
            m.go(m.queue.pop(0))


class Easy(Fcfs):
    """The first that waits gets the earliest moment; others may start when they do not delay it."""

    def look(self, m):
        super().look(m)
        if not m.queue or not m.free:
            return
        need, will = m.queue[0].procs, m.free
        for shadow, _, job in m.running:
            will += job.procs
            if will >= need:
                break
        spare = m.free + sum(job.procs for end, _, job in m.running if end <= shadow) - need
        rest = []
        for job in m.queue[1:]:
            over = m.now + job.asked > shadow
            if job.procs > m.free or (over and job.procs > spare):
                rest.append(job)
                continue
            spare -= job.procs if over else 0
            m.go(job)
        m.queue[1:] = rest


class Conservative:
    """Every job is promised its earliest moment at arrival. What becomes of the promises when a job ends early:
    keep    each in turn moves forward if it can ("compression")
    settle  the same, until nothing moves any more
    anew    all are dropped and made again in order: some then move back"""

    def __init__(self, procs, what):
        self.time, self.free, self.what, self.moved_back = [0], [procs], what, 0

    def split(self, t):
        i = bisect.bisect_right(self.time, t) - 1
        if self.time[i] == t:
            return i
        self.time.insert(i + 1, t)
        self.free.insert(i + 1, self.free[i])
        return i + 1

    def take(self, since, until, procs):
        for i in range(self.split(since), self.split(until)):
            self.free[i] -= procs

    def put(self, now, job):
        i = bisect.bisect_right(self.time, now) - 1
        at = max(now, self.time[i])
        while True:
            k = i
            while k < len(self.time) and self.time[k] < at + job.asked and self.free[k] >= job.procs:
                k += 1
            if k == len(self.time) or self.time[k] >= at + job.asked:
                break
            while self.free[k] < job.procs:
                k += 1
            i, at = k, self.time[k]
        job.plan = at
        self.take(at, at + job.asked, job.procs)

    def drop(self, job):
        self.take(job.plan, job.plan + job.asked, -job.procs)

    def arrived(self, m, job):
        self.put(m.now, job)

    def left(self, m, job):
        if m.now >= job.start + job.asked:
            return
        self.take(m.now, job.start + job.asked, -job.procs)
        before = [(j, j.plan) for j in m.queue if j.plan > m.now]
        moved = True
        if self.what == "anew":
            for j, _ in before:
                self.drop(j)
            for j, _ in before:
                self.put(m.now, j)
            self.moved_back += sum(j.plan > plan for j, plan in before)
        while moved and self.what != "anew":
            moved = False
            for j, _ in before:
                plan = j.plan
                self.drop(j)
                self.put(m.now, j)
                moved = self.what == "settle" and (moved or j.plan < plan)

    def look(self, m):
        for job in [j for j in m.queue if j.plan <= m.now]:
            m.queue.remove(job)
            m.go(job)
        i = bisect.bisect_right(self.time, m.now) - 1
        del self.time[:i], self.free[:i]


def policy_of(name, procs):
    return {"fcfs": Fcfs, "easy": Easy}[name]() if name in ("fcfs", "easy") else Conservative(procs, name)


def simulate(path, procs, name):
    jobs, policy = load(path, procs), policy_of(name, procs)
    Machine(jobs, procs, policy)
    return {j.id: (j.submit, j.start - j.submit, j.run) for j in jobs}, policy


def wait(result):
    return sum(wait for _, wait, _ in result.values()) / len(result)


def slowdown(result):
    return sum(max(1, (wait + run) / max(10, run)) for _, wait, run in result.values()) / len(result)


def flow(result):
    return sum(wait + run for _, wait, run in result.values()) / len(result)


def ours(sim, out, policy, *words):
    report = out + ".json"
    subprocess.run([sim, "sim", *words, "--policy", policy, "--out", out, "--report", report], check=True, stdout=subprocess.DEVNULL)
    with open(report, encoding="utf-8") as f:
        return {f[0]: (f[1], f[2], f[3]) for f in lines(out)}, json.load(f)


def equal(a, b):
    return sum(a[i][1] == b[i][1] for i in a if i in b) / max(len(a), len(b))


def check(condition, sentence, *values):
    if not condition:
        sys.exit(sentence % values)


def generated(sim, folder):
    """FCFS and EASY are defined to the second: every start must be the same. How conservative backfill mends its plans is
    not; there the promise is checked by the core's own tests, and here that the figures are near."""
    for seed in range(FIRST_SEED, FIRST_SEED + int(os.environ.get("MUSTER_SIZE_SIM_WORKLOADS", "20"))):
        procs = [5, 16, 64, 100, 333][seed % 5]
        words = ("--generate", "250", "--seed", str(seed), "--procs", str(procs), "--load", str([80, 95, 120][seed % 3]))
        for policy in ("fcfs", "easy", "conservative"):
            out = os.path.join(folder, policy + ".swf")
            seen, _ = ours(sim, out, policy, *words)
            want, _ = simulate(out, procs, "settle" if policy == "conservative" else policy)
            same = equal(seen, want)
            check(same == 1 or (policy == "conservative" and abs(flow(seen) / flow(want) - 1) < 0.1),
                  "seed %d, %s on %d processors: %.2f %% of the starts are the reference's", seed, policy, procs, 100 * same)


SITE = """ClusterName=site
SlurmctldHost=sim
SelectTypeParameters=CR_CPU
SlurmdTimeout=0
PriorityType=priority/multifactor
PriorityWeightFairshare=10000
PriorityWeightAge=1000
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
NodeName=n[1-8] CPUs=32
PartitionName=all Nodes=ALL Default=YES MaxTime=UNLIMITED PriorityTier=1
PartitionName=urgent Nodes=n[1-2] MaxTime=1-0 PriorityTier=10 PreemptMode=OFF
"""


def archive(sim, folder):
    """A site's archive is a workload without the site's mishaps; the archive that comes of it is one again, and that must go
    as it did, job for job: arrays, dependencies, reservations and all."""
    conf = os.path.join(folder, "site.conf")
    with open(conf, "w", encoding="utf-8") as f:
        f.write(SITE)
    for seed in range(FIRST_SEED, FIRST_SEED + 1 + int(os.environ.get("MUSTER_SIZE_SIM_WORKLOADS", "20")) // 10):
        last, seen = None, []
        for turn, words in enumerate((("--generate", "500", "--year", "--seed", str(seed), "--load", "110", "--conf", conf), None, None)):
            into = os.path.join(folder, "%d.%d" % (seed, turn))
            out = into + ".swf"
            done = subprocess.run([sim, "sim", *(words or ("--archive", last)), "--into", into, "--out", out], check=True, text=True, capture_output=True)
            # Without the mishaps, the schedule differs, and a reservation can be refused. Its jobs are then in no archive.
            seen.append(sorted((f[1], f[2], f[3], f[7]) for f in lines(out) if int(f[2]) >= 0))
            check(not turn or "0 never started" in done.stdout, "seed %d: %s", seed, done.stdout.splitlines()[0])
            last = into
        check("0 dropped, 0 refused, 0 never started" in done.stdout, "seed %d: %s", seed, done.stdout.splitlines()[0])
        check(len(seen[1]) > 400 and seen[1] == seen[2], "seed %d: %d jobs out of an archive, %d out of its own", seed, len(seen[1]), len(seen[2]))
        log = subprocess.run([sim, "log", "dump", last], check=True, text=True, capture_output=True).stdout
        for word in ("array=", "dependency="):
            check(word in log, "seed %d: no job of the archive has %s", seed, word)


TRACES = (("KTH-SP2-1996-2.swf.gz", 100), ("NASA-iPSC-1993-3.1-cln.swf.gz", 128), ("lublin_256.swf.gz", 256))


def where(words):
    folder = words[0] if words else os.environ.get("MUSTER_TRACES", "")
    if not os.path.isdir(folder):
        print("the traces are not here: %s" % (folder or "set MUSTER_TRACES"))
        sys.exit(77)
    return folder


def head(source, name, folder, jobs):
    """A trace of the first JOBS jobs of NAME; the whole one where it has no more."""
    path, count = os.path.join(folder, name[:-len(".gz")]), 0
    with open(path, "w", encoding="utf-8") as f:
        for fields in lines(os.path.join(source, name)):
            if count == jobs:
                break
            count += 1
            f.write(" ".join(map(str, fields)) + "\n")
    return path


def every_trace(sim, folder, source, jobs):
    """Where jobs run as long as they asked, no promise is ever mended, and conservative backfill is as well defined as the others."""
    for name, procs in TRACES:
        path = head(source, name, folder, jobs)
        for policy in ("fcfs", "easy", "conservative"):
            seen, _ = ours(sim, os.path.join(folder, "out.swf"), policy, "--swf", path, "--procs", str(procs))
            want, _ = simulate(path, procs, "settle" if policy == "conservative" else policy)
            least = 0.95 if policy == "conservative" and any(j.run != j.asked for j in load(path, procs)) else 1
            check(equal(seen, want) >= least, "%s, %s: %.3f %% of the starts are the reference's", name, policy, 100 * equal(seen, want))


def traces(sim, folder, words):
    source = where(words)
    every_trace(sim, folder, source, int(os.environ.get("MUSTER_SIZE_TRACE_JOBS", "1000")))
    kth = os.path.join(source, TRACES[0][0])
    published = {f[0]: (f[1], f[2], f[3]) for f in lines(os.path.join(source, "KTH-SP2-easy-result.swf.gz"))}
    seen, report = ours(sim, os.path.join(folder, "easy.swf"), "easy", "--swf", kth, "--procs", "100")
    check(len(seen) == 28481, "KTH-SP2: %d jobs, not 28481", len(seen))
    check(equal(seen, published) >= 0.99, "KTH-SP2 EASY: only %.3f %% of the starts are the published ones", 100 * equal(seen, published))
    check(abs(slowdown(seen) / 92.58 - 1) < 0.005, "KTH-SP2 EASY: mean bounded slowdown is %.3f, not 92.58", slowdown(seen))
    check(abs(flow(seen) / 15696.8 - 1) < 0.002, "KTH-SP2 EASY: mean flow is %.1f s, not 15696.8", flow(seen))
    check(abs(report["all"]["mean_bounded_slowdown"] - slowdown(seen)) < 1e-4, "the report's slowdown is not that of the jobs")
    check(equal(seen, simulate(kth, 100, "easy")[0]) == 1, "KTH-SP2 EASY: the reference starts jobs at other times")
    seen, _ = ours(sim, os.path.join(folder, "fcfs.swf"), "fcfs", "--swf", kth, "--procs", "100")
    check(abs(slowdown(seen) / 6815 - 1) < 0.005, "KTH-SP2 FCFS: mean bounded slowdown is %.1f, not 6815", slowdown(seen))


def table(sim, folder, words):
    source, jobs = where(words), int(words[1]) if len(words) > 1 else sys.maxsize
    print("%-26s %-13s %11s %10s   %-8s %11s %10s %9s" % ("trace", "policy", "wait s", "slowdown", "beside", "wait s", "slowdown", "equal"))
    for name, procs in TRACES:
        path = head(source, name, folder, jobs)
        for policy in ("fcfs", "easy", "conservative"):
            seen, _ = ours(sim, os.path.join(folder, "out.swf"), policy, "--swf", path, "--procs", str(procs))
            for kind in (("keep", "settle", "anew") if policy == "conservative" else (policy,)):
                want, made = simulate(path, procs, kind)
                print("%-26s %-13s %11.1f %10.3f   %-8s %11.1f %10.3f %8.3f%%%s" % (
                    name, policy, wait(seen), slowdown(seen), kind, wait(want), slowdown(want), 100 * equal(seen, want),
                    "  %d plans moved back" % made.moved_back if kind == "anew" else ""), flush=True)


def main():
    sim, what, words = sys.argv[1], sys.argv[2], sys.argv[3:]
    with tempfile.TemporaryDirectory() as folder:
        if what == "generated":
            generated(sim, folder)
        elif what == "archive":
            archive(sim, folder)
        elif what == "traces":
            traces(sim, folder, words)
        elif what == "table":
            table(sim, folder, words)
        else:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
