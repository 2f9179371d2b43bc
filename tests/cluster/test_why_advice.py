"""The advice of muster why works as it is printed, and its answer is about the task or the dependency that matters."""
import datetime
import json
import pty
import re
import shlex
import subprocess

from harness import USER, check, equal, local, test, wait_until
from test_explain import OPERATOR, has, wait_running, with_roles


@test(sizes="ci full", prolog=False)
def test_advice_as_printed(t):
    c = t.cluster(controllers=1, nodes=2, cpus=4, settings={"SelectTypeParameters": "CR_CPU_Memory", "KillWait": "1"})
    holder = c.sbatch("-wn1", "--gres=gpu:1", "--mem=10", "-t30", "--wrap", "sleep 300")
    wait_running(c, holder)
    gpus = re.search(r"Gres=gpu\S*:(\d+)", c.run("scontrol", "show", "node", "n1").ok().out)[1]
    cases = [("-n8 --mem=10", "NumTasks=7"), ("-wn1 --mem=10 --gres=gpu:" + gpus, "Gres=gpu:"), ("-wn1 --mem=0", "MinMemoryNode="),
             ("-wn1 -c4 --mem=10", "CPUsPerTask=3"), ("-wn1 -c4 --mem=10", "ReqNodeList="), ("-xn2 -c4 --mem=10", "ExcNodeList="),
             ("-N2 -c4 --mem=10", "NumNodes=1")]
    for options, key in cases:
        job = c.sbatch(*options.split(), "-t10", "--wrap", "true", user=USER)
        said = c.run("muster", "why", job, "--what-would-help", user=USER).ok().out
        commands = [line.split() for line in re.findall(r"^  (scontrol update .*) \(instead of ", said, re.M) if " " + key in line]
        check(commands, "no advice with %s for %s: %s", key, options, said)
        c.run(*commands[0], user=USER).ok()
        c.wait_ended(job)
        c.let_complete(job)
    # Only an operator can update this count, so the advice is a new submission.
    job = c.sbatch("-N2", "--ntasks-per-node=4", "--mem=10", "-t10", "--wrap", "true", user=USER)
    said = c.run("muster", "why", job, "--what-would-help", user=USER).ok().out
    check("--ntasks-per-node=3" in said and "TasksPerNode" not in said, "the advice for tasks per node: %s", said)
    c.run("scancel", job).ok()
    c.wait_ended(c.sbatch("-N2", "--ntasks-per-node=3", "--mem=10", "-t10", "--wrap", "true", user=USER))
    c.run("scancel", holder).ok()


@test(sizes="ci full", prolog=False)
def test_advice_spares_running_tasks(t):
    c = t.cluster(controllers=1, nodes=3, settings={"KillWait": "1"})
    array = c.sbatch("-a1-3", "-N2", "--exclusive", "-t10", "--wrap", "sleep 300", user=USER)

    def running():
        return sorted(c.run("squeue", "-h", "-tR", "-o%K:%D").ok().out.split())
    wait_until("the first task", 60, running)
    said = c.run("muster", "why", array, "--what-would-help", user=USER).ok().out
    c.run(*shlex.split(re.search(r"scontrol update .* NumNodes=1", said)[0]), user=USER).ok()
    wait_until("the second task", 60, lambda: len(running()) > 1)
    equal(running(), ["1:2", "2:1"], "the running tasks and their nodes")
    c.run("scancel", array).ok()


@test(sizes="ci full", prolog=False)
def test_advice_for_ineligible_jobs(t):
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    parent = c.sbatch("-H", "--wrap", "true")
    cases = [("--begin=now+1day", USER, r"(scontrol update JobId=\d+ StartTime=now) \(instead of \d{4}-"),
             ("-dafterok:%d" % parent, USER, r"(scontrol update JobId=\d+ Dependency=) \(instead of afterok:"),
             ("-H", USER, r"(scontrol release \d+): starts"), ("-H", "root", r"(scontrol release \d+) \(by an operator")]
    for option, user, pattern in cases:
        job = c.sbatch(option, "-t10", "--wrap", "true", user=USER)
        if user != USER:
            c.run("scontrol", "hold", job).ok()
        said = c.run("muster", "why", job, "--what-would-help", user=USER).ok().out
        advice = re.search(pattern, said)
        check(advice and "no single change" not in said and "is PENDING" not in said, "the answer for %s: %s", option, said)
        c.run(*advice[1].split(), user=user).ok()
        c.wait_ended(job)


