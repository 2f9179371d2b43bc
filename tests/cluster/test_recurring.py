"""scrontab and strigger."""
import json
import os
import struct
import time

from harness import SLOW, USER, check, equal, test, wait_until

HOUR, DAY = 3600, 86400
OTHER = "daemon"


def cron_jobs(c):
    """{name: record} of the scrontab jobs in the queue."""
    jobs = json.loads(c.run("squeue", "--json").ok().out)["jobs"]
    return {job["name"]: job for job in jobs if "CRON_JOB" in job["flags"] and job["job_state"] != ["CANCELLED"]}


def next_run(c, name):
    return cron_jobs(c)[name]["eligible_time"]["number"]


def lines(c, name):
    path = os.path.join(c.home, name)
    return c.read(path).splitlines() if os.path.exists(path) else []


def write_zone(path, offset, change, new_offset):
    """A time zone file (RFC 8536, version 1) with one change of the clock."""
    with open(path, "wb") as f:
        f.write(b"TZif" + bytes(16) + struct.pack(">6l", 0, 0, 0, 1, 2, 8) + struct.pack(">lB", change, 1)
                + struct.pack(">lBBlBB", offset, 0, 0, new_offset, 0, 4) + b"AAA\0BBB\0")


def cluster_before_change(t, local_sec, change_after_sec, shift_sec, table):
    """A cluster with TABLE whose clock soon shows LOCAL_SEC, and is shifted a little later. Gives it and that moment."""
    for margin in (8, 30, 90):
        moment = int(time.time() + margin * SLOW)
        offset = (local_sec - moment + DAY // 2) % DAY - DAY // 2
        os.environ["TZ"] = ":%s/zone%d" % (t.dir, margin)
        write_zone(os.environ["TZ"][1:], offset, moment + change_after_sec, offset + shift_sec)
        c = t.cluster("c%d" % margin, controllers=3, nodes=1, cpus=2, settings={"ScronParameters": "enable", "MinJobAge": "2"})
        c.run("scrontab", "-", stdin=table.format(home=c.home), user=USER, env={"CALLER": "leaked"}).ok()
        if time.time() < moment - 1:
            return c, moment
        c.run("scrontab", "-r", user=USER).ok()
    raise AssertionError("the cluster took too long to start")


def run_with_failovers(c, moment):
    """Kills the leader just before the entry "fixed" is due, and the next one while it runs."""
    equal(next_run(c, "fixed"), moment, "the first run")
    first = c.leader()
    time.sleep(max(0, moment - 0.2 - time.time()))
    c.kill(first)
    wait_until("the run", 60, lambda: lines(c, "fixed.log"))
    c.start(first)
    c.check_equal()
    c.kill(c.leader())
    c.script("", "go")
    wait_until("the end of the run", 60, lambda: cron_jobs(c)["fixed"]["job_state"] == ["PENDING"])
    equal(lines(c, "fixed.log"), [USER], "runs")
    job = cron_jobs(c)["fixed"]["job_id"]
    equal(c.run("sacct", "-DXnP", "-j", job, "-o", "State").ok().out.split(), ["COMPLETED", "PENDING"], "records")


FIXED = "#SCRON -J fixed -D {home}\n30 2 * * * echo $(id -un) $CALLER >> fixed.log; until test -e go; do sleep 0.1; done\n"


@test(sizes="ci full", seconds=300)
def test_scrontab_skipped_time(t):
    """At 02:00 the clock goes to 03:00."""
    c, moment = cluster_before_change(t, 2 * HOUR, 0, HOUR, FIXED)
    run_with_failovers(c, moment)
    equal(next_run(c, "fixed"), moment + DAY - HOUR // 2, "the next run")
    c.run("muster", "whatif", "--from", "now-1hour", "--set", "SchedulerType=sched/builtin").ok()


@test(sizes="ci full", seconds=300)
def test_scrontab_repeated_time(t):
    """A second after 02:30 the clock goes back an hour."""
    c, moment = cluster_before_change(t, 5 * HOUR // 2, 1, -HOUR, FIXED + "#SCRON -J hourly -D {home}\n30 * * * * true\n")
    run_with_failovers(c, moment)
    equal(next_run(c, "fixed"), moment + DAY + HOUR, "the next run of a fixed time")
    wait_until("the hourly entry to follow the clock", 30, lambda: next_run(c, "hourly") == moment + HOUR)


def reconfigure(c, line):
    c.script(c.read(c.dir + "/muster.conf") + line + "\n", "../muster.conf")
    c.run("scontrol", "reconfigure").ok()


@test()
def test_scrontab_commands(t):
    c = t.cluster(controllers=1, nodes=1)
    table = "#SCRON -t 5\nARG=secret\n#SCRON -J one\n@yearly /bin/echo $ARG\n0 0 1 1 *  /bin/true\n"
    c.run("scrontab", "-", stdin=table, user=USER).refused("ScronParameters=enable")
    reconfigure(c, "ScronParameters=enable,explicit_scancel")
    c.run("scrontab", "-l", user=USER).refused("no crontab for " + USER)
    c.run("scrontab", "-u", USER, c.script(table, "table")).ok()
    one = cron_jobs(c)["one"]
    equal((one["user_name"], one["cron"], one["state_reason"]), (USER, "@yearly", "BeginTime"), "the job")
    check('   CronJob=Yes CrontabSpec="@yearly"\n' in c.run("scontrol", "show", "job", one["job_id"]).ok().out, "scontrol show job")
    equal(c.run("squeue", "-h", "-O", "CronJob").ok().out.split(), ["Yes", "Yes"], "squeue")
    check("/bin/echo secret\n" in c.run("scontrol", "write", "batch_script", one["job_id"], "-", user=USER).ok().out, "the script")
    check("install crontab of nobody; submit job 1" in c.run("muster", "events", "--from", "@1", user=USER).ok().out, "the event")

    for words in (["scrontab", "-u", USER, "-l"], ["scrontab", "-u", USER, "-r"], ["scrontab", "-u", USER, "table"]):
        c.run(*words, user=OTHER).refused("permission denied")
    for words in (["squeue", "--json"], ["sacct", "-a", "--json"], ["muster", "events", "--from", "@1", "--json"]):
        check("secret" not in c.run(*words, user=OTHER).ok().out, "%s shows the command's arguments", words)
    c.run("sacctmgr", "-i", "add", "user", OTHER, "account=root", "adminlevel=operator").ok()
    equal(c.run("scrontab", "-u", USER, "-l", user=OTHER).ok().out, table, "the table for an operator")
    c.run("scrontab", "-u", USER, "-r", user=OTHER).refused("only root and SlurmUser")
    for bad, message in (("61 * * * * x", "line 2: invalid minute"), ("#SCRON -p none\n@daily x", "line 3: "),
                         ("#SCRON -t x\n@daily x", "line 3: Invalid --time"), ("#SCRON -d afterok:1\n@daily x", "singleton")):
        c.run("scrontab", "-", stdin="@daily good\n" + bad, user=USER).refused(message)
    c.run("scrontab", user=USER).refused("standard input is empty")
    equal(c.run("scrontab", "-l", user=USER).ok().out, table, "the table after refused changes")
    equal(sorted(job["job_id"] for job in cron_jobs(c).values()), [1, 2], "its jobs")

    before = next_run(c, "one")
    c.run("scontrol", "requeue", 1, user=USER).ok()
    check((next_run(c, "one") - before) // DAY in (365, 366), "requeue skips one run")
    c.run("scontrol", "update", "jobid=1", "timelimit=1", user=USER).refused("Cannot modify scrontab jobs")
    c.run("scancel", 1, user=USER).refused("Kill job error on job id 1: Cannot cancel scrontab jobs without --cron flag.")
    past = "@%d" % c.check_equal()[0]
    c.run("scancel", "--cron", 1, user=USER).ok()
    equal(c.run("scrontab", "-l", user=USER).ok().out,
          "#DISABLED: #SCRON -t 5\nARG=secret\n#DISABLED: #SCRON -J one\n#DISABLED: @yearly /bin/echo $ARG\n0 0 1 1 *  /bin/true\n",
          "the table")
    equal(c.run("scrontab", "-l", "--at", past, user=USER).ok().out, table, "the table before")

    editor = {"EDITOR": "sed -i -e 's/^#DISABLED: //' -e '$a bad'", "VISUAL": "", "TMPDIR": c.home}
    kept = c.run("scrontab", "-e", stdin="n\n", user=USER, env=editor)
    kept.refused("line 6: ")
    equal(c.read(kept.err.split()[-1]), table + "bad\n", "the refused edit")
    editor["EDITOR"] = c.script("#!/bin/sh\nif grep -q bad $1; then sed -i /bad/d $1; else %s $1; fi\n" % editor["EDITOR"])
    os.chmod(editor["EDITOR"], 0o755)
    c.run("scrontab", "-e", stdin="y\n", user=USER, env=editor).ok()
    equal(c.run("scrontab", "-l", user=USER).ok().out, table, "the table after a second try")

    c.stop("c1")
    c.start("c1")
    equal(sorted(job["job_id"] for job in cron_jobs(c).values()), [3, 4], "the jobs after a restart")
    c.run("scrontab", "-r", user=USER).ok()
    equal(cron_jobs(c), {}, "the jobs after -r")


@test()
def test_scrontab_retention(t):
    """An entry's script stays while that of an ordinary job of the same age is purged."""
    span = "0-00:00:02"
    c = t.cluster(controllers=1, nodes=1,
                  settings={"ScronParameters": "enable", "MinJobAge": "1", "MusterKeepScripts": span, "MusterKeepEnvironments": span})
    c.run("scrontab", "-", stdin="@yearly echo kept\n").ok()
    job = c.sbatch("--wrap", "true")
    c.wait_ended(job)

    def purged():
        c.run("scontrol", "update", "nodename=n1", "comment=%f" % time.time()).ok()  # Retention counts by the log's time.
        return "#!" not in c.run("sacct", "-j", job, "--batch-script").out

    wait_until("the ordinary script to be purged", 60, purged, pause=0.5)
    check("echo kept" in c.run("scontrol", "write", "batch_script", 1, "-").ok().out, "the entry's script is gone")


@test(seconds=180)
def test_strigger(t):
    c = t.cluster(controllers=3, nodes=2)
    program = c.script('#!/bin/sh\necho "$(id -un) $*" >> %s/ran\n' % c.home)
    os.chmod(program, 0o755)
    os.chmod(c.script("", "ran"), 0o666)
    expected = []

    def set_trigger(*words, label="", user=None):
        return c.run("strigger", "--set", *words, "--program", program + label, user=user)

    def wait_for(*more):
        expected.extend(more)
        wait_until("the programs %s" % (more,), 60, lambda: len(lines(c, "ran")) >= len(expected))
        equal(sorted(lines(c, "ran")), sorted(expected), "programs that ran")

    set_trigger("--down", user=USER).refused("slurm_set_trigger: Access/permission denied")
    reconfigure(c, "SlurmctldParameters=allow_user_triggers")
    job = c.sbatch("-t10", "-wn1", "--wrap", "sleep 600", user=USER)
    c.run("muster", "wait", job, "--state", "RUNNING").ok()
    set_trigger("--jobid", job, "--time", "--offset=-599", label=" time $(x)", user=USER).ok()
    set_trigger("--idle", "--offset=1", label=" idle").ok()
    wait_for("%s time $(x) %d" % (USER, job), "root idle n2")

    if c.leader() != "c1":
        c.run("scontrol", "takeover", "0").ok()
        wait_until("c1 to lead", 30, lambda: c.leader() == "c1")
    set_trigger("--jobid", job, "--fini", label=" fini", user=USER).ok()
    set_trigger("--down", "--flags=PERM", label=" down").ok()
    for event in ("primary_slurmctld_failure", "primary_slurmctld_resumed_operation", "backup_slurmctld_assumed_control"):
        set_trigger("--" + event).ok()
    past = "@%d" % c.check_equal()[0]
    c.run("scontrol", "update", "nodename=n2", "state=down", "reason=test").ok()
    wait_for("root down n2")
    c.kill("c1")
    wait_for("root backup_slurmctld_assumed_control", "root primary_slurmctld_failure")
    c.run("scancel", job).ok()
    c.start("c1")
    wait_for("%s fini %d" % (USER, job), "root primary_slurmctld_resumed_operation")

    equal([line.split()[3] for line in c.run("strigger", "--get", "-N").ok().out.splitlines()], ["down"], "what is left")
    equal(len(c.run("strigger", "--get", "-N", "--at", past).ok().out.splitlines()), 5, "triggers before")
    check("run trigger 4" in c.run("muster", "events", "--from", "@1").ok().out, "the run is no event")
    c.run("strigger", "--clear", "--id=4", user=USER).refused("permission denied")
    c.run("strigger", "--clear", "--user=root").ok()
    c.wait_ended(job)
    wait_for()


@test()
def test_scrontab_warns_of_ineffective_lines(t):
    c = t.cluster(controllers=1, nodes=1, settings={"ScronParameters": "enable"})
    table = "CRON_TZ=Asia/Tokyo\nMAILTO = me\nPATHS=x\n#SBATCH -t 4\n@yearly true\n#SCRON -t 4\n"
    said = c.run("scrontab", "-", stdin=table, user=USER).ok().err
    equal([" ".join(line.split()[1:5]) for line in said.splitlines()],
          ["warning: line 1: CRON_TZ", "warning: line 2: MAILTO", "warning: line 4: #SBATCH", "warning: line 6: #SCRON"], "the warnings")
    equal(c.run("scrontab", "-l", user=USER).ok().out, table, "the installed table")
    equal(c.run("scrontab", "-", stdin="#SCRON -t 4\n@yearly true\n", user=USER).ok().err, "", "warnings about a good table")
