"""When waiting jobs may start, learnt from how long jobs really ran; and what sacctmgr says besides accounts."""
import json

from harness import check, equal, test, wait_until


@test(build="plain")
def test_forecast(t):
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "2"})
    c.wait_ended(*[c.sbatch("-t1", "--wrap", "sleep 3") for _ in range(5)])
    holder = c.sbatch("-n4", "-t120", "--wrap", "sleep 600")
    wait_until("the job that holds the node", 60, lambda: c.run("squeue", "-h", "-j", holder, "-t", "R", "-o", "%i").out.strip())
    late = c.sbatch("-n4", "-t10", "--wrap", "true")

    def told():
        lines = [json.loads(line) for line in c.run("muster", "forecast", "--json", late).ok().out.splitlines()]
        return lines[0] if lines else None
    seen = wait_until("a planned start", 60, told)
    # Jobs of this user ran a twentieth of what they asked for; the planned start counts on all of it.
    equal((seen["job"], seen["basis"]), (late, "user"), "whose forecast that is")
    check(seen["early_usec"] <= seen["likely_usec"] < seen["planned_usec"], "the spread is %s", seen)
    said = c.run("muster", "forecast").ok().out.splitlines()
    check("LIKELY" in said[0] and said[1].split()[0] == str(late), "the list reads %s", said)
    # squeue tells the same where it is asked for those columns, and nothing of it otherwise.
    asked = "JobID:.9,StartEarliest:.21,StartLikely:.21,StartBasis:.9,StartTime:.21"
    row = c.run("squeue", "-h", "--start", "-j", late, "-O", asked).ok().out.split()
    check(row[0] == str(late) and row[3] == "user" and row[1] <= row[2] < row[4], "squeue --start tells %s", row)
    equal(c.run("squeue", "-h", "--start", "--spread", "-j", late).ok().out.split()[-2:], [row[4], "user"], "the end of a line of --spread")
    running = c.run("squeue", "-h", "-j", holder, "-O", asked).ok().out.split()
    check(running[1] == running[2] == running[4] and running[3] == "N/A", "of a job that runs squeue tells %s", running)
    for words in (["--start"], ["-O", "all"]):
        check("EARLIEST" not in c.run("squeue", *words).ok().out, "squeue %s has the columns of the forecast", words)
    c.run("muster", "forecast", 99999).refused("99999")
    array = c.sbatch("-n4", "-t10", "-a1-5", "--wrap", "true")
    task = c.run("muster", "forecast", f"{array}_4").ok().out.splitlines()[1].split()
    listed = c.run("squeue", "-hr", "-j", f"{array}_4", "-o", "%i %S").ok().out.split()
    equal([task[0], task[5]], listed, "the start of one task")
    check(task[4] < task[5], "the task has no likely start: %s", task)
    c.run("scancel", array, holder).ok()
    c.wait_ended(holder, late)
    score = json.loads(c.run("muster", "forecast", "--score", "--from", "now-1hour", "--json").ok().out)
    check(score["told"] >= 1 and score["kept"] >= 1 and score["median_sec"] < 0, "the score is %s", score)
    check("had a likely start" in c.run("muster", "forecast", "--score").ok().out, "the score in words")
    equal(c.run("muster", "forecast", "--days", "x").code, 1, "days that are no number")
    # A user who stays elsewhere keeps his default account.
    for words in (["account", "one"], ["account", "two"], ["user", "nobody", "account=one"], ["user", "nobody", "account=two"]):
        c.run("sacctmgr", "-i", "add", *words).ok()
    c.run("sacctmgr", "-i", "delete", "user", "nobody", "account=one").refused("can not remove the default account")
    c.run("sacctmgr", "-i", "delete", "account", "one").refused("can not remove the default account")
    c.run("sacctmgr", "-i", "modify", "user", "nobody", "set", "defaultaccount=two").ok()
    c.run("sacctmgr", "-i", "delete", "account", "one").ok()
    check("ClusterName" in c.run("sacctmgr", "show", "config").ok().out, "show config")
    check("muster_queries_total" in c.run("sacctmgr", "show", "stats").ok().out, "show stats")


@test(sizes="ci full", build="plain", prolog=False)
def test_forecast_on_a_large_site(t):
    """All three starts come from one reading of the state, and the likely one still follows the past runs."""
    c = t.cluster(controllers=1, nodes=1)
    c.wait_ended(*[c.sbatch("-t1", "--mem=10", "--wrap", "sleep 3") for _ in range(5)])
    holder = c.sbatch("-n4", "-t120", "--wrap", "sleep 600")
    wait_until("the job that holds the node", 60, lambda: c.run("squeue", "-h", "-j", holder, "-t", "R", "-o", "%i").out.strip())
    first = c.sbatch("-n4", "-t10", "--wrap", "true")
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write("NodeName=spare[1-13000] NodeAddr=127.0.0.1 Port=1 CPUs=1 State=FUTURE\n")
    c.run("scontrol", "reconfigure", timeout=120).ok()
    end_sec = int(c.run("squeue", "-h", "-j", holder, "-o", "%e", env={"SLURM_TIME_FORMAT": "%s"}).ok().out)
    seen = json.loads(c.run("muster", "forecast", "--json", first).ok().out)
    equal((seen["basis"], seen["planned_usec"] // 10**6), ("user", end_sec), "the basis and the expected start")
    check(0 < seen["early_usec"] <= seen["likely_usec"] < seen["planned_usec"], "the spread is %s", seen)
    c.run("scancel", "-u", "root").ok()
