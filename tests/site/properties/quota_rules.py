"""The rules of deploy/docs/quotas.md, checked at each step of a run. Each check yields the kind and a description of a violation."""
import collections
import itertools

from cluster import Run
from quota_model import ROOT, filling

ORDER_POINTS = 100  # with priority/basic, each job has a point less than the one before


def jobs_of(runs):
    return [run.job for run in runs]


def without(items, item):
    """The tasks of an array are equal jobs, so this leaves out only one."""
    index = items.index(item)
    return items[:index] + items[index + 1:]


def subsets(items):
    """From the empty one on."""
    return itertools.chain.from_iterable(itertools.combinations(items, size) for size in range(len(items) + 1))


def signal_times(queue):
    """By the ID of each reclaimed job."""
    return {number: standing.signal for number, standing in queue.standings.items() if standing.reclaimed_for}


def has_claim(waiting):
    return bool(waiting.plan and waiting.plan.is_claim)


class Moment:
    def __init__(self, site, step):
        self.site, self.step, self.tree, self.now = site, step, step.tree, step.now
        self.before, self.after = step.before, step.after
        self.runs = list(self.after.running.values())
        self.claims = [waiting for waiting in self.after.waiting.values() if has_claim(waiting)]
        self.new_claims = [each for each in self.claims
                           if each.key not in self.before.waiting or not has_claim(self.before.waiting[each.key])]
        self.leaving = signal_times(self.after)
        self.staying = [run for run in self.runs if run.id not in self.leaving]
        # Without a grace time, a victim is gone at once.
        self.vanished = [run for key, run in self.before.running.items() if key not in self.after.running]
        self.victims = [run for run in (*self.runs, *self.vanished)
                        if (run.id in self.leaving or run in self.vanished) and run.id not in signal_times(self.before)]
        self.equal_within = 0 if site.fair_share else ORDER_POINTS
        self.cover = self.tree.covers(self.runs, self.leaving, self.now)

    def earlier_covers(self, victim=None):
        """Before VICTIM was chosen. The order within a step is unknown, so there is one for each set of the jobs that it has started
        and of its other victims, beginning with none."""
        old, new = list(self.before.running.values()), [self.after.running[started.key] for started in self.step.started]
        for earlier in subsets([run for run in self.victims if run != victim]):
            signals = {**signal_times(self.before), **{run.id: self.leaving.get(run.id, self.now) for run in earlier}}
            for runs in subsets(new):
                yield self.tree.covers([*old, *runs], signals, self.now)

    def is_allowed(self, job, others):
        """Whether the limits and the quota let JOB start beside OTHERS."""
        tree, jobs = self.tree, [*others, job]
        hard_limit = tree.setting(job.account, "hard_limit")
        if hard_limit is not None and tree.use(job.account, jobs) > hard_limit:
            return False
        if not job.borrows and not tree.refusing_fit(job, others):
            return False
        within = tree.within(job, others)
        for name in itertools.takewhile(lambda name: name != within, tree.chain(job)):
            if tree.setting(name, "borrow") is not None and tree.use(name, jobs) > tree.quota[name] + tree.setting(name, "borrow"):
                return False
        return True

    def may_borrow(self, job, others, gone):
        """Whether JOB leaves idle what is not lent, once the GPUs GONE are free."""
        jobs = [*others, job]
        kept = self.tree.kept_below(ROOT, jobs)
        return not kept or self.tree.use(ROOT, jobs) - gone + kept <= self.tree.capacity

    def eligible(self):
        return [waiting for waiting in self.after.waiting.values() if waiting.eligible <= self.now]

    def check_display(self):
        jobs = jobs_of(self.runs)
        for name, use in self.after.uses.items():
            quota, used, lend = self.tree.quota[name], self.tree.use(name, jobs), self.tree.setting(name, "lend")
            if use[:3] != (quota, used, max(0, used - quota)):
                yield "wrong quota or use", f"{name} has {use}, but its quota is {quota} and it uses {used}"
            if use.lent > max(0, quota - used) or (lend is not None and use.lent > lend):
                yield "wrong amount lent", f"{name} has {use}"
        for run in self.runs:
            if self.after.standings[run.id].is_borrowing != (self.cover[run.id] != self.tree.leaf(run.job)):
                yield "wrong job borrows", f"job {run.id} is covered by {self.cover[run.id]}"

    def check_starts(self):
        """The order within a step is unknown, so each start is compared with the jobs that ran before."""
        others = [run.job for key, run in self.before.running.items() if key in self.after.running]
        gone = sum(run.job.size for run in self.runs if run.id in self.leaving)
        for started in self.step.started:
            if not self.is_allowed(started.job, others):
                yield "start beyond a limit", f"job {started.id}"
            as_last = [run.job for key, run in self.after.running.items() if key != started.key]
            # A lender's job with a claim uses what the lender has kept.
            is_lent = any(self.may_borrow(started.job, jobs, gone) for jobs in (others, as_last, as_last + jobs_of(self.claims)))
            if not self.tree.within(started.job, others) and not is_lent:
                yield "start on GPUs that are not lent", f"job {started.id}"
        for account in self.site.accounts:
            if account.hard_limit is not None and self.tree.use(account.name, jobs_of(self.runs)) > account.hard_limit:
                yield "beyond GrpTRES", account.name
        for leaf in {self.tree.leaf(started.job) for started in self.step.started if not started.job.borrows}:
            if self.tree.use(leaf, [run.job for run in self.runs if not run.job.borrows]) > self.tree.quota[leaf]:
                yield "jobs that refuse to borrow exceed the quota", leaf

    def reclaimed_at_start(self):
        return [waiting for key, waiting in self.before.waiting.items()
                if key in self.after.leaving or (key in self.after.running and self.after.running[key].id in self.leaving)]

    def start_has_exposed_victim(self):
        """Whether a start has made a borrower of a job that another account then reclaimed. The manual lists this as a limit."""
        signals, old = signal_times(self.before), list(self.before.running.values())
        new = [self.after.running[started.key] for started in self.step.started]
        # Without a grace time, a victim is gone at once.
        gone = [Run(each.job, self.after.leaving[key], (), self.now) for key, each in self.before.waiting.items()
                if key in self.after.leaving]
        *earlier, last = (self.tree.covers([*old, *runs], signals, self.now) for runs in subsets(new + gone))
        taken = [run for run in self.runs if run.id in self.leaving and self.after.standings[run.id].reclaimed_for != run.job.account]
        taken += [run for run in (*gone, *self.vanished) if any(claim.job.account != run.job.account for claim in self.new_claims)]
        return any(cover.get(run.id) == self.tree.leaf(run.job) != last[run.id] for run in taken for cover in earlier)

    def check_victims(self):
        for waiting in self.reclaimed_at_start():
            if not self.start_has_exposed_victim():
                yield "job is reclaimed as it starts", f"job {waiting.id}"
        for run in self.victims:
            leaf = self.tree.leaf(run.job)
            if not run.job.borrows or all(cover.get(run.id, leaf) == leaf for cover in self.earlier_covers(run)):
                yield "victim is not borrowing", f"job {run.id}"
            standing = self.after.standings.get(run.id)
            signal, end = standing[2:] if standing else (self.now, self.now)
            if (signal, end) != (max(self.now, run.start + self.site.minimum_run), signal + self.site.grace):
                yield "wrong minimum run time or grace time", f"job {run.id} from {run.start} is signalled at {signal}, and ends at {end}"
        yield from self.check_floor([run for run in self.victims if self.leaving.get(run.id, self.now) == self.now],
                                    signal_times(self.before))
        for run in self.vanished:
            if run not in self.victims and self.before.standings[run.id].end != self.now:
                yield "victim ends at the wrong time", f"job {run.id}"
        others = [run.job for key, run in self.before.running.items() if key in self.after.running and run.id not in self.leaving]
        for claim in self.new_claims:
            counts_first = not claim.job.borrows and self.tree.chain(claim.job) and self.tree.refusing_fit(claim.job, others)
            if not self.tree.within(claim.job, others) and not counts_first:
                yield "reclaim from outside a quota", f"job {claim.id}"
            if claim.plan.start > self.now + self.site.minimum_run + self.site.grace:
                yield "owner waits too long", f"job {claim.id} is planned for {claim.plan.start}"

    def check_floor(self, victims, waited):
        """The VICTIMS get their signal. Their accounts stay at their quota, unless their jobs do not fill it exactly.
        Even then, no victim would have fitted the rest. WAITED has the IDs of the victims that were chosen earlier."""
        signalled = {number for number, time in self.leaving.items() if time <= self.now}
        for leaf in {self.tree.leaf(run.job) for run in victims if self.tree.chain(run.job)}:
            lost = [run for run in victims if self.tree.leaf(run.job) == leaf]
            kept = [run for run in self.runs if self.tree.leaf(run.job) == leaf and run not in victims and run.id not in signalled]
            # The account's own jobs that refuse to borrow may be the ones that take the victims' place.
            coming = [job for job in jobs_of(self.claims) if self.tree.leaf(job) == leaf and not job.borrows]
            short = self.tree.quota[leaf] - sum(job.size for job in [*jobs_of(kept), *coming])
            if short <= 0:
                continue
            choices = sorted((run for run in (*kept, *lost) if run.job.borrows),
                             key=lambda run: (run.id in waited, run.start, int(run.id)))
            room = self.tree.quota[leaf] - sum(run.job.size for run in kept if not run.job.borrows)
            is_filled = all(run.start < self.now for run in kept) and sum(run.job.size for run in filling(choices, room)) == room
            if is_filled or min(run.job.size for run in lost) <= short:
                yield "account is taken below its quota", f"{leaf} loses job {lost[0].id}, and is {short} short"

    def first_of_each_leaf(self):
        others, seen = [*jobs_of(self.runs), *jobs_of(self.claims)], set()
        for waiting in self.eligible():
            leaf = self.tree.leaf(waiting.job)
            if not has_claim(waiting) and leaf not in seen and waiting.job.size <= self.tree.quota[leaf]:
                seen.add(leaf)
            elif has_claim(waiting) or leaf in seen:
                continue
            yield waiting, others

    def check_guarantee(self):
        """A job within a quota, with nobody of its account ahead, has started or claimed, unless no borrowing jobs would make room."""
        for waiting, others in self.first_of_each_leaf():
            within = self.tree.within(waiting.job, others)
            if not self.is_allowed(waiting.job, others):
                continue
            if not within:
                yield from self.check_counts_first(waiting)
                continue
            if within != self.tree.leaf(waiting.job) and waiting.job.borrows and self.crowded_out(self.claims, others, [waiting.job]):
                continue
            holders = [(run.job, run.nodes) for run in self.staying
                       if self.cover[run.id] and not self.tree.is_above(self.cover[run.id], within)]
            if self.tree.has_nodes(waiting.job, holders + [(claim.job, claim.plan.nodes) for claim in self.claims]):
                kind = "owner" if within == self.tree.leaf(waiting.job) else "sibling"
                yield f"{kind} does not get its GPUs", f"job {waiting.id} is within the quota of {within}"

    def check_counts_first(self, waiting):
        """A job that refuses to borrow does not wait where it could take the place of its account's older borrowing jobs."""
        job, leaf = waiting.job, self.tree.leaf(waiting.job)
        if job.borrows or not self.tree.chain(job):
            return
        kept = [run for run in self.staying
                if self.tree.leaf(run.job) != leaf or self.cover[run.id] == leaf or run.start >= waiting.eligible]
        holders = [(run.job, run.nodes) for run in kept] + [(claim.job, claim.plan.nodes) for claim in self.claims]
        if self.tree.has_nodes(job, holders) and self.may_borrow(job, [holder for holder, _ in holders], 0):
            yield "job that refuses to borrow does not count first", f"job {waiting.id}"

    def check_borrowing(self):
        """The first job of the queue takes idle GPUs that no equal job is planned on.
        No borrower passes a job of the same shape that could have started instead, unless it is equal and was planned."""
        jobs, waiting = jobs_of(self.runs), self.eligible()
        if self.claims or self.leaving or not waiting:
            return
        first = waiting[0].job
        holders = [(run.job, run.nodes) for run in self.runs]
        holders += [(other.job, other.plan.nodes) for other in waiting[1:] if other.plan
                    if other.plan.start < self.now + first.time_limit and other.priority >= waiting[0].priority - self.equal_within]
        if self.is_allowed(first, jobs) and self.may_borrow(first, jobs, 0) and self.tree.has_nodes(first, holders):
            yield "idle GPUs are not lent", f"job {waiting[0].id} would fit"
        old = jobs_of(self.before.running.values())
        for started in self.step.started:
            if has_claim(started):  # It was within its quota when it reclaimed.
                continue
            job = started.job
            is_alike = job.borrows and (job.width, job.gpus) == (first.width, first.gpus) and first.time_limit <= job.time_limit
            is_behind = waiting[0].priority > started.priority + (self.equal_within if started.plan else 0)
            # The start can itself free GPUs that LendTRES withheld, after other starts have used up what was lent.
            without = jobs_of(run for key, run in self.after.running.items() if key != started.key)
            if (is_alike and is_behind and not self.tree.within(job, old) and self.is_allowed(first, jobs) and
                    all(self.may_borrow(first, holders, 0) for holders in (jobs, old, without))):
                yield "borrower out of order", f"job {started.id} has passed job {waiting[0].id}"

    def check_claims_keep_quota(self):
        """Borrowers do not take the room that a job with a claim has in a quota."""
        claims, started = [each for each in self.before.waiting.values() if has_claim(each)], self.step.started
        jobs = [*jobs_of(self.before.running.values()), *jobs_of(claims)]
        if self.vanished or {each.key for each in claims} != {each.key for each in self.claims}:
            return
        if any(has_claim(each) or not each.job.borrows or self.tree.within(each.job, jobs) == self.tree.leaf(each.job)
               for each in started):
            return
        for claim in self.crowded_out(claims, jobs, jobs_of(started)):
            yield "borrower takes the quota of a claim", f"job {claim.id}"

    def crowded_out(self, claims, jobs, more):
        """Those CLAIMS that would lose their room in a quota to MORE. JOBS includes theirs."""
        return [claim for claim in claims if claim.job.borrows
                if self.tree.within(claim.job, without(jobs, claim.job)) != self.tree.within(claim.job, without(jobs, claim.job) + more)]

    def has_yielded(self, claim):
        """Whether a job that could have reclaimed CLAIM at its start has taken its nodes instead."""
        old = [run.job for key, run in self.before.running.items() if key in self.after.running]
        placed = [(each, each.plan.nodes) for each in self.new_claims]
        placed += [(each, self.after.running[each.key].nodes) for each in self.step.started]
        takers = [each for each, nodes in placed if set(nodes) & set(claim.plan.nodes) and each.key != claim.key]
        # A taker that may borrow must have its right beside the claim, and does not take the claim's own right away.
        left_out = {claim.key, *(each.key for each in takers if each.job.borrows)}
        within = self.tree.within(claim.job, old + [each.job for each in (*self.step.started, *self.claims) if each.key not in left_out])
        earlier = [each for each in self.before.waiting.values() if has_claim(each)]
        rights = [self.tree.within(taker.job, old + [each.job for each in earlier if each.key != taker.key]) for taker in takers]
        return claim.job.borrows and any(right and (not within or self.tree.is_above(within, right)) for right in rights)

    def check_turns(self):
        """A start does not postpone the time at which the first waiting job of its account fits the quota."""
        for leaf in {self.tree.leaf(started.job) for started in self.step.started if self.tree.chain(started.job)}:
            order = [each for each in self.before.waiting.values() if self.tree.leaf(each.job) == leaf and each.eligible <= self.now]
            first, own = order[0], [run for run in self.runs if self.tree.leaf(run.job) == leaf]
            old = [run for run in own if run.start < self.now]
            has_limits = any(self.tree.setting(leaf, field) is not None for field in ("hard_limit", "borrow"))
            has_started = first.key in self.after.running or first.key in self.after.leaving
            if has_started or any(map(has_claim, order)) or first.job.size > self.tree.quota[leaf] or has_limits:
                continue
            if not self.tree.has_nodes(first.job, []):
                continue
            # Without the starts, a victim that they have made a borrower would have run on. So would one whose place
            # a later job has taken because it refuses to borrow.
            displaces = any(not each.job.borrows and self.tree.leaf(each.job) == leaf for each in (*self.new_claims, *self.step.started))
            ran = [run for run in self.before.running.values() if self.tree.leaf(run.job) == leaf]
            exposed = [run for run in ran if run in self.victims and (displaces or not self.before.standings[run.id].is_borrowing)]
            before = self.turn(first.job, [run for run in ran if run in own or run in exposed], exposed)
            after = self.turn(first.job, own, [])
            if old and self.now < before < after and not any(claim.id == first.id for claim in self.claims):
                yield "turn is postponed", f"job {first.id} would have fitted its quota at {before}, and now at {after}"

    def expected_end(self, run, spared):
        limit = run.start + run.job.time_limit
        return min(limit, self.after.standings[run.id].end) if run.id in self.leaving and run not in spared else limit

    def turn(self, job, runs, spared):
        ends = [(self.expected_end(run, spared), run.job.size) for run in runs]
        room = self.tree.quota[self.tree.leaf(job)] - job.size
        times = sorted({self.now, *(end for end, _ in ends)})
        return next(time for time in times if sum(size for end, size in ends if end > time) <= room)

    def lost_work(self, runs):
        return sum(run.job.size * max(self.now - run.start, self.site.minimum_run, 1) for run in runs)

    def judge_choice(self):
        """Where one job reclaims in a flat tree: returns a violation or None, and the lost work as a multiple of the least, or None."""
        is_plain = all(account.parent == ROOT and account.lend is None for account in self.site.accounts)
        if not is_plain or len(self.claims) != 1 or not self.new_claims or not self.victims or self.step.started or self.before.leaving:
            return None, None
        job, cover, gone = self.claims[0].job, next(self.earlier_covers()), signal_times(self.before)
        runs = [run for run in self.before.running.values() if run.id not in gone]
        if not self.tree.within(job, jobs_of(self.before.running.values())):
            return None, None

        def suffice(victims):
            return self.tree.has_nodes(job, [(run.job, run.nodes) for run in runs if run not in victims])

        def keep_quotas(victims):
            left = [run.job for run in runs if run not in victims]
            return all(self.tree.use(name, left) >= self.tree.quota[name] for run in victims for name in self.tree.chain(run.job))

        if any(suffice([run for run in self.victims if run != spared]) for spared in self.victims):
            return ("needless victim", f"for job {self.claims[0].id}"), None
        borrowing = [run for run in runs if not cover[run.id]][:12]
        sets = filter(None, subsets(borrowing))
        best = next((each for each in sorted(sets, key=self.lost_work) if keep_quotas(each) and suffice(each)), None)
        if best and not keep_quotas(self.victims):
            return ("account is taken below its quota", f"although {', '.join(run.id for run in best)} would do"), None
        return None, self.lost_work(self.victims) / self.lost_work(best) if best else None


