"""The two promises of muster-quotas(7), judged against a private cluster for each team.

A private cluster has the nodes that the team's quota fills, and no quotas. It is a second runner, in which each run of the team is a job
for as long as it runs on the shared cluster. The first waiting job of a team must start in time if it would start there, beside all those
runs. A team that never has more than its quota, or more than fits its private cluster, must lose no run."""
import collections
import contextlib
import dataclasses

import layout
import sites
from cluster import Run, RunnerFailed, runner_of, tick
from excuses import Excuse
from guarantee import Scheduler, has_claim
from layout import CPUS, GPUS, HOUR, MINUTE, Account, Job, Partition, Site, Span

STEPS_MAX = 200
# Options that mean the same on both clusters. Those that name nodes do not.
OPTIONS = ["--contiguous", "--spread-job", "--use-min-nodes", "--exclusive-user", "--exclusive", "--time-min=5", "--no-kill", "-Lsolver:1",
           "--requeue=expedite", "--retries=2", "--wait-all-nodes", "--mail-type=ALL", "--deadline=900000", "--prefer=gpu", "-Cgpu", "-s",
           "--switches=1", "--enforce-binding", "--mincpus=2", "--threads-per-core=1", "--mem=0", "--mem=20000", "--mem-per-gpu=4000",
           "--borrow=yes", "--overcommit", "--distribution=cyclic"]


# ---- sites ----

def shape_of(draw, job):
    total, gres = job.width * job.gpus, f"--gres=gpu:{job.gpus}"
    return draw.pick(f"--gpus={total} --cpus-per-gpu={draw.pick(1, 4)}", f"-n{total} --gpus-per-task=1 -c2",
                     f"-N{job.width}-{job.width + 1} {gres}", f"-N{job.width} {gres} --ntasks-per-node={job.gpus} -c4")


def draw_job(draw, site, submitted, user, **fixed):
    nodes = (site.account_of[user].quota or GPUS) // GPUS
    minutes = draw.between(20, 600)
    gpus = draw.pick(1, 1, 1, 2, 3, GPUS, GPUS)
    job = Job("", submitted, user, site.partitions[0], 1, draw.pick(1, 1, nodes) if gpus == GPUS else 1, gpus, draw.pick(1, gpus, 4 * gpus),
              minutes * MINUTE * (not draw.has("no time limits", 0.7)), draw.pick(minutes, draw.between(5, minutes)) * MINUTE,
              borrows=not draw.has("no borrowing", 0.15))
    job = dataclasses.replace(job, **fixed)
    if draw.has("requests", 0.3):
        job = dataclasses.replace(job, shape=shape_of(draw, job))
    if draw.has("hardware", 0.1) and site.account_of[user].quota:
        job = dataclasses.replace(job, gpus=0, width=1, cpus=CPUS, shape=f"-c{CPUS}")
    options = [option for option in OPTIONS if draw.has("job options", 0.04)]
    # No node enforces a limit here, so a job must end by the shortest one that it accepts.
    run_time = min(job.run_time, 5 * MINUTE) if "--time-min=5" in options else job.run_time
    return dataclasses.replace(job, options=" ".join(options), run_time=run_time)


