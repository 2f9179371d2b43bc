"""Jobs that fail through their own fault, and users who ask too much. They must harm no node and no other job."""
from harness import ENDED, USER

from .. import limits, observe, runaway
from ..records import Violation, now
from ..testbed import REFUSED_USER

BAD_OPTIONS = ("--container-image=x", "--container=/nonexistent", "--output=/nonexistent/out", "--input=/nonexistent", "--output=/etc/out")


def states(bed, job):
    return bed.insist(*observe.SACCT, "-X", "-j", job, "-o", "State").split()


def wait_for_launch(bed, job):
    """Gives up if other faults have taken all nodes out, since those return only after the round."""
    bed.expect("a launch of job " + job, lambda: set(states(bed, job)) - {"PENDING", "RUNNING"} or not bed.work.usable_nodes())


def submit_bad_array(bed, fault):
    """An array names a container, an input file or an output file that no node can open, or PAM refuses its user."""
    cases = [(option, USER) for option in BAD_OPTIONS] + [("--requeue", REFUSED_USER)] * 3 * ("UsePAM" in bed.c["set"])
    option, user = fault.draw.choice(cases)
    job = bed.submit_unchecked("--array=1-6", "-c3", option, "--wrap", "true", user=user)
    bed.note("job %s of %s has %s" % (job, user, option))
    yield
    wait_for_launch(bed, job)
    bed.insist("scancel", "--name=fault")


def requeue_for_ever(bed, fault):
    """A job requeues itself as soon as it starts."""
    job = bed.submit_unchecked("--requeue", "--wrap", "scontrol requeue $SLURM_JOB_ID; sleep 60")
    yield
    wait_for_launch(bed, job)
    bed.insist("scancel", "--name=fault")
    count, seconds = len(states(bed, job)), now() - fault.began
    if count > 5 + 2 * seconds / limits.REQUEUE_DELAY:
        raise Violation(3, "job %s ran %d times in %d s" % (job, count, seconds))


def cancel_all(bed):
    """A request of a killed command may still arrive after the first cancellation."""
    def is_empty():
        bed.insist("scancel", "--me", user=runaway.USER)
        return not bed.insist("squeue", "-h", "-u", runaway.USER)
    bed.expect("an empty queue of " + runaway.USER, is_empty)


def repeat_commands(bed, fault):
    """An ordinary user repeats two commands as fast as possible."""
    job = bed.submit_unchecked("--begin=now+400days", "--wrap", "true", user=runaway.USER)
    # These two leave so much data that they would slow down every later check.
    names = fault.draw.sample([name for name in runaway.COMMANDS if name not in ("submit many", "submit large")], 2)
    bed.note("%s repeats: %s" % (runaway.USER, ", ".join(names)))
    with runaway.repeating(bed, names, job) as rounds:
        bed.expect("a round of the loops", rounds)
        yield
    cancel_all(bed)


def cancel_workflow(bed, _fault):
    """A user cancels 200 jobs, on all of which 20 others depend."""
    def submit_twenty(options):
        script = "for i in $(seq 20); do %s --parsable %s --wrap true || exit; done" % (runaway.SUBMIT, options)
        return bed.insist("sh", "-c", script, user=runaway.USER).split()
    parents = [job for _ in range(10) for job in submit_twenty("-H")]
    submit_twenty("--begin=now+400days -d afterany:" + ":".join(parents))
    yield
    cancel_all(bed)


def hang_output(bed, _fault):
    """A job's output is on a hung file server. Cancelling the job must free its node."""
    bed.file_server.hang()
    job = bed.submit_unchecked("-o", bed.dir + "/site/out", "--wrap", "true")
    bed.expect("a node that waits for the file server", bed.file_server.has_waiters)
    yield
    bed.insist("scancel", "--name=fault")
    bed.expect("the end of job " + job, lambda: not bed.insist("squeue", "-h", "--name=fault"))
    bed.file_server.resume()


def lack_capacity(bed, _fault):
    """The cloud has no capacity: ResumeProgram sets each node down. The job must keep waiting, and not be held."""
    def failed_nodes():
        return bed.insist("sinfo", "-h", "-p", "cloud", "-t", "down", "-o", "%N").strip()
    job = bed.submit_unchecked("-p", "cloud", "--wrap", "true")
    bed.expect("a cloud node that fails", failed_nodes)
    yield
    state = bed.insist("squeue", "-h", "-t", "all", "-j", job, "-o", "%T %r").strip()
    if "held" in state.lower() or state.split()[0] in ENDED:
        raise Violation(3, "job %s, which waits for the cloud, is %s" % (job, state))
    bed.insist("scancel", "--name=fault")

    def resume():
        names = failed_nodes()
        if names:
            bed.run("scontrol", "update", "nodename=" + names, "state=resume")
        return bed.insist("sinfo", "-h", "-p", "cloud", "-o", "%t").split() == ["idle~"]
    bed.expect("the return of the cloud nodes", resume)
