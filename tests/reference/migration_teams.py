"""Two teams that submit, cancel and chain jobs during a migration, and the judgement of what they saw. See scripts/team-round."""
import collections
import contextlib
import dataclasses

from harness import check, equal, wait_until

USERS = ("bob", "carol")
WAIT_SEC = 900


@dataclasses.dataclass
class Job:
    system: str
    id: str
    exit_code: str
    condition: str
    runs: list = dataclasses.field(default_factory=list)
    seen: set = dataclasses.field(default_factory=set)
    is_cancelled: bool = False

    def true_state(self):
        if not self.runs:
            return "CANCELLED"
        return {"0": "COMPLETED", "1": "FAILED"}[self.exit_code]


def start(site):
    for user in USERS:
        site.output("setsid --fork /site/team-loop >/dev/null 2>&1 </dev/null", user)


def read_log(site, user="*"):
    return [line.split() for line in site.output("cat /tmp/cluster/%s.log" % user).splitlines()]


def read_jobs(site):
    log = read_log(site)
    jobs = {words[1]: Job(*words[2:]) for words in log if words[0] == "submitted"}
    for what, name, *details in log:
        if what == "ran":
            check(name in jobs, "%s ran, although its submission had failed", name)
            jobs[name].runs.append(details)
        elif what == "saw":
            jobs[name].seen.add(details[0])
        elif what == "cancelled":
            jobs[name].is_cancelled = True
    return jobs


def finish_rounds(site):
    """Returns when no round that has begun before the call goes on."""
    site.output("; ".join("flock /tmp/cluster/%s.lock true" % user for user in USERS), timeout=WAIT_SEC)


@contextlib.contextmanager
def pace(site, name):
    """Makes the teams "hurry" or "pause"."""
    site.output("touch /tmp/cluster/" + name)
    yield
    site.output("rm /tmp/cluster/" + name)


@contextlib.contextmanager
def quiet(site):
    """For commands with time limits, which an emulated guest keeps only when it has nothing else to do."""
    with pace(site, "pause"):
        finish_rounds(site)
        site.wait_for("{ squeue -ho %j -t R,CG; /opt/muster/bin/squeue -ho %j -t R,CG; } | grep -cE '^(bob|carol)-'", "0")
        yield


def wait_for_rounds(site, count=2):
    """Two rounds use an old and a new shell. Returns the systems that each user has reached in them."""
    def rounds(user):
        return [words[2] for words in read_log(site, user) if words[0] == "round"]
    finish_rounds(site)
    before = {user: len(rounds(user)) for user in USERS}
    with pace(site, "hurry"):
        wait_until("%d rounds of each team" % count, WAIT_SEC,
                   lambda: all(len(rounds(user)) >= before[user] + count for user in USERS), 10)
    return {user: set(rounds(user)[before[user]:]) for user in USERS}


def keep_from_cancelling(site, ids):
    """For held jobs that are about to be released. A job that has begun to run can still be cancelled."""
    for user in USERS:
        site.output("printf 'released %%s\\n' %s >>/tmp/cluster/%s.log" % (" ".join(ids), user), user)
    finish_rounds(site)


def wait_until_seen(site, ids):
    def have_been_seen():
        finish_rounds(site)
        return {job.id for job in read_jobs(site).values() if job.seen} >= set(ids)
    with pace(site, "hurry"):
        wait_until("the owners' sight of the ends of %s" % ids, WAIT_SEC, have_been_seen, 15)


def must_run(job, jobs):
    if job.is_cancelled:
        return False
    if job.condition == "-":
        return True
    condition, name = job.condition.split(":")
    return (condition == "afterok") == (jobs[name].true_state() == "COMPLETED")


def judge(site):
    """Call it when all held jobs have been released, and the queue is empty. Returns the jobs."""
    jobs = read_jobs(site)
    equal({name: [step for _, step in job.runs] for name, job in jobs.items()},
          {name: ["0"] * must_run(job, jobs) for name, job in jobs.items()}, "the runs of each job, by the exit codes of their steps")
    equal({name: job.seen for name, job in jobs.items() if job.seen},
          {name: {job.true_state()} for name, job in jobs.items() if job.seen}, "the results that the owners saw")
    counts = collections.Counter()
    for job in jobs.values():
        counts["seen"] += bool(job.seen)
        counts["cancelled in " + job.system] += job.is_cancelled
        counts["%s in %s" % (job.condition.split(":")[0], job.system)] += 1
        counts.update("from %s, ran in %s" % (job.system, system) for system, _ in job.runs)
    print("%d jobs: %s" % (len(jobs), dict(counts)))
    for system in ("slurm", "muster"):
        for kind in ("cancelled in %s", "afterok in %s", "afternotok in %s", "from slurm, ran in %s", "from muster, ran in %s"):
            check(counts[kind % system], "the teams had no job of the kind '%s'", kind % system)
    return jobs