class History:
    """The rules that span steps."""

    def __init__(self):
        self.taken = set()  # (account that reclaimed, account that lost) since the last external event
        self.promised = {}  # the start of a job's first claim, by key
        self.last = None  # the moment before

    def check_signals(self, moment):
        """A victim that had to wait for its signal gets it only if it is still borrowing. Time passes before jobs come and go."""
        last, self.last = self.last, moment
        if not last or last.now == moment.now:
            return
        is_due = [run for run in last.runs if last.leaving.get(run.id) == moment.now]
        signalled = [run for run in is_due if run.id in signal_times(moment.before) or run.id in moment.before.leaving.values()]
        for run in signalled:
            if last.cover[run.id] == last.tree.leaf(run.job):
                yield "victim is not borrowing", f"job {run.id} has come within its quota before its signal"
        yield from last.check_floor(signalled, last.leaving)
        # An owner whose victim is spared chooses again.
        spared = {node for run in last.runs if run.id in last.leaving and last.cover[run.id] for node in run.nodes}
        for claim in last.claims:
            if is_due and spared & set(claim.plan.nodes):
                self.promised.pop(claim.key, None)

    def check(self, moment):
        step = moment.step
        yield from self.check_signals(moment)
        if step.is_external:
            self.taken.clear()
        takers = {moment.after.standings[run.id].reclaimed_for if run.id in moment.after.standings else None for run in moment.victims}
        if takers == {None} and len({claim.job.account for claim in moment.new_claims}) == 1:
            takers = {moment.new_claims[0].job.account}
        for taker, run in itertools.product(takers if len(takers) == 1 else (), moment.victims):
            if taker != run.job.account and (run.job.account, taker) in self.taken:
                yield "reclaim goes back and forth", f"{taker} takes job {run.id}"
            self.taken.add((taker, run.job.account))
        if any(step.now in span for _, *span in moment.site.drains):
            self.promised.clear()
        # The tasks of an array start in order, whichever claim comes first.
        self.promised = {key: time for key, time in self.promised.items() if key in step.after.waiting}
        for key in list(self.promised):
            earlier = step.before.waiting[key]
            if has_claim(earlier) and earlier.plan != step.after.waiting[key].plan and moment.has_yielded(earlier):
                del self.promised[key]
        for claim in moment.claims:
            if claim.job.tasks == 1:
                self.promised.setdefault(claim.key, claim.plan.start)
        for key, time in self.promised.items():
            if time <= step.now and not step.after.leaving:
                yield "owner misses its start", f"job {step.after.waiting[key].id} was to start at {time}"


def judge(site, steps):
    """Returns the violations as (step, kind, description), the lost work of reclaims as multiples of the least, and counts."""
    violations, ratios, counts, history = [], [], collections.Counter(), History()
    for step in steps:
        moment = Moment(site, step)
        found = [*moment.check_display(), *moment.check_starts(), *moment.check_victims(), *moment.check_turns(), *history.check(moment),
                 *moment.check_claims_keep_quota()]
        if not step.after.leaving:
            found += [*moment.check_guarantee(), *moment.check_borrowing()]
        violation, ratio = moment.judge_choice()
        violations += [(step, *each) for each in (*found, violation) if each]
        ratios += [ratio] if ratio else []
        started = (step.after.standings[step.after.running[each.key].id] for each in step.started)
        counts.update({"starts": len(step.started), "victims": len(moment.victims), "claims": len(moment.new_claims),
                       "borrowing starts": sum(standing.is_borrowing for standing in started)})
        counts.update("reclaimed as they start" for _ in moment.reclaimed_at_start())
    return violations, ratios, counts
