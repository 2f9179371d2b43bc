"""What a program knows that reads nothing but the job_states of events, and the same from sacct."""
import collections
import re

UNFINISHED = {"PENDING", "RUNNING", "SUSPENDED", "COMPLETING"}
BASE_STATES = {"CONFIGURING": "RUNNING", "STOPPED": "RUNNING", "EXPEDITING": "PENDING", "SPECIAL_EXIT": "PENDING"}
# A runaway user of the fault campaign submits and cancels hundreds of such arrays, always whole. Each counts as one job.
UNDIVIDED_TASKS = "0-999]"


def family(name):
    return re.split("[_+]", name)[0]


def each_job(name):
    """7_[1,4-8:2%3] gives 7_1, 7_4, 7_6 and 7_8."""
    array, _, tasks = name.partition("_[")
    if tasks in ("", UNDIVIDED_TASKS):
        yield name
        return
    for piece in tasks.rstrip("]").partition("%")[0].split(","):
        span, _, step = piece.partition(":")
        first, _, last = span.partition("-")
        yield from ("%s_%d" % (array, task) for task in range(int(first), int(last or first) + 1, int(step or 1)))


def recorded(text):
    """{job: state} from lines of JobID|State. A job's last line counts."""
    rows = (line.split()[0].split("|") for line in text.splitlines())
    return {job: BASE_STATES.get(state, state) for name, state in rows for job in each_job(name)}


def by_job(events):
    """{job: its changes}"""
    changes = collections.defaultdict(list)
    for event in events:
        for change in event["job_states"]:
            for job in each_job(change["name"]):
                changes[job].append(change)
    return dict(changes)


def mistakes(changes, states):
    """Compares the results of by_job() and recorded(). A change that is missing or repeated breaks its job's chain."""
    for job in sorted(changes.keys() | states.keys()):
        state = None
        for change in changes.get(job, []):
            if change["old_state"] != state or change["new_state"] == state or change["final"] == (change["new_state"] in UNFINISHED):
                yield "job %s was %s, and then got %s" % (job, state, change)
            state = change["new_state"]
        if state != states.get(job):
            yield "job %s is %s by its events, but %s in sacct" % (job, state, states.get(job))
