"""The guarantee of muster-quotas(7): a job within its quota that would start if nobody had borrowed starts within the minimum run time
and the grace time.

Whether it would start is not modelled. A second runner replays the scenario, ends the borrowed jobs, holds the other pending ones, and
lets the scheduler answer. So the question covers every limit and option that the scheduler knows."""
import collections
import dataclasses
import itertools

import layout
from cluster import Run, RunnerFailed, node_numbers, parse_plan, read_rows, runner_of, tick
from excuses import Excuse
from layout import ANY_GPU, CPU, QOS
from quota_rights import Placed, Rights
from timeline import level

FEATURES = ("hardware", "shards", "other limits")  # beside those that the brute force knows
STEPS_MAX, EPILOG = 150, 7
Pending = collections.namedtuple("Pending", "job id priority eligible plan")
# The first two go by ID. ENDING has the IDs of the jobs that are completing.
Jobs = collections.namedtuple("Jobs", "running pending ending")


# ---- sites ----

def shared_limit(draw, site):
    gpus = max(site.nodes * site.gpus * 3 // 4, site.gpus)
    typed = [f"GrpTRES={ANY_GPU}:{kind}={site.gpus}" for kind in site.gpu_types]
    return draw.pick(f"GrpTRES=gres/gpu={gpus}", f"GrpTRES=cpu={3 * gpus}", f"GrpTRES=node={site.nodes - 1}", f"GrpJobs={site.nodes}",
                     f"GrpTRESRunMins=gres/gpu={gpus * 300}", *typed)


def vary_job(draw, site, job):
    """Only plain requests and shards are left, because their amounts under a quota are known."""
    chances = {"-Lsolver:2": 0.1, "--mem=0": 0.15 * bool(site.hardware), "interactive": 0.5 * (not job.borrows)}
    options = [option for option, chance in chances.items() if draw.chance(chance)]
    continues = draw.pick("afterok", "afterany", "singleton", "requeue", "array", "service") if draw.chance(0.3) and job.borrows else ""
    return dataclasses.replace(job, options=" ".join(options), continues=continues, tasks=1, gpus=0 if job.shape else job.gpus)


def vary(draw, site):
    """Adds limits that the teams share, and runs that continue. Whole cores would make a job's CPUs depend on its nodes."""
    def in_gpus(account):
        amounts = {name: getattr(account, name) // 4 for name in ("quota", "borrow", "lend") if getattr(account, name)}
        return dataclasses.replace(account, tres=ANY_GPU, **amounts) if account.tres == CPU else account

    owners = [*(f"qos {name}" for name in QOS), "account root"]
    limits = [f"{owner} {shared_limit(draw, site)}" for owner in owners if draw.chance(0.2)]
    return dataclasses.replace(site, accounts=tuple(map(in_gpus, site.accounts)), records=(*site.records, *limits),
                               settings=(*site.settings, "Licenses=solver:4"), jobs=tuple(vary_job(draw, site, job) for job in site.jobs))


def submit_lines(site, job):
    line = f"try submit user={job.user} --job-name={job.name} {layout.job_options(site, job)}"
    if job.continues == "array":
        return [line + " -a0-1%1"]
    if job.continues == "service":
        return [f"try part {partition.name} AllowServices=YES" for partition in site.partitions] + [line + " --replicas=2"]
    if job.continues in ("", "requeue"):
        return [line]
    return [f"{line} as={job.name}", f"{line} -d{job.continues}" + f":${job.name}" * (job.continues != "singleton")]


# ---- a runner ----

class Scheduler:
    def __init__(self, site, process):
        self.process, self.named = process, {job.name: job for job in site.jobs}
        self.lines, self.now, self.jobs, self.names, self.notices = [], 0, Jobs({}, {}, set()), {}, set()
        self.borrowing = set()  # the IDs of the jobs that squeue shows as such

    def send(self, lines):
        self.lines += lines
        self.process.stdin.write("\n".join([*lines, "show live", "show quotas", ""]))
        self.process.stdin.flush()
        old, self.jobs = self.jobs, Jobs({}, {}, set())
        for number, name, _, state, priority, eligible, nodes, *plans in read_rows(self.process):
            job = self.names[number] = self.named[name]
            if state == "R":
                self.jobs.running[number] = old.running.get(number) or Run(job, number, node_numbers(nodes), self.now)
            elif state == "CG":
                self.jobs.ending.add(number)
            else:
                since = None if eligible == "none" else int(eligible)
                self.jobs.pending[number] = Pending(job, number, int(priority), since, parse_plan(plans[0]) if plans else None)
        rows = [words for kind, *words in read_rows(self.process) if kind != "quota"]
        self.notices = {int(time) for words in rows if words[-1] != "-" for time in words[-2:]}
        self.borrowing = {number for number, borrowing, *_ in rows if borrowing == "yes"}

    def settle(self, lines, slow=()):
        """Decides until no victim is left on its nodes. The jobs with the IDs SLOW go on completing. Returns the IDs of the victims."""
        ended = set()
        self.send([*lines, "decide"])
        while victims := sorted(self.jobs.ending.difference(slow)):
            ended.update(victims)
            self.send([*(f"end {number} signal=15" for number in victims), "decide"])
        return ended


def has_claim(pending):
    return bool(pending.plan and pending.plan.is_claim)


# ---- the checks ----

class Judge:
    def __init__(self, program, site, scheduler):
        self.program, self.site, self.rights, self.real = program, site, Rights(site), scheduler
        self.bound = site.minimum_run + site.grace
        self.violations, self.counts = [], collections.Counter(dict.fromkeys(("claims", "questions", "runs that continued"), 0))
        self.asked, self.deadlines = set(), {}
        self.gaps = {}  # by the name of a job whose next run is not eligible yet: the runs beside which the last one ended

    def fault(self, kind, text):
        self.violations.append((list(self.real.lines), kind, f"at {self.real.now}, {text}"))

    def is_eligible(self, pending, jobs):
        is_throttled = any(self.real.names[number] == pending.job for number in (*jobs.running, *jobs.ending))
        return pending.eligible is not None and pending.eligible <= self.real.now and not is_throttled

    def is_within_quota(self, placed, runs):
        is_owned = len(self.rights.owned_nodes(placed.job, placed.nodes)) == len(placed.nodes)
        return is_owned and any(self.rights.share_with_room(placed, runs) == share for share in self.rights.chain(placed)[:1])

    def without_own_lower(self, job, runs):
        def is_lower(run):
            return level(self.site, run.job) < level(self.site, job) and run.start + self.site.minimum_run <= self.real.now

        own = self.rights.chains[job.user][:1]
        return [run for run in runs if not (self.site.preemption and is_lower(run) and self.rights.chain(run)[:1] == own)]

    def borrowed(self, runs, taker):
        """The newest jobs, as far as their accounts are above their quotas. The shards of accounts with a quota stay."""
        candidates = [run for run in reversed(runs) if run.job.borrows and taker not in self.rights.chains[run.job.user] and
                      (run.job.gpus or not self.rights.chains[run.job.user])]
        chosen = []
        for run in candidates:
            if not self.rights.overdrawn([*chosen, run], runs, taker):
                chosen.append(run)
        for run in candidates:
            if run not in chosen and self.rights.may_lose([*chosen, run], runs, taker):
                chosen.append(run)
        return chosen

    def run_in_copy(self, lines, jobs, pending, gone, patience):
        """The run that PENDING gets within PATIENCE after LINES, which lead to JOBS, without the runs GONE and alone in the queue."""
        self.counts["questions"] += 1
        with runner_of(self.program) as process:
            copy = Scheduler(self.site, process)
            copy.send([*lines, *(f"try hold {number} op" for number in jobs.pending if number != pending.id)])
            copy.settle([f"end {run.id} exit=1" for run in gone], jobs.ending)
            if patience and any(has_claim(each) for each in copy.jobs.pending.values()):
                copy.settle(tick(patience))
        started = next((run for run in copy.jobs.running.values() if run.job == pending.job), None)
        left = {(run.id, run.nodes) for run in copy.jobs.running.values()}
        staying = [run for run in jobs.running.values() if run not in gone]
        taken = [run for run in staying if (run.id, run.nodes) not in left and
                 self.rights.chain(run) not in ([], self.rights.chains[pending.job.user])]
        if started and taken and (self.is_overbooked() or all(self.still_borrows(run, staying) for run in taken)):
            self.counts[Excuse.COPY_RECLAIMS] += 1
            return None
        return started

    def is_overbooked(self):
        """Whether the quotas exceed the cluster. It is then not promised that an account within its quota is moved aside."""
        tops = {chain[-1] for chain in self.rights.chains.values() if chain}
        return sum(share.quota for share in tops) > self.site.nodes * self.site.gpus

    def still_borrows(self, run, runs):
        """Whether the account of RUN is above its quota with RUNS. A copy with such an account does not answer the question."""
        share = self.rights.chain(run)[0]
        return run.job.borrows and self.rights.use(share, runs) > share.quota

    def first_of_accounts(self, jobs):
        """A job may have to leave the room in its quota to an earlier one."""
        def place(each):
            return -level(self.site, each.job) * (self.site.preemption == "qos"), -each.priority, int(each.id)

        def is_replica(each):
            """The service itself has the lowest ID."""
            lower_ids = [number for number, job in self.real.names.items() if job == each.job and int(number) < int(each.id)]
            return each.job.continues == "service" and bool(lower_ids)

        first = {}
        for each in sorted(jobs.pending.values(), key=place):
            if (self.is_eligible(each, jobs) or is_replica(each)) and self.rights.chains[each.job.user]:
                first.setdefault(self.rights.chains[each.job.user][0], each)
        asked = {share: each for share, each in first.items() if self.is_eligible(each, jobs)}
        waiting = {self.rights.chains[each.job.user][0] for each in jobs.pending.values()
                   if self.is_eligible(each, jobs) and self.rights.chains[each.job.user]}
        self.counts[Excuse.BEHIND_REPLICA] += len(waiting - set(asked))
        return asked

    def is_contested(self, jobs):
        """Whether resources are on their way to some job."""
        return bool(jobs.ending or self.real.notices) or any(
            has_claim(each) or (each.eligible or 0) > self.real.now for each in jobs.pending.values())

    def may_share_limited_nodes(self, run, others):
        """For a reclaim, a limit on nodes must have room for all nodes of the job."""
        return any("=node=" in line for line in self.site.records) and any(set(run.nodes) & set(other.nodes) for other in others)

    def check_waiting(self):
        jobs = self.real.jobs
        runs = list(jobs.running.values())
        for share, pending in self.first_of_accounts(jobs).items():
            job, staying = pending.job, self.without_own_lower(pending.job, runs)
            somewhere = tuple(self.rights.owned_nodes(job, range(1, self.site.nodes + 1))[:1]) * job.width
            question = pending.id, frozenset(runs), len(staying)
            if question in self.asked or not self.is_within_quota(Placed(job, somewhere), staying):
                continue
            if self.is_contested(jobs):
                self.counts[Excuse.CONTESTED] += not has_claim(pending)
                continue
            self.asked.add(question)
            gone = self.borrowed(runs, share)
            run = gone and self.run_in_copy(self.real.lines, jobs, pending, gone, self.site.grace)
            if not run or not self.is_within_quota(run, staying):
                continue
            if self.may_share_limited_nodes(run, set(runs) - set(gone)):
                self.counts[Excuse.SHARED_NODE_LIMIT] += 1
            else:
                self.fault("an owner waits for borrowers", f"job {pending.id} would start without {', '.join(each.id for each in gone)}")

    def check_claims(self, has_changed):
        """A claim leads to a start in time. When jobs come or go, victims may be spared and others chosen."""
        now, earlier = self.real.now, self.deadlines
        claims = [each for each in self.real.jobs.pending.values() if has_claim(each)]
        self.counts["claims"] += sum(each.id not in earlier for each in claims)
        self.deadlines = {each.id: now + self.bound if has_changed else earlier.get(each.id, now + self.bound) for each in claims}
        for each in claims:
            if max(each.plan.start, now) > self.deadlines[each.id]:
                self.fault("a reclaim takes too long", f"job {each.id} should start by {self.deadlines[each.id]}")

    def check_gaps(self, lines, before):
        """The next run starts as it becomes eligible, unless more than new borrowers are in its way. LINES lead to the jobs BEFORE."""
        after, runs = self.real.jobs, list(before.running.values())
        for pending in before.pending.values():
            if pending.job.name not in self.gaps or not self.is_eligible(pending, before):
                continue
            old = self.gaps.pop(pending.job.name)
            new = [run for run in runs if run not in old]
            self.counts["runs that continued"] += 1
            if not new or any(run.job == pending.job for run in after.running.values()):
                continue
            others = [run for run in old if run in runs]
            if any(self.is_within_quota(run, others) for run in after.running.values() if run not in old) or len(others) < len(old):
                continue
            run = pending in self.first_of_accounts(before).values() and self.run_in_copy(lines, before, pending, new, 0)
            if run and self.is_within_quota(run, runs) and self.bound:
                self.fault("a run loses its place", f"job {pending.id} would start without {', '.join(each.id for each in new)}")
        if any(has_claim(each) for each in after.pending.values()) or len(self.gaps) > 1:
            self.gaps.clear()


# ---- the users and nodes ----

def end_lines(run, requeues):
    """With their delays: the nodes finish one by one."""
    if requeues:
        yield 0, f"requeue {run.id} op"
    for index, node in enumerate(run.nodes):
        yield EPILOG * index, f"report {run.id} n{node} released" + " batch exit=0" * (index == 0)


def play(site, real, one):
    script, slow, requeued = collections.defaultdict(list), set(), set()
    submissions = ((job.submitted, line) for job in site.jobs for line in submit_lines(site, job))
    for time, line in itertools.chain(layout.drain_lines(site), submissions):
        script[time].append(line)
    real.send([*["check activity"] * (not one.program.invariants), *layout.setup_lines(site)])
    for _ in range(STEPS_MAX):
        times = {*script, *real.notices, *(each.eligible or 0 for each in real.jobs.pending.values()),
                 *(each.plan.start for each in real.jobs.pending.values() if has_claim(each)),
                 *(run.start + span for run in real.jobs.running.values() for span in (run.job.run_time, site.minimum_run))}
        now = min((time for time in times if time > real.now), default=None)
        if now is None:
            return
        earlier, lines, real.now = real.jobs, tick(now - real.now), now
        real.send(lines)
        for run in (run for run in real.jobs.running.values() if run.start + run.job.run_time == now):
            requeues = run.job.continues == "requeue" and run.id not in requeued
            for delay, line in end_lines(run, requeues):
                script[now + delay].append(line)
            requeued.add(run.id)
            slow.add(run.id)
            if (requeues or any(each.job == run.job for each in earlier.pending.values())) and not one.is_contested(earlier):
                one.gaps[run.job.name] = [other for other in real.jobs.running.values() if other != run]
        changes = script.pop(now, [])
        real.send(changes)
        lines, before = list(real.lines), real.jobs
        slow &= before.ending
        real.settle([], slow)
        one.check_gaps(lines, before)
        one.check_claims(bool(changes or slow) or earlier.running != real.jobs.running)
        one.check_waiting()


def judge(program, site):
    """Returns the violations as (scenario, kind, description), and counts."""
    with runner_of(program) as process:
        real = Scheduler(site, process)
        one = Judge(program, site, real)
        try:
            play(site, real, one)
        except RunnerFailed as failure:
            one.fault("runner", str(failure).strip() or "it crashed, or used up its CPU time")
    return one.violations, one.counts
