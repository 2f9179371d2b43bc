"""The planned starts of an array's tasks."""
from harness import equal, test, wait_until


@test(build="plain")
def test_tasks_show_their_own_plans(t):
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "2", "SchedulerParameters": "bf_max_job_array_resv=3"})
    holder = c.sbatch("-N2", "--exclusive", "-t60", "--wrap", "sleep 600")

    def rows(*options):
        return [line.split() for line in c.run("env", "SLURM_TIME_FORMAT=%s", "squeue", "-h", *options).ok().out.splitlines()]
    end = int(wait_until("the job that holds the nodes", 60, lambda: rows("-j", holder, "-t", "R", "-o", "%e"))[0][0])
    array = c.sbatch("-a", "1-4", "--exclusive", "-t30", "--wrap", "true")

    def plans(*options):
        return [(start if start == "N/A" else round((int(start) - end) / 60), nodes) for start, nodes in rows(*options, "-o", "%S %Y")]
    wait_until("a plan", 60, lambda: plans("-j", array)[0][0] != "N/A")
    # The simulation also reaches the fourth task, for which backfill reserves nothing.
    equal(plans("-r", "-j", array), [(0, "n1"), (0, "n2"), (30, "n1"), (30, "n2")], "minutes after the first job, and nodes")
    equal(plans("-j", "%d_3" % array), [(30, "n1")], "the plan of one task")
