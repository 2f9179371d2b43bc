"""Long lists of dependencies: what the commands show of their progress, and parents that have left the queue."""
from harness import check, equal, test, wait_until


def held_tasks(c, count):
    """An array of held tasks gives many parents with one submission."""
    return c.sbatch("-H", "--array=1-%d" % count, "-o", "/dev/null", "--wrap", "true")


def shown(c, job, *words):
    return c.run("squeue", "-h", "-j", job, "-o", "%r %E", *words).ok().out.strip()


@test()
def test_long_dependency_list_shows_progress(t):
    c = t.cluster(controllers=1, nodes=1)
    array = held_tasks(c, 50)

    def items(kind, first, last, state):
        return ["%s:%d_%d(%s)" % (kind, array, task, state) for task in range(first, last + 1)]

    names = ["%d_%d" % (array, task) for task in range(1, 51)]
    every = c.sbatch("-d", "afterany:" + ":".join(names), "--wrap", "true")
    one = c.sbatch("-d", "?".join("afterok:" + name for name in names), "--wrap", "true")
    c.run("scancel", "%d_[1-20]" % array).ok()
    after_twenty = "Dependency " + ",".join(items("afterany", 21, 50, "unfulfilled"))
    equal(shown(c, every), after_twenty, "a list of which all are needed")
    equal(shown(c, one), "Dependency " + "?".join(items("afterok", 1, 20, "failed") + items("afterok", 21, 50, "unfulfilled")),
          "a list of alternatives")
    check(" Dependency=%s\n" % after_twenty.split()[1] in c.run("scontrol", "show", "job", every).ok().out, "scontrol shows another list")
    why = c.run("muster", "why", every).ok().out
    check("afterany:%d_21" % array in why and "afterany:%d_20" % array not in why, "muster why: %s", why)
    position = c.positions().split()[-1]

    c.run("scancel", "%d_[21-49]" % array).ok()
    c.kill("c1")
    c.start("c1")
    c.leader()
    equal(shown(c, every), "Dependency " + items("afterany", 50, 50, "unfulfilled")[0], "the list after a restart")
    equal(shown(c, every, "--at", "@" + position), after_twenty, "the list in the past")
    c.run("scancel", "%d_50" % array).ok()
    wait_until("the end of the job", 60, lambda: c.run("sacct", "-nXP", "-j", every, "-o", "state").ok().out == "COMPLETED\n")
    equal(shown(c, one), "DependencyNeverSatisfied " + "?".join(items("afterok", 1, 50, "failed")), "alternatives that all failed")


@test(sizes="ci full", build="plain")
def test_dependency_on_many_jobs_that_left_the_queue(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MinJobAge": "2"})
    parents = [str(c.sbatch("-H", "--wrap", "true")) for _ in range(120)]
    array = held_tasks(c, 800)
    c.run("scancel", array, *parents).ok()
    wait_until("the purge", 60, lambda: not c.run("squeue", "-h", "-t", "all").ok().out)
    names = ":".join(parents + ["%d_%d" % (array, task) for task in range(1, 801)])
    met = c.sbatch("--begin=now+1day", "-d", "afternotok:" + names, "--wrap", "true")
    equal(shown(c, met), "BeginTime (null)", "a job that needs each of 920 jobs to have failed")
    never = c.sbatch("-d", "afterok:" + names, "--wrap", "true")
    equal(shown(c, never).count("(failed)"), 920, "failed items of a job that needs them to have succeeded")
