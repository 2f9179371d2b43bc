"""A controller that lags must not mislead the commands of a running job."""
import inject
from harness import equal, local, test
from test_members import asks, lead


@test(sizes="ci full", build="plain", prolog=False)
def test_srun_asks_a_lagging_controller(t):
    """c1 has not yet noticed its stalled disk, and knows the first job as pending and the others not at all."""
    c = t.cluster(netns=True, nodes=3, gpus=0, start=False)
    disk = inject.state_disks(c)["c1"]
    local.up(c.c)
    lead(c, "c2")
    leader, lagging_first = asks(c, "c2"), asks(c, "c1", "c2", "c3")
    # The agent of n1 starts at c1, and would get the jobs too late.
    words = ("-N2", "-x", "n1", "-o", "out.%j", "--wrap", "SLURM_CONF=%s srun -Q echo ran" % lagging_first["SLURM_CONF"])
    held = c.sbatch("-H", *words)
    c.check_equal()
    with disk.stalled():
        c.run("scontrol", "release", held, env=leader).ok()
        jobs = [held] + [c.sbatch(*words, env=leader) for _ in range(3)]
        c.wait_ended(*jobs)
    equal([c.read("out.%d" % job) for job in jobs], ["ran\nran\n"] * 4, "the jobs' output")
