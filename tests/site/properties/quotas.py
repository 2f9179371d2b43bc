"""The rules of muster-quotas(7), judged by their outcomes: who waited, who was ended, and what each account kept.

Each check yields the kind and a description of a violation. The order of the decisions within a step is unknown, so a decision is
faulted only if it is wrong in every order."""
import collections

from backfill import label
from excuses import Excuse
from layout import ANY_GPU, CPU, CPUS, GPUS
from quota_rights import Placed, Rights, fits, victim_sets
from timeline import level

LONGER_PROTECTIONS_MAX = 7


def has_claim(waiting):
    return bool(waiting.plan and waiting.plan.is_claim)


def claims_of(queue):
    return {key: Placed(waiting.job, waiting.plan.nodes) for key, waiting in queue.waiting.items() if has_claim(waiting)}


def ids(runs):
    return ", ".join(run.id for run in runs)


class Judge:
    def __init__(self, site):
        self.site, self.rights = site, Rights(site)
        self.step = self.last = None
        self.entitled_since = {}  # by key, for each waiting job to which its quota owes a start
        self.preemptions = collections.Counter()  # by key
        self.signalled = {}  # the time, by Run
        self.has_borrowed = set()  # the shares that have been above their quotas, with their departments
        self.counts, self.work_ratios = collections.Counter(), []

    @property
    def nodes_up(self):
        drained = {node for drain in self.site.drains if drain.start <= self.step.now < drain.end for node in drain.nodes}
        return [node for node in range(1, self.site.nodes + 1) if node not in drained]

    # ---- who waits ----

    def waits_for_turn(self, waiting, share, holders):
        """Whether another job of the account may be ahead, and needs its place or the room in the quota that is coming free."""
        queue = list(self.step.before.waiting.values())
        for other in queue:
            is_ahead = queue.index(other) < queue.index(self.step.before.waiting[waiting.key])
            if is_ahead and other.eligible > self.step.now and share in self.rights.chains[other.job.user]:
                return True  # It was requeued, and keeps its place.
            if (not is_ahead and not other.job.other_partition and not waiting.job.other_partition) or other.key == waiting.key:
                continue
            placed = Placed(other.job, tuple(self.rights.owned_nodes(other.job, range(1, self.site.nodes + 1))[:1]) * other.job.width)
            if other.key in self.step.after.waiting and share in self.rights.chain(placed):
                if self.rights.amount(placed) <= share.quota < self.rights.use(share, [*holders, placed]):
                    return True
        return False

    def has_claims_elsewhere(self, waiting, nodes):
        """Whether another task of its array may have a kept place in a partition that lacks NODES."""
        claimed = [placed.nodes for placed in claims_of(self.step.after).values() if placed.job is waiting.job]
        others = [set(partition.nodes) for partition in waiting.job.partitions if not set(nodes) <= set(partition.nodes)]
        return not has_claim(waiting) and any(set(kept) <= other for kept in claimed for other in others)

    def places_within_quota(self, waiting, holders):
        """The nodes on which WAITING would be within a quota and its limits beside HOLDERS, each with that quota's share, and with the
        Excuse for not starting there or None."""
        for nodes in self.rights.node_sets(waiting.job, self.rights.owned_nodes(waiting.job, self.nodes_up)):
            placed = Placed(waiting.job, nodes)
            share, chain = self.rights.share_with_room(placed, holders), self.rights.chain(placed)
            if not share or self.rights.exceeded_limit(placed, holders, chain):
                continue
            if any(self.waits_for_turn(waiting, each, holders) for each in chain):
                yield nodes, share, Excuse.WAITS_FOR_TURN
            elif not has_claim(waiting) and self.rights.would_harm_account(placed, holders):
                yield nodes, share, Excuse.WOULD_HARM_ACCOUNT
            elif self.has_claims_elsewhere(waiting, nodes):
                yield nodes, share, Excuse.CLAIM_IN_OTHER_PARTITION
            else:
                yield nodes, share, None

    def rightful_places(self, waiting, holders):
        return [(nodes, share) for nodes, share, excuse in self.places_within_quota(waiting, holders) if not excuse]

    def candidates(self, runs, share):
        return [run for run in runs if run.job.borrows and share not in self.rights.chain(run)]

    def is_entitled(self, waiting):
        """Whether it is within a quota, and idle GPUs and what others have borrowed make room for it."""
        after = self.step.after
        staying = [run for run in after.running.values() if run.id not in after.notices]
        holders = [*after.running.values(), *(placed for key, placed in claims_of(after).items() if key != waiting.key)]

        def has_room(nodes, share):
            if has_claim(waiting):
                return set(nodes) == set(waiting.plan.nodes)
            return any(self.rights.may_lose(victims, staying, share)
                       for victims in victim_sets(waiting.job, nodes, holders, self.candidates(staying, share)))

        excuses = set()
        for nodes, share, excuse in self.places_within_quota(waiting, holders):
            if excuse not in excuses and has_room(nodes, share):
                if not excuse:
                    return True
                excuses.add(excuse)
        self.counts.update(excuses)
        return False

    def check_waits(self):
        """Such a job starts within the protection and the grace time of its victims, unless jobs end or nodes change meanwhile."""
        step, earlier = self.step, self.entitled_since
        for key, (since, allowed) in earlier.items():
            if step.now - since > allowed:
                yield "a job within its quota waits", f"{label(self.last.after.waiting[key])} has had room since {since}"
        if step.after.leaving:  # The step that follows is at the same time.
            self.entitled_since = {key: value for key, value in earlier.items() if key in step.after.waiting and not step.has_changed}
            return
        allowed = self.site.minimum_run + self.site.grace
        self.entitled_since = {key: (step.now, allowed) if step.has_changed else earlier.get(key, (step.now, allowed))
                               for key, waiting in step.after.waiting.items() if waiting.eligible <= step.now and self.is_entitled(waiting)}

    def check_idle_gpus(self):
        """Where nothing restricts borrowing, the first job of the queue takes idle GPUs on which no job is planned."""
        after = self.step.after
        first = next((waiting for waiting in after.waiting.values() if waiting.eligible <= self.step.now), None)
        is_restricted = any(account.lend is not None for account in self.site.accounts) or self.site.limits
        if not first or is_restricted or after.leaving or after.notices or not first.job.borrows or has_claim(first):
            return
        running = list(after.running.values())
        planned = [Placed(other.job, other.plan.nodes) for other in after.waiting.values() if other.plan and other != first]
        for nodes in self.rights.node_sets(first.job, self.nodes_up):
            placed = Placed(first.job, nodes)
            chain = self.rights.chains[first.job.user]
            if any(share.account.borrow is not None or self.waits_for_turn(first, share, running) for share in chain):
                return
            if fits(placed.job, nodes, running + planned):
                yield "idle GPUs are not lent", f"{label(first)} would fit on {nodes}"
                return

    def check_starts(self):
        step = self.step
        old = [run for key, run in step.before.running.items() if key in step.after.running and run.id not in step.after.notices]
        for started in step.started:
            run = step.after.running[started.key]
            share, chain = self.rights.share_with_room(run, old), self.rights.chain(run)
            limit = self.rights.exceeded_limit(run, old, chain[:chain.index(share)] if share else chain)
            self.counts.update({"starts": 1, "borrowing starts": not share})
            if limit == "BorrowTRES" and has_claim(started):
                self.counts[Excuse.CLAIM_ABOVE_BORROW_LIMIT] += 1
            elif limit:
                yield f"a start exceeds {limit}", label(started)
            if not share and run.job.borrows and not has_claim(started):
                yield from self.check_lending(run, old)
            yield from self.check_gpu_type(started, run)

    def check_lending(self, run, old):
        if any(account.tres != ANY_GPU for account in self.site.accounts):
            return
        holders = [*self.step.after.running.values(), *claims_of(self.step.after).values()]
        withheld = min(self.rights.withheld(None, each) for each in (holders, [*old, run]))
        used = sum(each.job.gpus for each in (*old, run) for node in each.nodes if node in self.nodes_up)
        if GPUS * len(self.nodes_up) - used < withheld:
            yield "a start takes GPUs that are not lent", f"job {run.id}"

    def check_gpu_type(self, started, run):
        after = self.step.after
        if self.rights.chain(run) or not self.rights.chains[run.job.user] or has_claim(started):
            return
        holders = [*(other for other in {*self.step.before.running.values(), *after.running.values()} if other != run),
                   *claims_of(self.step.before).values(), *claims_of(after).values()]
        if any(fits(run.job, nodes, holders) for nodes, _ in self.rightful_places(started, holders)):
            yield "a job passes over its account's own GPUs", label(started)

    # ---- who is ended ----

    def takers(self):
        """The jobs for which victims can have been chosen."""
        step = self.step
        claims = [claims_of(queue).values() for queue in (step.before, step.after, *([self.last.after] if self.last else []))]
        return [*(placed for each in claims for placed in each), *(step.after.running[started.key] for started in step.started)]

    def is_own_preemption(self, victim):
        """Whether PreemptType lets a job of the same account take it, which quotas do not restrict."""
        own = self.rights.chain(victim)[:1]
        return any(own in (self.rights.chain(taker)[:1], self.rights.chains[taker.job.user][:1]) and self.may_preempt(taker.job, victim.job)
                   for taker in self.takers())

    def may_preempt(self, job, victim):
        if self.site.preemption == "partition_prio":
            return max(each.tier for each in job.partitions) > min(each.tier for each in victim.partitions)
        return level(self.site, job) > level(self.site, victim)

    def note_borrowers(self, running):
        for share in self.rights.shares.values():
            if self.rights.use(share, running) > share.quota or self.rights.blocks_too_much(share, running):
                self.has_borrowed |= {share, share.parent}

    def check_signals(self, victims, running):
        """The VICTIMS, by key, get their signal. RUNNING has them, and all others that may count as their accounts' use."""
        now = self.step.now
        self.note_borrowers(running)
        for key, run in victims.items():
            protection = self.site.minimum_run
            if now < run.start + protection:
                yield "a victim is not protected", f"job {run.id} has run for {now - run.start} of {protection} s"
            if not run.job.borrows and self.rights.chain(run) and not self.is_own_preemption(run):
                yield "a job that does not borrow is ended", f"job {run.id}"
            self.signalled[run] = now
            self.preemptions[key] += 1
            self.counts["victims"] += 1
        taken = [run for run in victims.values() if not self.is_own_preemption(run)]
        # What a department's teams take from each other is no loss of the department.
        inside = {share for taker in self.takers() for share in self.rights.chains[taker.job.user][1:]}
        for share in set(self.rights.overdrawn(taken, running, None)) - inside:
            if share not in self.has_borrowed:
                yield "an account that has never borrowed loses a job", f"{share.name} loses one of {ids(taken)}"

    def check_victims(self):
        """Time passes before jobs come and go. So a signal comes either then, or by the scheduler's decision."""
        step = self.step

        def unsignalled(queue):
            return {key: run for key, run in queue.running.items() if run not in self.signalled}

        def is_signalled(key, run, queue):
            return key in queue.leaving or (run.id in queue.notices and queue.notices[run.id].signal <= step.now)

        old = unsignalled(self.last.after) if self.last else {}
        yield from self.check_signals({key: run for key, run in old.items() if is_signalled(key, run, step.before)}, old.values())
        old = unsignalled(step.before) | unsignalled(step.after)
        victims = {key: run for key, run in old.items() if is_signalled(key, run, step.after)}
        # A job can be preempted as it starts, and is then never seen to run.
        unseen = [key for key in step.after.leaving if key in step.before.waiting]
        if unseen and self.site.minimum_run:
            yield "a victim is not protected", f"job {step.after.leaving[unseen[0]]} ends as it starts"
        anywhere = [Placed(step.before.waiting[key].job, (node,) * step.before.waiting[key].job.width)
                    for key in unseen for node in self.rights.owned_nodes(step.before.waiting[key].job, self.nodes_up)[:1]]
        yield from self.check_signals(victims, [*old.values(), *anywhere])
        for key, run in {**(self.last.after.running if self.last else {}), **step.before.running}.items():
            if key in step.after.leaving and step.now != self.signalled.get(run, step.now - self.site.grace) + self.site.grace:
                yield "a victim does not get its grace time", f"job {run.id}"
        # A job can start again on the same nodes in the same second, and its Run is then equal to the one that has ended.
        self.signalled = {run: time for run, time in self.signalled.items() if run in step.after.running.values()}

    def rank(self, key, run):
        """Victims of a lower rank go first. Their priority is their tier and their QOS."""
        periods = 1 + min(self.preemptions[key], LONGER_PROTECTIONS_MAX)
        is_protected_longer = periods > 1 and run.start + periods * self.site.minimum_run > self.step.now
        return is_protected_longer, run.job.partition.tier, run.job.qos

    def check_choice(self):
        """Where one job alone reclaims, its victims are compared with every other set."""
        step, site = self.step, self.site
        claimants = [waiting for waiting in step.after.waiting.values() if has_claim(waiting)]
        running = list(step.before.running.values())
        if len(claimants) != 1 or claims_of(step.before) or step.started or step.before.notices or step.before.leaving:
            return
        job, rank = claimants[0].job, {run: self.rank(key, run) for key, run in step.before.running.items()}
        victims = [run for key, run in step.before.running.items() if key in step.after.leaving or run.id in step.after.notices]
        latest = step.now + site.minimum_run + site.grace
        is_plain = not any(run.job.other_partition or 0 < run.job.time_limit <= latest - run.start for run in running)
        places = dict(self.rightful_places(claimants[0], running))
        share = places.get(claimants[0].plan.nodes)
        if not victims or not is_plain or not share or job.other_partition or (site.preemption and self.preemptions):
            return
        if not set(victims) <= set(self.candidates(running, share)):
            return
        if share.quota % (CPUS if share.account.tres == CPU else GPUS) == 0:  # Its account's own nodes come before other victims.
            places = [claimants[0].plan.nodes]
        allowed = [each for nodes in places for each in victim_sets(job, nodes, running, self.candidates(running, share))
                   if not self.rights.overdrawn(each, running, share)]
        if any(set(each) < set(victims) for each in allowed):
            yield "a needless victim", f"among {ids(victims)}"
        elif allowed and self.rights.overdrawn(victims, running, share):
            yield "an account is taken below its quota", f"by {ids(victims)}, although {ids(allowed[0])} would do"
        elif allowed:
            best = min(allowed, key=lambda each: (max(map(rank.get, each), default=()), self.lost_work(each)))
            if max(map(rank.get, best), default=()) < max(map(rank.get, victims)):
                yield "a victim of too high a priority", f"{ids(victims)}, although {ids(best)} would do"
            elif self.lost_work(best):
                self.work_ratios.append(self.lost_work(victims) / self.lost_work(best))

    def lost_work(self, runs):
        signals = {run: max(self.step.now, run.start + self.site.minimum_run) for run in runs}
        return sum(len(run.nodes) * run.job.gpus * (signals[run] - self.step.unsaved_since(run)) for run in runs)

    def check_display(self):
        for name, shown in self.step.after.uses.items():
            share = self.rights.shares[name]
            used = self.rights.use(share, self.step.after.running.values())
            may_lend = min(max(share.quota - used, 0), share.quota if share.account.lend is None else share.account.lend)
            if shown[:3] != (share.quota, used, max(used - share.quota, 0)) or shown.lent > may_lend:
                yield "sshare shows other amounts", f"{name} has {shown}, but uses {used} of {share.quota}"

    def check(self, step):
        self.last, self.step = self.step, step
        for rule in (self.check_choice, self.check_victims, self.check_starts, self.check_waits, self.check_idle_gpus, self.check_display):
            yield from rule()


def judge(site, steps):
    """Returns the violations as (step, kind, description), the lost work of reclaims as multiples of the least, and counts."""
    one = Judge(site)
    violations = [(step, kind, f"at {step.now}, {text}") for step in steps for kind, text in one.check(step)]
    return violations, one.work_ratios, one.counts
