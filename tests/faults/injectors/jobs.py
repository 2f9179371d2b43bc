"""Jobs that fail through their own fault. They must harm no node and no other job."""
from .. import limits, observe
from ..records import Violation, now

BAD_OPTIONS = ("--container-image=x", "--container=/nonexistent", "--output=/nonexistent/out", "--input=/nonexistent", "--output=/etc/out")


def states(bed, job):
    return bed.insist(*observe.SACCT, "-X", "-j", job, "-o", "State").split()


def wait_for_launch(bed, job):
    """Gives up if other faults have taken all nodes out, since those return only after the round."""
    bed.expect("a launch of job " + job,
               lambda: set(states(bed, job)) - {"PENDING", "RUNNING"} or bed.excuses.lost | bed.excuses.broken == set(bed.nodes))


def submit_bad_array(bed, fault):
    """An array names a container, an input file or an output file that no node can open."""
    option = fault.draw.choice(BAD_OPTIONS)
    job = bed.submit_unchecked("--array=1-6", "-c3", option, "--wrap", "true")
    bed.note("job %s has %s" % (job, option))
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