@test(prolog=False)
def test_remedies_as_printed(t):
    """The first command after "What helps:" is all that the job needs."""
    c = t.cluster(controllers=1, nodes=1, cpus=4)

    def submit(options, script="true"):
        return c.sbatch("--mem=10", "-t5", "--wrap", script, *options.split(), user=USER)

    def follow_advice(job, user=USER):
        said = c.run("muster", "why", job, "--verbose", user=USER).ok().out
        advice = re.search(r"What helps: .*?(scontrol (release \S+|update( \w+=[^ ,)]*)+))", said)
        check(advice, "no command is advised: %s", said)
        c.run(*advice[1].split(), user=user).ok()

    def wait_until_gone(job):
        wait_until("the end of job %s" % job, 60, lambda: not c.run("squeue", "-hj", job).out)
    c.run("scontrol", "create", "PartitionName=closed", "Nodes=n1", "State=DOWN").ok()
    c.run("scontrol", "create", "ReservationName=later", "StartTime=now+1day", "Duration=10", "Nodes=n1", "Users=" + USER).ok()
    late, failed = submit("--begin=now+1hour"), submit("", "false")
    c.wait_ended(failed)
    for options in ("--begin=now+1hour", "--begin=now+1hour -a1-2", "-H", "-dafterok:%d" % late, "-dafterok:%d" % failed,
                    "-dafterok:%d" % submit("-H"), "--reservation=later", "-pclosed", "-n1 : --mem=10 -t5 --reservation=later"):
        job = submit(options)
        follow_advice(job, "root" if options == "-pclosed" else USER)
        wait_until_gone(job)
    array = submit("-a1-2%1", "[ $SLURM_ARRAY_TASK_ID = 2 ] || sleep 300")
    wait_until("the array's limit", 60, lambda: "JobArrayTaskLimit" in c.run("squeue", "-hj", array, "-o%r").out)
    follow_advice("%d_2" % array)
    wait_until_gone("%d_2" % array)
    c.run("scancel", late, array).ok()


@test(prolog=False)
def test_why_task_and_root(t):
    c = with_roles(t, controllers=1, nodes=1, cpus=4, settings={"KillWait": "1"})

    def why(job, *words):
        return c.run("muster", "why", job, *words, user=USER).ok().out

    def minutes_until(task):
        start = json.loads(why("%d_%d" % (array, task), "--json=2"))["expected_start_usec"] / 1e6
        return round((start - datetime.datetime.now().timestamp()) / 1200) * 20
    c.run("muster", "why", 9999).refused("Invalid job id specified: 9999")
    array = c.sbatch("-t20", "-a1-9%2", "--mem=10", "--wrap", "sleep 300", user=USER)
    wait_until("two running tasks", 60, lambda: len(c.run("squeue", "-h", "-tR").ok().out.splitlines()) == 2)
    equal([minutes_until(task) for task in (3, 6, 9)], [20, 40, 80], "the starts of tasks 3, 6 and 9")
    has(why("%d_9" % array), "Job %d_9 is expected to start" % array)
    held = c.sbatch("--begin=now+1hour", "--wrap", "true", user=USER)
    c.run("scontrol", "hold", held, user=OPERATOR).ok()
    has(why(held, "--what-would-help"), "scontrol release %d (by an operator or administrator): starts at" % held)
    job = c.sbatch("-dafterok:%d" % held, "--wrap", "true", user=USER)
    has(why(job), "afterok:%d, and job %d is held by %s." % (held, held, OPERATOR), "scontrol release %d by an operator" % held)
    job = c.sbatch("-dafterok:%d?afterok:%d_1" % (held, array), "-t5", "--mem=10", "--wrap", "true", user=USER)
    has(why(job).splitlines()[0], "is expected to start", "It depends on afterok:%d_1" % array)
    c.run("scancel", "-u", USER).ok()


@test(sizes="ci full", prolog=False)
def test_advice_by_time_saved(t):
    """No change starts the job at once: one waits for a GraceTime, and one for a shorter job."""
    settings = {"KillWait": "1", "AccountingStorageEnforce": "qos", "PreemptType": "preempt/qos", "PreemptMode": "CANCEL"}
    c = with_roles(t, controllers=1, nodes=2, settings=settings)
    for line in ("modify qos normal set gracetime=300", "add qos urgent preempt=normal", "modify user %s set qos+=urgent" % USER):
        c.run("sacctmgr", "-i", *line.split()).ok()
    for limit in ("-t120", "-t600"):
        wait_running(c, c.sbatch("--exclusive", limit, "--wrap", "sleep 300"))
    job = c.sbatch("-N2", "-t60", "--wrap", "true", user=USER)
    said = c.run("muster", "why", job, "--what-would-help", user=USER).ok().out
    advice = re.findall(r"JobId=\d+ (\S+) .*; saves (\d\d):(\d\d)", said)
    equal([(change, round(int(hours) + int(minutes) / 60)) for change, hours, minutes in advice],
          [("QOS=urgent", 10), ("NumNodes=1", 8)], said)
    why = json.loads(c.run("muster", "why", job, "--what-would-help", "--json=2").ok().out)
    equal((why["what_would_help"], len(why["what_would_help_later"])), ([], 2), "the changes for a start now, and later")
    c.run("scancel", "-u", "root," + USER).ok()


@test(sizes="ci full", prolog=False)
def test_sbatch_says_never(t):
    c = t.cluster(controllers=1, nodes=1)
    c.run("scontrol", "update", "partitionname=debug", "maxtime=1-0").ok()

    def on_terminal(*options):
        reader, writer = pty.openpty()
        with open(reader) as terminal, open(writer, "w") as stderr:
            subprocess.run(["sbatch", *options, "--wrap", "true"], env=local.environment(c.c), cwd=c.home, stdout=subprocess.DEVNULL,
                           stderr=stderr, check=True)
            print("end", file=stderr, flush=True)
            return "".join(iter(terminal.readline, "end\n"))
    has(wait_until("an answer in time", 60, lambda: on_terminal("-t3-0")), "can never start", "MaxTime=1-00:00:00", "What helps: ")
    equal([on_terminal("-t3-0", "-Q"), on_terminal("-t10", "-H")], ["", ""], "the messages with --quiet, and for a job that can start")
    equal(c.run("sbatch", "-t3-0", "--wrap", "true").ok().err, "", "the messages without a terminal")
