"""Who stopped a job, the tasks of an array, the undo of a whole command, and the help of muster's commands."""
import json
import os
import re

from harness import USER, check, equal, test, wait_until
from test_explain import OPERATOR, has, wait_running, with_roles


@test()
def test_why_names_authors(t):
    c = with_roles(t, controllers=1, nodes=1, cpus=4, settings={"KillWait": "1"})

    def why(*words):
        text = c.run("muster", "why", *words, user=USER).ok().out
        check("--as-of" in words or not re.search(r"(?<!, )@\d|None|uid|4294967", text), "internal names in %r", text)
        return text
    running = c.sbatch("--exclusive", "-t60", "--wrap", "sleep 300", user=USER)
    wait_running(c, running)
    wide, job = [c.sbatch("--exclusive", "-t300", "--wrap", "true", user=USER) for _ in range(2)]
    wait_until("the reason", 30, lambda: "is behind job %d" % wide in why(job))
    has(why(job).splitlines()[0], "Job %d is expected to start at " % job, "held by job %d, and" % running)
    has(why(job, "--as-of"), "As of @")
    c.run("scontrol", "hold", job, user=OPERATOR).ok()
    has(why(job), "has no expected start. It was held by %s at " % OPERATOR)
    c.run("scancel", job, wide).ok()
    check(re.search(r"It was cancelled at \S+ by root\.", why(job)), "the canceller is missing: %s", why(job))
    c.run("scontrol", "suspend", running).ok()
    has(why(running), "It was suspended at ", " by root, and goes on after scontrol resume %d." % running)
    c.run("scancel", running).ok()
    array = c.sbatch("-a0-2", "--wrap", "test $SLURM_ARRAY_TASK_ID != 1", user=USER)
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    has(why(running), "cancelled by root")
    equal(why(running).count("cancelled"), 1, "how often the cancellation is stated")
    has(why(array), "1 FAILED: %d_[1]" % array, "2 COMPLETED: %d_[0,2]" % array, "The rest is about %d_1 alone" % array)


@test(prolog=False)
def test_undo_whole_command(t):
    c = with_roles(t, controllers=1, nodes=1)
    c.run("muster", "undo", "--last", "--plan", user=USER).refused("nothing in the last 24 hours")
    for options in (["-a0-3"], [], []):
        c.sbatch("-H", *options, "--wrap", "true", user=USER)
    c.run("scancel", "-u", USER, user=USER).ok()
    places = [line.split()[0] for line in c.run("muster", "events", "--kind", "job_signal").ok().out.splitlines()]
    equal(len(places), 1, "the events of one scancel")
    equal(c.run("muster", "undo", places[0], "--plan").ok().out.count("would:"), 3, "the jobs restored from its event")
    c.run("muster", "undo", "--last", "--apply", user=USER).ok()
    equal(len(c.run("squeue", "-hr").ok().out.splitlines()), 6, "the restored tasks and jobs")
    job = c.sbatch("-H", "-t30", "--wrap", "true")
    c.run("scontrol", "update", "jobid=%d" % job, "timelimit=10").ok()
    has(c.run("muster", "undo", "--last", "--plan").ok().out, "would: job %d: TimeLimit: 00:10:00 -> 00:30:00" % job)
    for gpus in (8, 4):
        c.run("sacctmgr", "-i", "modify", "account", "lab", "set", "grptres=cpu=%d" % gpus).ok()
    said = c.run("muster", "undo", "--last", "--apply").ok().out
    has(said, "GrpTRES: cpu=4 -> cpu=8")
    has(c.run("muster", "audit", "acts").ok().out.splitlines()[-1], "(undo of %s)" % said.split(".")[0])
    has(c.run("scontrol", "top", job).err, "Job is in held state, pending scheduler release for job %d" % job)
    c.run("scancel", job).ok()
    c.run("scancel", "-u", USER).ok()


@test(prolog=False)
def test_options_of_a_period(t):
    """Each command that has --from for a time also has --to, and takes --since and --until for them."""
    c = t.cluster(controllers=1, nodes=1)
    c.wait_ended(c.sbatch("--wrap", "true"))
    c.run("scontrol", "update", "NodeName=n1", "State=DRAIN", "Reason=fans").ok()
    commands = ["events", "diff", "audit acts", "audit replay", "replay", "suspects", "idle-gpus", "interruptions", "forecast --score",
                "whatif", "log export out.log", "archive export out.archive"]
    for command in commands:
        for start, end in (("--from", "--to"), ("--since", "--until")):
            c.run("muster", *command.split(), start, "whenever", end, "now").refused("whenever")
            c.run("muster", *command.split(), start + "=now-1hour", end + "=whenever").refused("whenever")
    for start, end in (("--from", "--to"), ("--since", "--until")):
        has(c.run("muster", "audit", "acts", start, "now-1hour", end, "now+1hour").ok().out, "fans")
        equal(c.run("muster", "audit", "acts", start, "now-2hours", end, "now-1hour").ok().out.count("fans"), 0, "later actions")
        for until, started in (("now+1hour", 1), ("now-1hour", 0)):
            score = json.loads(c.run("muster", "forecast", "--score", start, "now-2hours", end, until, "--json").ok().out)
            equal(score["started"], started, "the jobs that started until " + until)


@test(prolog=False)
def test_help_and_verify(t):
    c = with_roles(t, controllers=1, nodes=1)
    verbs = c.muster_verbs()
    equal(verbs[0], "why", "the first command")
    listed = c.run("muster", "--help").ok().out
    equal(re.findall(r"^  ([\w-]+) .*\bverify\b", listed, re.M), ["verify"], "the commands that are said to verify")
    for verb in verbs:
        text = c.run("muster", verb, "--help").ok().out
        check(re.search(r"Examples:\n  .*muster %s\b" % verb, text), "the help of %s has no example", verb)
        check("Example:" not in text, "the help of %s has two lists of examples", verb)
    has(c.run("muster", "why", "--help").out, "--before OTHER\n            Explain why job OTHER started first")
    c.wait_ended(c.sbatch("--wrap", "true"))
    has(c.run("muster", "verify").ok().out, "all equal", "4 checks passed, 0 failed, 0 skipped.")
    has(c.run("muster", "verify", user=OPERATOR).ok().out, "3 checks passed, 0 failed, 1 skipped.")
    has(c.run("muster", "verify", user=USER).ok().out, "only operators", "1 checks passed, 0 failed, 3 skipped.")
    c.run("muster", "whatif", "--from", "now+1day").refused("--from is in the future")
    equal(c.run("muster", "verify", c.home).code, 1, "the exit code for a directory without a history")
    os.mkdir(os.path.join(c.home, "vacant"))
    done = c.run("muster", "verify", "vacant")
    check(done.code == 1 and "vacant" in done.err and "log range" not in done.err, "an empty directory: %s", done.err)
    for text, message in (("", "cannot verify notes: the file is empty"), ("text", "notes is not a capture file")):
        with open(os.path.join(c.home, "notes"), "w") as file:
            file.write(text)
        c.run("muster", "verify", "notes").refused(message)
