"""A controller that lags must not mislead the commands of a running job."""
import inject
from harness import equal, local, test, wait_until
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


@test(sizes="ci full", build="plain", prolog=False)
def test_srun_hears_of_no_earlier_run(t):
    """c1 is cut off while one job still runs on other nodes, and the other is completing. Both then run again."""
    c = t.cluster(netns=True, nodes=3, gpus=0, settings={"AuthInfo": "cred_expire=1", "KillWait": 600})
    lead(c, "c2")
    leader = asks(c, "c2")
    first_run = "echo first; until [ -e end ]; do sleep 0.1; done"
    second_run = "echo second; until [ -e go ]; do sleep 0.1; done; SLURM_CONF=%s srun echo ran" % asks(c, "c1")["SLURM_CONF"]
    script = """if [ "$SLURM_RESTART_COUNT" ]; then %s; else %%s %s; fi""" % (second_run, first_run)
    options = ("-N2", "--mem=50", "--requeue", "-o", "out.%j")
    moved = c.sbatch(*options, "-x", "n3", "--wrap", script % "")
    completing = c.sbatch(*options, "-x", "n2", "--wrap", script % "trap '' TERM;")
    outputs = ["out.%d" % job for job in (moved, completing)]
    for output in outputs:
        c.wait_text(output, "first")
    c.run("scontrol", "requeue", completing).ok()
    c.check_equal()
    with inject.cut_link(c, "c1", "c2", "c3"):
        c.run("scontrol", "requeuehold", moved, env=leader).ok()
        c.script("", "end")
        wait_until("the hold", 60, lambda: c.run("squeue", "-h", "-j", moved, "-o%T", env=leader).out == "PENDING\n")
        c.run("scontrol", "update", "JobId=%d" % moved, "ExcNodeList=n2", env=leader).ok()
        c.run("scontrol", "release", moved, env=leader).ok()
        for output in outputs:
            c.wait_text(output, "second")
        c.stop("n3")
        c.script("", "go")
        for output in outputs:
            c.wait_text(output, "responding; waiting for", 60)
    c.start("n3")
    equal([result[:2] for result in c.wait_ended(moved, completing).values()], [("COMPLETED", "0:0")] * 2, "the jobs' results")
    equal([c.read(output).count("ran\n") for output in outputs], [2, 2], "the tasks that have run")
