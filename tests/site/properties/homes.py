"""The three sentences of muster-quotas(7), judged by what the commands show and against a private cluster for each team.

A private cluster has the nodes that the team's quota fills, and no quotas. Like homes, they are not adjacent. It is a second runner.
To ask whether a job fits on its homes without the borrowers, the checker fills those nodes as the team's safe runs fill the homes, and
submits the job there."""
import collections
import contextlib
import dataclasses
import math

import layout
import sites
from cluster import RunnerFailed, runner_of, tick
from layout import CPUS, GPUS, HOUR, MINUTE, Account, Job, Partition, Site, Span
from scheduler import Amounts, Scheduler, has_claim

STEPS_MAX = 200
NODE = Amounts(CPUS, 64000, GPUS)
HALF_NODE = Amounts(*(amount // 2 for amount in NODE))
GUESTS = Account("guests", users=("user9",))
FILLER = Job("filler", 0, "", None, 1, 1, 0, 1, MINUTE, MINUTE)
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
    nodes = max((site.account_of[user].quota or 0) // GPUS, 1)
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
            yield draw_job(draw, site, now, user, width=max(quota // GPUS, 1), gpus=min(quota, GPUS))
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
    """The quotas are whole or half nodes. A reservation or a drain takes no more nodes than are left over, and a maintenance takes all."""
    draw = sites.Draw(seed, ["quotas"], without)
    quotas = [GPUS * draw.pick(1, 2, 2, 3) for _ in range(draw.pick(2, 2, 3))] + [GPUS // 2] * draw.pick(0, 0, 2, 4)
    left_over = draw.pick(0, 0, 1)
    everything = range(1, sum(quotas) // GPUS + left_over + 1)
    accounts = [Account(f"team{number}", users=(f"user{number}",), quota=quota) for number, quota in enumerate(quotas, 1)]
    if draw.has("departments"):
        teams = [dataclasses.replace(each, parent="department") for each in accounts[:2]]
        accounts[:2] = [Account("department", quota=sum(quotas[:2])), *teams]
    start, node = draw.between(60, 600) * MINUTE + 30, draw.pick(*everything)
    one_node = (Span(range(node, node + 1), start, start + 2 * HOUR),) * left_over
    site = Site(len(everything), (Partition("main", everything),), (*accounts, GUESTS),
                multifactor=draw.has("priorities"), has_foreign=False, hardware=(f"cpus={CPUS} mem={NODE.memory}",),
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
        self.account, self.nodes = account, max(account.quota // GPUS, 1)
        nodes = range(1, 2 * self.nodes, 2)
        maintenance = [dataclasses.replace(held, nodes=nodes) for held in shared.reservations if len(held.nodes) == shared.nodes]
        self.site = dataclasses.replace(shared, nodes=nodes[-1], partitions=(Partition("main", nodes),), drains=(), minimum_run=0,
                                        accounts=(dataclasses.replace(account, quota=None, parent="root"), GUESTS),
                                        reservations=tuple(maintenance), jobs=(*shared.jobs, FILLER))
        self.runner = Scheduler(self.site, process)
        self.runner.send(["check activity", *layout.setup_lines(self.site)])

    def would_start(self, now, job, taken):
        """TAKEN has a list of Amounts for each of its first nodes. HALF_NODE stands for the part of another account."""
        fillers = [f"submit user={GUESTS.users[0] if each is HALF_NODE else job.user} --job-name=filler -t1 -wn{node} " +
                   f"-c{each.cpus} --mem={each.memory}" + f" --gres=gpu:{each.gpus}" * bool(each.gpus)
                   for node, held in zip(self.site.partitions[0].nodes, taken) for each in held]
        lines, self.runner.now = tick(now - self.runner.now), now
        self.runner.settle([*lines, *fillers])
        is_filled = not self.runner.jobs.pending
        self.runner.settle([submit_line(self.site, job)])
        starts = any(run.job == job for run in self.runner.jobs.running.values())
        self.runner.settle([f"try cancel {number} op" for number in (*self.runner.jobs.pending, *self.runner.jobs.running)])
        return is_filled and starts


# ---- the checks ----

def nodes_of(runs):
    return {node for run in runs for node in run.nodes}


class Judge:
    def __init__(self, site, real, private):
        self.site, self.real, self.private = site, real, private
        self.bound = site.minimum_run + site.grace
        self.violations = []
        self.counts = collections.Counter(dict.fromkeys(("questions", "reclaimed runs", "waits for a reclaim", "promotions"), 0))
        self.entitled_since = {}  # by job ID

    def fault(self, kind, text):
        self.violations.append((list(self.real.lines), kind, f"at {self.real.now}, {text}"))

    def runs_of(self, user, is_borrowing):
        return [run for run in self.real.jobs.running.values() if run.job.user == user and (run.id in self.real.borrowing) == is_borrowing]

    def homes_of(self, user):
        return nodes_of(self.runs_of(user, False))

    def held_on(self, user, node):
        return [self.real.held.get((run.id, node), NODE) for run in self.runs_of(user, False) if node in run.nodes]

    def is_half(self, user):
        return user in self.private and self.private[user].account.quota < GPUS

    def out_of_service(self, job):
        """The nodes that are drained, or that a reservation of one node keeps from JOB."""
        now, end = self.real.now, self.real.now + self.bound + (job.time_limit or math.inf)
        reserved = [held for held in self.site.reservations if len(held.nodes) == 1 and held.start <= end and now <= held.end]
        return {node for span in (*reserved, *(each for each in self.site.drains if each.start <= now < each.end)) for node in span.nodes}

    # An account has as many home nodes as its quota fills.

    def check_homes(self):
        owners = collections.Counter()
        for user, account in self.site.account_of.items():
            homes = self.homes_of(user)
            owners.update(dict.fromkeys(homes, 1 if self.is_half(user) else 2))
            most = self.private[user].nodes if user in self.private else self.site.nodes - self.promised()
            if len(homes) > most:
                self.fault("an account has too many homes", f"{account.name} is safe on {sorted(homes)}")
            if self.real.homes.get(account.name, homes) != homes:
                self.fault("sshare shows other homes", f"{account.name} is safe on {sorted(homes)}")
            for node in homes if self.is_half(user) else ():
                if any(sum(used) > most for *used, most in zip(*self.held_on(user, node), HALF_NODE)):
                    self.fault("an account exceeds its part of a node", f"{account.name} on n{node}")
        for node in (node for node, halves in owners.items() if halves > 2):
            self.fault("a node is the home of too many accounts", f"n{node}")

    def promised(self):
        return sum(private.account.quota for private in self.private.values()) // GPUS

    # A job that is wholly on its account's homes is safe, and all others borrow.

    def check_borrowers(self):
        """Spare homes go to the borrowers, unless an earlier job of the team waits for them."""
        pending = self.real.jobs.pending.values()
        taken = {node for user in self.site.account_of for node in self.homes_of(user)}
        claimed = {node for each in pending if has_claim(each) for node in each.plan.nodes}
        is_settled = not any((each.eligible or 0) > self.real.now for each in pending)
        for user, private in self.private.items():
            for run in (run for run in self.runs_of(user, True) if run.id not in self.real.reclaimed and not self.is_half(user)):
                further = set(run.nodes) - self.homes_of(user)
                has_spare = len(further) + len(self.homes_of(user)) <= private.nodes and not any(each.job.user == user for each in pending)
                if not further:
                    self.fault("a job on its homes borrows", f"job {run.id}")
                elif has_spare and is_settled and not further & (taken | claimed | self.out_of_service(run.job) | self.departments(user)):
                    self.fault("a spare home is not given to a borrower", f"job {run.id}")

    def departments(self, user):
        """The homes of a department that USER is not in."""
        return self.real.homes.get("department", set()) if self.site.account_of[user].parent == "root" else set()

    def check_losses(self, earlier, was_borrowing):
        real = self.real
        for run in earlier.running.values():
            is_safe = run.id not in was_borrowing
            if real.jobs.running.get(run.id) != run and run.start + run.job.run_time > real.now:
                self.counts["reclaimed runs"] += 1
                if is_safe:
                    self.fault("a safe job loses its run", f"job {run.id}")
            elif real.jobs.running.get(run.id) == run and is_safe == (run.id in real.borrowing):
                self.counts["promotions"] += 1
                if is_safe:
                    self.fault("a safe job becomes a borrower", f"job {run.id}")

    # A job that fits on its homes without the borrowers starts there.

    def is_maintenance_near(self, job):
        """A job that fits before a maintenance now may no longer do so when its victims have left."""
        ends = [self.real.now + length for length in (job.time_limit, 5 * MINUTE * ("--time-min=5" in job.options)) if length]
        return any(end <= held.start < end + self.bound + MINUTE for end in ends for held in self.site.reservations)

    def private_nodes(self, job):
        """What is taken of each node of the private cluster. The team cannot use the nodes that are out of service."""
        user, away = job.user, self.out_of_service(job)
        homes = self.homes_of(user)
        taken = [[NODE] if node in away else [*self.held_on(user, node), *[HALF_NODE] * self.is_half(user)] for node in sorted(homes)]
        guests = nodes_of(run for run in self.real.jobs.running.values() if run.job.user not in self.private and not run.job.borrows)
        is_short = len(away | guests) > self.site.nodes - self.promised() or (away and self.is_half(user))
        spare = [NODE] if is_short else [HALF_NODE] * self.is_half(user)
        return taken + [spare] * (self.private[user].nodes - len(homes))

    def check_waits(self):
        earlier, self.entitled_since = self.entitled_since, {}
        for user, private in self.private.items():
            waiting = [each for each in self.real.jobs.pending.values() if each.job.user == user]
            first = min(waiting, key=lambda each: (-each.priority, int(each.id)), default=None)
            if not first or first.eligible is None or first.eligible > self.real.now or self.is_maintenance_near(first.job):
                continue
            if any(has_claim(each) for each in waiting if each != first):  # Its team's next runs are not known yet.
                continue
            if len(self.homes_of(user)) > private.nodes:  # check_homes has reported that.
                continue
            self.counts["questions"] += 1
            if not private.would_start(self.real.now, first.job, self.private_nodes(first.job)):
                continue
            since = self.entitled_since[first.id] = earlier.get(first.id, self.real.now)
            self.counts["waits for a reclaim"] += first.id not in earlier
            if self.real.now - since >= self.bound:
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
        was_borrowing = real.borrowing
        real.settle([*lines, *ends, *script.pop(now, [])])
        one.check_losses(earlier, was_borrowing)
        one.check_homes()
        one.check_borrowers()
        one.check_waits()


def judge(program, site):
    """Returns the violations as (scenario, kind, description), and counts."""
    with contextlib.ExitStack() as runners:
        real = Scheduler(site, runners.enter_context(runner_of(program)))
        one = Judge(site, real, {})
        try:
            real.send([*["check activity"] * (not program.invariants), *layout.setup_lines(site)])
            for account in (account for account in site.accounts if account.quota and account.users):
                one.private[account.users[0]] = PrivateCluster(site, account, runners.enter_context(runner_of(program)))
            play(site, real, one)
        except RunnerFailed as failure:
            one.fault("runner", str(failure).strip() or "it crashed, or used up its CPU time")
    return one.violations, one.counts
