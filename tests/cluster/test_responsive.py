"""MusterSchedulerPolicy=responsive on a live cluster: turned on and off with jobs pending, and across a restart."""
import pathlib
import re

from harness import check, equal, test


@test(prolog=False)
def test_responsive_policy(t):
    c = t.cluster(controllers=3, nodes=1, settings={"PriorityType": "priority/basic", "PriorityCalcPeriod": "0:01"})
    conf = pathlib.Path(c.dir, "muster.conf")
    plain = conf.read_text()

    def order(policy):
        conf.write_text(f"{plain}MusterSchedulerPolicy={policy}\n")
        c.run("scontrol", "reconfigure").ok()
        return c.run("squeue", "-h", "-tPD", "-S-p", "-o%j").ok().out.split()

    blocker = c.sbatch("--exclusive", "-t60", "--wrap", "echo up >up; sleep 600")
    c.read("up")
    jobs = [c.sbatch("--exclusive", "-Jlong", "-t2-0", "--wrap", "echo long >>order"),
            c.sbatch("--exclusive", "-Jshort", "-t5", "--wrap", "echo short >>order", user="daemon")]
    c.run("sh", "-c", "touch order; chmod 666 order").ok()
    equal([order("responsive"), order("default"), order("responsive")], [["short", "long"], ["long", "short"], ["short", "long"]], "queues")
    leader = c.leader()
    c.kill(leader)
    c.start(leader)
    jobs.append(c.sbatch("--exclusive", "-t600", "--wrap", "echo middle >>order", user="bin"))
    c.run("scancel", blocker).ok()
    c.wait_ended(*jobs)
    equal(c.read("order").split(), ["short", "middle", "long"], "the order in which they ran")
    text = c.run("muster", "why", jobs[0], "--before", jobs[1]).ok().out
    equal(re.findall(r"site (\d+) \+ responsive [1-9]", text), ["0", "0"], "the site factors beside the policy's points")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_responsive_history(t):
    """Without time limits, a user whose last job was short goes first, and sprio shows the same priorities as the queue."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterSchedulerPolicy": "responsive", "PriorityCalcPeriod": "600"})
    c.wait_ended(c.sbatch("--exclusive", "-o/dev/null", "--wrap", "true", user="daemon"))
    c.sbatch("--exclusive", "--wrap", "echo up >up; sleep 600")
    c.read("up", 60)
    unknown, short = (str(c.sbatch("--exclusive", "--wrap", "true", user=user)) for user in ("bin", "daemon"))
    equal(c.run("squeue", "-h", "-tPD", "-S-p", "-o%i").ok().out.split(), [short, unknown], "the queue")
    points = [int(c.run("sprio", "-h", "-j", job, "-o%S").ok().out) for job in (short, unknown)]
    check(points[0] > 2 * points[1], "sprio shows the points %s", points)
    c.run("scancel", "-p", "debug").ok()
