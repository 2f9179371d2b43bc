"""BorrowTRES, LendTRES, the terms of a reclaim and the figures of sshare, on sites with any quotas. homes.py judges the rule itself.

Each check yields the kind and a description of a violation. The order of the decisions within a step is unknown, so a decision is
faulted only if it is wrong in every order."""
import collections

from backfill import label
from layout import ANY_GPU, GPUS
from quota_rights import Placed, Rights
from timeline import level


def has_claim(waiting):
    return bool(waiting.plan and waiting.plan.is_claim)


def claims_of(queue):
    return {key: Placed(waiting.job, waiting.plan.nodes) for key, waiting in queue.waiting.items() if has_claim(waiting)}


class Judge:
    def __init__(self, site):
        self.site, self.rights = site, Rights(site)
        self.step = self.last = None
        self.signalled = {}  # the time, by Run
        self.counts = collections.Counter()

    @property
    def nodes_up(self):
        drained = {node for drain in self.site.drains if drain.start <= self.step.now < drain.end for node in drain.nodes}
        return [node for node in range(1, self.site.nodes + 1) if node not in drained]

    # ---- who starts ----

    def check_starts(self):
        step = self.step
        old = [run for key, run in step.before.running.items() if key in step.after.running and run.id not in step.after.notices]
        for started in step.started:
            run = step.after.running[started.key]
            share, chain = self.rights.share_with_room(run, old), self.rights.chain(run)
            is_borrowing = run.id in step.after.borrowing and not has_claim(started)
            bound = chain[:chain.index(share)] if share else chain
            limit = self.rights.exceeded_limit(run, old, bound if is_borrowing else [])
            self.counts.update({"starts": 1, "borrowing starts": is_borrowing})
            if limit:
                yield f"a start exceeds {limit}", label(started)
            if not share and is_borrowing:
                yield from self.check_lending(run, old)

    def check_lending(self, run, old):
        if any(account.tres != ANY_GPU for account in self.site.accounts):
            return
        holders = [*self.step.after.running.values(), *claims_of(self.step.after).values()]
        withheld = min(self.rights.withheld(None, each) for each in (holders, [*old, run]))
        used = sum(each.job.gpus for each in (*old, run) for node in each.nodes if node in self.nodes_up)
        if GPUS * len(self.nodes_up) - used < withheld:
            yield "a start takes GPUs that are not lent", f"job {run.id}"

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

    def check_signals(self, victims):
        """The VICTIMS, by key, get their signal."""
        now = self.step.now
        for run in victims.values():
            protection = self.site.minimum_run
            if now < run.start + protection:
                yield "a victim is not protected", f"job {run.id} has run for {now - run.start} of {protection} s"
            if not run.job.borrows and self.rights.chain(run) and not self.is_own_preemption(run):
                yield "a job that does not borrow is ended", f"job {run.id}"
            self.signalled[run] = now
            self.counts["victims"] += 1

    def check_victims(self):
        """Time passes before jobs come and go. So a signal comes either then, or by the scheduler's decision."""
        step = self.step

        def unsignalled(queue):
            return {key: run for key, run in queue.running.items() if run not in self.signalled}

        def is_signalled(key, run, queue):
            return key in queue.leaving or (run.id in queue.notices and queue.notices[run.id].signal <= step.now)

        old = unsignalled(self.last.after) if self.last else {}
        yield from self.check_signals({key: run for key, run in old.items() if is_signalled(key, run, step.before)})
        old = unsignalled(step.before) | unsignalled(step.after)
        victims = {key: run for key, run in old.items() if is_signalled(key, run, step.after)}
        # A job can be preempted as it starts, and is then never seen to run.
        unseen = [key for key in step.after.leaving if key in step.before.waiting]
        if unseen and self.site.minimum_run:
            yield "a victim is not protected", f"job {step.after.leaving[unseen[0]]} ends as it starts"
        yield from self.check_signals(victims)
        for key, run in {**(self.last.after.running if self.last else {}), **step.before.running}.items():
            if key in step.after.leaving and step.now != self.signalled.get(run, step.now - self.site.grace) + self.site.grace:
                yield "a victim does not get its grace time", f"job {run.id}"
        # A job can start again on the same nodes in the same second, and its Run is then equal to the one that has ended.
        self.signalled = {run: time for run, time in self.signalled.items() if run in step.after.running.values()}

    def check_display(self):
        for name, shown in self.step.after.uses.items():
            share = self.rights.shares[name]
            used = self.rights.use(share, self.step.after.running.values())
            may_lend = min(max(share.quota - used, 0), share.quota if share.account.lend is None else share.account.lend)
            if shown[:3] != (share.quota, used, max(used - share.quota, 0)) or shown.lent > may_lend:
                yield "sshare shows other amounts", f"{name} has {shown}, but uses {used} of {share.quota}"

    def check(self, step):
        self.last, self.step = self.step, step
        for rule in (self.check_victims, self.check_starts, self.check_display):
            yield from rule()


def judge(site, steps):
    """Returns the violations as (step, kind, description), no ratios of lost work, and counts."""
    one = Judge(site)
    violations = [(step, kind, f"at {step.now}, {text}") for step in steps for kind, text in one.check(step)]
    return violations, [], one.counts