def draw_jobs(draw, site):
    """Sweeps that turn over, single jobs, and requests for a whole quota."""
    now = MINUTE
    for _ in range(draw.rng.randint(4, 9)):
        user = draw.pick(*site.account_of)
        quota, kind = site.account_of[user].quota, draw.pick("sweep", "single", "single", "whole")
        if kind == "whole" and quota:
            yield draw_job(draw, site, now, user, width=quota // GPUS, gpus=GPUS)
        elif kind == "sweep":
            gpus = draw.pick(1, 1, 2)
            yield from (draw_job(draw, site, now, user, width=1, gpus=gpus, cpus=gpus, borrows=True)
                        for _ in range(draw.rng.randint(2, (site.nodes * GPUS + 4) // gpus)))
        else:
            for _ in range(draw.rng.randint(1, 4)):
                yield draw_job(draw, site, now, user)
                now += draw.between(1, 30) * MINUTE
        now += draw.between(1, 120) * MINUTE


def draw_site(seed, without):
    """The quotas are whole nodes. A reservation or a drain takes no more nodes than are left over, and a maintenance takes all."""
    draw = sites.Draw(seed, ["quotas"], without)
    owned = [draw.pick(1, 2, 2, 3) for _ in range(draw.pick(2, 2, 3))]
    left_over = draw.pick(0, 0, 1)
    everything = range(1, sum(owned) + left_over + 1)
    accounts = [Account(f"team{number}", users=(f"user{number}",), quota=GPUS * nodes) for number, nodes in enumerate(owned, 1)]
    start, node = draw.between(60, 600) * MINUTE + 30, draw.pick(*everything)
    one_node = (Span(range(node, node + 1), start, start + 2 * HOUR),) * left_over
    site = Site(len(everything), (Partition("main", everything),), (*accounts, Account("guests", users=("user9",))),
                multifactor=draw.has("priorities"), has_foreign=False, hardware=(f"cpus={CPUS} mem=64000",),
                grace=2 * MINUTE * draw.has("grace"), minimum_run=10 * MINUTE * draw.has("grace"), window=draw.pick(1, 24) * HOUR,
                settings=("SelectTypeParameters=CR_Core_Memory", "DefMemPerCPU=2000", "Licenses=solver:1000"))
    if draw.has("reservations"):
        site = dataclasses.replace(site, reservations=one_node or (Span(everything, start, start + HOUR),))
    elif draw.has("drains"):
        site = dataclasses.replace(site, drains=one_node)
    jobs = [dataclasses.replace(job, name=f"j{number}") for number, job in enumerate(draw_jobs(draw, site), 1)]
    return dataclasses.replace(site, jobs=tuple(jobs))


def submit_line(site, job):
    return f"try submit user={job.user} --job-name={job.name} {layout.job_options(site, job)}"


# ---- the reference ----

class PrivateCluster:
    def __init__(self, shared, account, process):
        nodes = range(1, account.quota // GPUS + 1)
        maintenance = [dataclasses.replace(held, nodes=nodes) for held in shared.reservations if len(held.nodes) == shared.nodes]
        self.site = dataclasses.replace(shared, nodes=len(nodes), partitions=(Partition("main", nodes),), drains=(), minimum_run=0,
                                        accounts=(dataclasses.replace(account, quota=None),), reservations=tuple(maintenance))
        self.account, self.runner, self.copied = account, Scheduler(self.site, process), {}
        self.runner.send(["check activity", *layout.setup_lines(self.site)])

    def ids_of(self, job):
        jobs = self.runner.jobs
        return [number for number in (*jobs.running, *jobs.pending) if self.runner.names[number] == job]

    def remove(self, jobs):
        self.runner.settle([f"try cancel {number} op" for job in jobs for number in self.ids_of(job)])

    def follow(self, now, runs):
        """Ends and submits jobs, so that it has the team's RUNS."""
        if now == self.runner.now and set(runs) == set(self.copied):
            return
        lines, self.runner.now = tick(now - self.runner.now), now
        self.runner.send(lines)
        self.remove(run.job for run in self.copied if run not in runs)
        self.runner.settle([submit_line(self.site, run.job) for run in runs if run not in self.copied])
        self.copied = dict.fromkeys(runs)

    def fits(self, run):
        """Whether RUN is running here too, on no fewer nodes."""
        return any(each.job == run.job and len(each.nodes) >= len(run.nodes) for each in self.runner.jobs.running.values())

    def would_start(self, job):
        if not all(map(self.fits, self.copied)):
            return False
        self.runner.settle([submit_line(self.site, job)])
        starts = any(run.job == job for run in self.runner.jobs.running.values())
        self.remove([job])
        return starts


# ---- the checks ----

def nodes_of(runs):
    return {node for run in runs for node in run.nodes}


def gpus_by_node(runs):
    """How many GPUs RUNS hold on each of their nodes, the fullest first."""
    held = collections.Counter()
    for run in runs:
        held.update(dict.fromkeys(run.nodes, run.job.gpus))
    return sorted(held.values(), reverse=True)


class Judge:
    def __init__(self, site, real, private):
        self.site, self.real, self.private = site, real, private
        self.bound = site.minimum_run + site.grace
        self.violations, self.counts = [], collections.Counter(dict.fromkeys(("questions", "reclaimed runs", "waits for a reclaim"), 0))
        self.entitled_since = {}  # by job ID
        self.excused = {}  # by job ID: an excuse that has applied during its present wait
        self.has_exceeded = set()  # the users whose teams have had more than their quotas
        self.misfits = set()  # the runs that did not fit their private clusters, or were displaced, when they started

    def fault(self, kind, text):
        self.violations.append((list(self.real.lines), kind, f"at {self.real.now}, {text}"))

    def runs_of(self, user):
        return [run for run in self.real.jobs.running.values() if run.job.user == user]

    def is_maintenance_near(self, job):
        """A job that fits before a maintenance now may no longer do so when its victims have left."""
        ends = [self.real.now + length for length in (job.time_limit, 5 * MINUTE * ("--time-min=5" in job.options)) if length]
        return any(end <= held.start < end + self.bound + MINUTE for end in ends for held in self.site.reservations)

    def lost_since(self, earlier, victims):
        """Without a minimum run time, VICTIMS can have runs that began in the same step."""
        real = self.real
        brief = [Run(real.names[each], each, range(real.names[each].width), real.now) for each in sorted(victims - set(earlier.running))]
        return brief + [run for run in earlier.running.values()
                        if real.jobs.running.get(run.id) != run and run.start + run.job.run_time > real.now]

    def check_losses(self, lost):
        for run in lost:
            self.counts["reclaimed runs"] += 1
            if run.job.user in self.private and run.job.user not in self.has_exceeded:
                self.fault("a team within its quota loses a run", f"job {run.id}")

    def is_displaced(self, run):
        """Whether a job of another team, which nobody may reclaim and which did not fit its own nodes, is on a node of RUN's team."""
        team_nodes = nodes_of(self.runs_of(run.job.user))
        others = [each for each in self.staying() if each.job.user != run.job.user]
        return any(each in self.misfits and team_nodes.intersection(each.nodes) for each in others)

    def overflows(self, run, nodes):
        """Whether RUN is on a further node, because its team's other jobs leave no room for it on the NODES that fill the quota."""
        others = [each for each in self.staying() if each.job.user == run.job.user and each != run]
        held = gpus_by_node(others)
        is_outside = not nodes_of(others).issuperset(run.nodes)
        return len(held) >= nodes and is_outside and sum(gpus + run.job.gpus <= GPUS for gpus in held) < len(run.nodes)

    def staying(self):
        return [run for run in self.real.jobs.running.values() if run.id not in self.real.borrowing]

    def follow_runs(self, lost=()):
        for user, private in self.private.items():
            runs = list({run.id: run for run in (*lost, *self.runs_of(user)) if run.job.user == user}.values())
            new = [run for run in runs if run not in private.copied]
            private.follow(self.real.now, runs)
            misfits = [run for run in new if not private.fits(run)]
            self.misfits.update(misfits, (run for run in new if self.is_displaced(run) or self.overflows(run, private.site.nodes)))
            is_plain = all(run.job.gpus and not run.job.shape and not run.job.options and run.job.cpus <= 4 * run.job.gpus for run in runs)
            gpus = sum(len(run.nodes) * run.job.gpus for run in runs if not run.job.shape and not run.job.options)
            if gpus > private.account.quota or (misfits and not is_plain):
                self.has_exceeded.add(user)

    def excuse(self, pending):
        """The guarantee does not cover nodes that hold a job which nobody may reclaim, and which did not fit its team's nodes.
        Nor does it cover a team's own such jobs, where they are spread more thinly over its nodes, which borrowers can cause."""
        staying = self.staying()
        if "--contiguous" in pending.job.options and pending.job.width > 1:
            return Excuse.NO_CONTIGUOUS_NODES
        if any(run.job.user not in self.private for run in staying):
            return Excuse.GUEST_STAYS
        if any(run in self.misfits for run in staying):
            return Excuse.BEYOND_OWN_NODES
        private = self.private[pending.job.user]
        here = gpus_by_node(run for run in staying if run.job.user == pending.job.user)
        there = gpus_by_node(private.runner.jobs.running.values())
        is_less_packed = len(here) == len(there) and sum(here) == sum(there) and here < there
        return Excuse.OWN_JOBS_SPREAD if len(here) <= private.site.nodes and (len(there) < len(here) or is_less_packed) else None

    def check_waits(self):
        earlier, self.entitled_since = self.entitled_since, {}
        for user, private in self.private.items():
            waiting = [each for each in self.real.jobs.pending.values() if each.job.user == user and each.job.gpus]
            first = min(waiting, key=lambda each: (-each.priority, int(each.id)), default=None)
            if not first or first.eligible is None or first.eligible > self.real.now or self.is_maintenance_near(first.job):
                continue
            if any(has_claim(each) for each in waiting if each != first):  # Its team's next runs are not known yet.
                continue
            self.counts["questions"] += 1
            if not private.would_start(first.job):
                continue
            since = self.entitled_since[first.id] = earlier.get(first.id, self.real.now)
            self.counts["waits for a reclaim"] += first.id not in earlier
            excuse = self.excused[first.id] = self.excuse(first) or (self.excused[first.id] if first.id in earlier else None)
            if self.real.now - since < self.bound:
                continue
            if excuse:
                self.counts[excuse] += 1
                del self.entitled_since[first.id]
            else:
                self.fault("an owner waits", f"job {first.id} would have started on its team's own nodes at {since}")


def play(site, real, one):
    script = collections.defaultdict(list)
    for time, line in (*layout.drain_lines(site), *((job.submitted, submit_line(site, job)) for job in site.jobs)):
        script[time].append(line)
    for _ in range(STEPS_MAX):
        times = {*script, *real.notices, *(since + one.bound for since in one.entitled_since.values()),
                 *(time for held in site.reservations for time in (held.start, held.end)),
                 *(each.eligible or 0 for each in real.jobs.pending.values()),
                 *(run.start + run.job.run_time for run in real.jobs.running.values())}
        now = min((time for time in times if time > real.now), default=None)
        if now is None:
            return
        earlier, lines, real.now = real.jobs, tick(now - real.now), now
        ends = [f"try end {run.id}" for run in earlier.running.values() if run.start + run.job.run_time == now]
        lost = one.lost_since(earlier, real.settle([*lines, *ends, *script.pop(now, [])]))
        if lost:  # Without a grace time, a team can start to borrow and lose a run in one step.
            one.follow_runs(lost)
        one.follow_runs()
        one.check_losses(lost)
        one.check_waits()


def judge(program, site):
    """Returns the violations as (scenario, kind, description), and counts."""
    with contextlib.ExitStack() as runners:
        real = Scheduler(site, runners.enter_context(runner_of(program)))
        one = Judge(site, real, {})
        try:
            real.send([*["check activity"] * (not program.invariants), *layout.setup_lines(site)])
            for account in (account for account in site.accounts if account.quota):
                one.private[account.users[0]] = PrivateCluster(site, account, runners.enter_context(runner_of(program)))
            play(site, real, one)
        except RunnerFailed as failure:
            one.fault("runner", str(failure).strip() or "it crashed, or used up its CPU time")
    return one.violations, one.counts
