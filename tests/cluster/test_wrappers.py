"""bsub, bjobs and bkill, and what qsub does beyond Slurm's. tests/compat/cases/pbs.txt compares qsub, qstat and qdel with Slurm's.

Expected values follow IBM's reference for LSF 10.1 and the manuals of PBS."""
import pathlib
import re

from harness import USER, check, equal, test, wait_until

TEXTS = ["a b", "it's", '"quoted"', "$HOME", "*", "", "a;b", "back\\slash", "naïve", "-n", "two\nlines"]


def bsub(c, *words, **more):
    said = c.run("bsub", *words, **more).ok().out
    found = re.fullmatch(r"Job <(\d+)> is submitted to (default )?queue <\w+>\.\n", said)
    check(found, "bsub printed %r", said)
    equal(bool(found[2]), "-q" not in words, "whether the queue is called the default one")
    return int(found[1])


def qsub(c, *words, **more):
    return int(c.run("qsub", *words, **more).ok().out)


def check_fields(c, job, expected, what):
    shown = c.run("scontrol", "show", "job", job).ok().out.replace("_*", "").split()
    equal([word for word in expected.split() if word not in shown], [], "missing for %s in %s" % (what, " ".join(shown)))


def wait_for_empty_queue(c):
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)


def variables(text):
    return dict(line.split("=", 1) for line in text.splitlines() if "=" in line)


def check_variables(text, **expected):
    seen = variables(text)
    equal({name: seen.get(name) for name in expected}, expected, "the job's variables")


def bjobs(c, *words, **more):
    return c.run("bjobs", "-noheader", *words, **more).ok().out.splitlines()


@test(prolog=False)
def test_bsub_options(t):
    c = t.cluster(controllers=1, nodes=2)
    first, array = bsub(c, "-H", "-J", "first", "true"), bsub(c, "-H", "-J", "first2[1-2]", "true")
    for words, expected in (
        (["-W", "1:30"], "TimeLimit=01:30:00"),
        (["-W", "90"], "TimeLimit=01:30:00"),
        (["-W48:00", "-rn"], "TimeLimit=2-00:00:00 Requeue=0"),
        (["-J", "name[1-9]%2"], "JobName=name ArrayTaskId=1-9%2"),
        (["-J", "name[1,4-8:2]"], "ArrayTaskId=1,4,6,8"),
        (["-n", "4", "-R", "span[ptile=2]"], "NumNodes=2-2 NumTasks=4"),
        (["-n", "2", "-R", "span[hosts=1] affinity[core(2)]"], "NumNodes=1-1 CPUs/Task=2"),
        (["-M", "307200"], "MinMemoryNode=300M"),
        (["-M", "0.25GB"], "MinMemoryNode=256M"),
        (["-n", "2", "-M", "153600", "-R", "select[mem>=300] rusage[mem=300]"], "MinMemoryNode=300M"),
        (["-R", "rusage[mem=50MB/task]"], "MinMemoryCPU=50M"),
        (["-gpu", "num=2:mode=exclusive_process"], "TresPerNode=gres/gpu:2"),
        (["-gpu", "-"], "TresPerNode=gres/gpu:1"),
        (["-gpu", "num=1/task:gmodel=test", "-n", "2"], "TresPerTask=gres/gpu:test=1"),
        (["-B", "-N", "-u", "someone"], "MailUser=someone MailType=BEGIN,END,FAIL"),
        (["-w", "done(%d) && ended('first2')" % first],
         "Dependency=afterok:%d(unfulfilled),afterany:%d(unfulfilled)" % (first, array)),
        (["-w", "exit(first) || started(%d[2])" % array],
         "Dependency=afternotok:%d(unfulfilled)?after:%d_2(unfulfilled)" % (first, array)),
        (["-w", "done(first2[2])"], "Dependency=afterok:%d_2(unfulfilled)" % array),
        (["-w", "ended(first2[1-2])"], "Dependency=afterany:%d_1(unfulfilled),afterany:%d_2(unfulfilled)" % (array, array)),
        (["-w", "first*"],
         "Dependency=afterok:%d(unfulfilled),afterok:%d(unfulfilled)" % (first, array)),
    ):
        check_fields(c, bsub(c, "-H", *words, "true"), expected, words)
    check_fields(c, bsub(c, "-b", "2040:3:4:5:06", "true"), "EligibleTime=2040-03-04T05:06:00", "-b")
    pathlib.Path(c.home, "lsf.conf").write_text("# units\nLSF_UNIT_FOR_LIMITS=MB\n")
    check_fields(c, bsub(c, "-H", "-M", "300", "true", env={"LSF_ENVDIR": c.home}), "MinMemoryNode=300M", "lsf.conf")
    pathlib.Path(c.home, "lsf.conf").write_text("LSF_UNIT_FOR_LIMITS=MB\n", "utf-16")
    check("UTF-16" in c.run("bsub", "-H", "-M", "300", "true", env={"LSF_ENVDIR": c.home}).ok().err, "no warning for lsf.conf")
    check("-M counts in KB" in c.run("bsub", "-H", "-M", "4000", "true").ok().err, "no warning for a limit of 4 MB")

    script = "\ufeff#BSUB -J 'two words' -W 2:00\n#BSUB -n 2\n#SBATCH --comment=kept\ntrue\n#BSUB -x\n"
    job = bsub(c, "-H", "-n", "1", stdin=script)
    check_fields(c, job, "TimeLimit=02:00:00 NumTasks=1 Comment=kept", "directives")
    equal(bjobs(c, "-o", "name", job), ["two words"], "the name")
    check_fields(c, bsub(c, "-H", c.script(script)), "TimeLimit=02:00:00", "a script as the command")
    check_fields(c, c.sbatch("-H", c.script("#!/bin/sh\n#BSUB -W 1:30\ntrue\n")), "TimeLimit=00:02:00", "sbatch")


@test(prolog=False)
def test_wrapper_refusals(t):
    c = t.cluster(controllers=1, nodes=1)
    for words, part in (
        (["bsub", "-Is", "bash"], "option -Is is not supported; use srun --pty bash"),
        (["bsub", "-env", "all", "true"], "option -env is not supported"),
        (["bsub", "-sla", "gold", "true"], "option -sla is not supported; remove it"),
        (["bsub", "-W", "1:30:00", "true"], '"1:30:00" is not [HOURS:]MINUTES'),
        (["bsub", "-J", "a[1-", "true"], "is not an array"),
        (["bsub", "-R", "order[ut]", "true"], "order[ut] is not supported"),
        (["bsub", "-R", "select[hname!=n1]", "true"], "select[hname!=n1] is not supported"),
        (["bsub", "-R", "rusage[mem=1", "true"], "lacks a closing bracket"),
        (["bsub", "-gpu", "num=1:mps=yes", "true"], '"mps=yes" is not supported'),
        (["bsub", "-M", "lots", "true"], '"lots" is not a size'),
        (["bsub", "-w", "done(1) && done(2) || done(3)", "true"], "cannot be mixed"),
        (["bsub", "-w", "exit(1, >2)", "true"], '"exit(1, >2)" is not supported'),
        (["bsub", "-w", "done(nobody)", "true"], 'no job named "nobody"'),
        (["bsub", "-q", "nowhere", "true"], "nowhere"),
        (["bsub", "-n"], "option -n needs a value"),
        (["bsub"], "the script is empty"),
        (["bjobs", "-l"], "option -l is not supported; use scontrol show job"),
        (["bjobs", "-o", "colour"], 'the field "colour" is not supported'),
        (["bkill"], "no job is named"),
        (["bkill", "1.0"], '"1.0" is not a job ID'),
        (["qsub", "-b", "y", "-l", "colour=red", "true"], 'the resource "colour=red" is not supported'),
        (["qsub", "-b", "y", "-l", "select=1:ncpus=1+1:ncpus=2", "true"], "the parts joined by + differ"),
        (["qsub", "-b", "y", "-l", "walltime=1h", "true"], "walltime must have the form"),
        (["qsub", "-b", "y", "-W", "depend=before:1", "true"], 'the dependency "before" is not supported'),
        (["qstat", "-x"], "option -x is not supported; use sacct"),
    ):
        c.run(*words).refused(part)
    for command, keyword in (("qsub", "#PBS"), ("bsub", "#BSUB")):
        for script, part in (("#!/bin/sh\n%s -Y\ntrue\n", "script line 2: option -Y is not supported"),
                             ("%s -q main\r\ntrue\r\n", "DOS or Mac line ends"),
                             ("%s \u2013q main\ntrue\n", "script line 1, which contains")):
            c.run(command, stdin=script % keyword).refused(part)
    equal(c.run("squeue", "-h", "-t", "all").ok().out, "", "jobs after the refusals")


@test(prolog=False)
def test_lsf_jobs(t):
    c = t.cluster(controllers=1, nodes=2)
    script = "#BSUB -J 'fit[2-3]%1' -n 3 -R span[ptile=2]\n#BSUB -M 50MB -o 100%.%J.%I\nenv; sed 's/^/slot /' $LSB_DJOB_HOSTFILE\n"
    array = bsub(c, stdin=script, user=USER)
    printer = c.script("#!/bin/sh\nprintf '<%s>' \"$@\"\n", "print arguments")
    plain = bsub(c, "-M", "50MB", printer, *TEXTS, "in.$LSB_JOBINDEX", ">", "the texts", user=USER)
    wait_for_empty_queue(c)
    output = c.read("100%%.%d.3" % array)
    check_variables(output, LSB_JOBID=str(array), LSB_JOBINDEX="3", LSB_JOBNAME="fit[3]", LSB_HOSTS="n1 n1 n2", LSB_MCPU_HOSTS="n1 2 n2 1",
                    LSB_DJOB_NUMPROC="3", LS_SUBCWD=c.home)
    equal(re.findall("^slot (.*)", output, re.M), ["n1", "n1", "n2"], "the host file")
    equal(c.read("the texts"), "".join("<%s>" % text for text in TEXTS + ["in.0"]), "the arguments")
    equal(bjobs(c, "-o", "jobid jobindex stat delimiter=';'", array, plain),
          ["%d;2;DONE" % array, "%d;3;DONE" % array, "%d;0;DONE" % plain], "the finished jobs")

    for option, expected in (("-o", "ran\n"), ("-o", "ran\nran\n"), ("-oo", "ran\n")):
        waited = c.run("bsub", "-K", "-m", "n2 n1", "-M", "50MB", option, "log", "echo ran; exit 7")
        equal((waited.code, waited.err, c.read("log")), (7, "<<Waiting for dispatch ...>>\n<<Job is finished>>\n", expected), "bsub -K")
    wait_for_empty_queue(c)
    equal(bjobs(c, "-d", "-o", "stat exit_code slots"), ["EXIT 7 1"] * 3, "root's finished jobs")


@test(prolog=False)
def test_bjobs_and_bkill(t):
    c = t.cluster(controllers=1, nodes=1)
    said = c.run("bjobs").ok()
    equal((said.out, said.err), ("", "No unfinished job found\n"), "an empty queue")
    queue = c.run("sinfo", "-h", "-o", "%R").ok().out.split()[0]
    command = "trap 'echo got >signal' USR1; echo >ready; while :; do sleep 0.1; done"
    running = bsub(c, "-q", queue, "-n", "2", "-J", "a_long_job_name", command)
    array, other = bsub(c, "-H", "-J", "held[1-3]", "true"), bsub(c, "-H", "true", user=USER)
    c.read("ready", 60)
    lines = c.run("bjobs").ok().out.splitlines()
    equal(lines[0], "JOBID   USER    STAT  QUEUE      FROM_HOST   EXEC_HOST   JOB_NAME   SUBMIT_TIME", "the headings")
    pattern = r"%-7d root    RUN   %-10s .{11} 2\*n1        \*_job_name \w{3} [ \d]\d \d\d:\d\d" % (running, queue)
    check(re.fullmatch(pattern, lines[1]), "the running job is %r", lines[1])
    equal([line.split()[2:7:4] for line in bjobs(c, "-w", "-p")], [["PSUSP", "held[%d]" % i] for i in (1, 2, 3)], "the held array")
    equal(bjobs(c, "-u", "all", "-J", "tr*", "-o", "id:-9 user"), ["%9d %s" % (other, USER)], "another user's job")
    equal(bjobs(c, "-J", "held[2-3]", "-o", "name"), ["held[2]", "held[3]"], "elements by their name")
    missing = c.run("bjobs", 999)
    equal((missing.code, missing.err), (255, "Job <999> is not found\n"), "an unknown job")

    denied = c.run("bkill", running, user=USER).refused("denied")
    equal(denied.out, "", "the output of a refused bkill")
    equal(c.run("bkill", "-s", "USR1", running).ok().out, "Job <%d> is being signaled\n" % running, "bkill -s")
    equal(c.wait_text("signal", "\n", 60), "got\n", "the signal")
    equal(c.run("bkill", "%d[2]" % array).ok().out, "Job <%d[2]> is being terminated\n" % array, "bkill of an element")
    equal(sorted(bjobs(c, "-o", "jobindex stat", array)), ["1 PSUSP", "2 EXIT", "3 PSUSP"], "the array")
    equal(c.run("bkill", 0).ok().out, "Job <%d> is being terminated\nJob <%d> is being terminated\n" % (running, array), "bkill 0")
    wait_until("only the other user's job", 60, lambda: bjobs(c, "-uall", "-o", "id") == [str(other)])
    c.run("bkill", running, 999).refused("Job <%d>: Job has already finished" % running, "Job <999>: No matching job found")

    c.run("scontrol", "create", "PartitionName=second", "Nodes=n1").ok()
    array = bsub(c, "-H", "-J", "some[1-7]", "true")
    for task, change in (1, "Partition=second"), (2, "JobName=renamed"), (5, "JobName=last"):
        c.run("scontrol", "update", "JobId=%d_%d" % (array, task), change).ok()
    left = set(range(1, 8))
    for words, named, gone in (
        (["-q", "second", 0], "[1]", {1}),
        (["-J", "renamed"], "[2]", {2}),
        (["-J", "some[3-4]"], "[3-4]", {3, 4}),
        (["-J", "last", array], "", {5}),
        (["-J", "some"], "", {6, 7}),
    ):
        equal(c.run("bkill", *words).ok().out, "Job <%d%s> is being terminated\n" % (array, named), "bkill %s" % words)
        left -= gone
        equal({int(line) for line in bjobs(c, "-o", "jobindex")}, left, "the elements after bkill %s" % words)


@test(sizes="ci full", prolog=False)
def test_bjobs_after_purge(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MinJobAge": "2"})
    job = bsub(c, "-M", "50MB", "exit 3")
    wait_until("the job to leave the queue", 90, lambda: not c.run("squeue", "-h", "-t", "all").ok().out)
    equal(bjobs(c, "-o", "stat exit_code", job), ["EXIT 3"], "the job from accounting")


@test(prolog=False)
def test_pbs_jobs(t):
    c = t.cluster(controllers=1, nodes=2)
    pathlib.Path(c.home, "logs").mkdir()
    pathlib.Path(c.home, "logs").chmod(0o777)
    script = "#PBS -N 'my job' -l nodes=2:ppn=2,mem=50mb,walltime=600\n#PBS -j oe -o logs\n#PBS -v ONE=1\n"
    script += "env; sed 's/^/slot /' $PBS_NODEFILE\n"
    array = qsub(c, "-t", "5", "-S", "/bin/sh", stdin=script, user=USER)
    python = c.script("#!/usr/bin/python3\nimport os, sys\n"
                      "print(ascii(sys.argv[1:]), os.getenv('PBS_ARRAYID'), os.environ['NCPUS'])\n")
    plain = qsub(c, "-l", "select=1:ncpus=2:mem=50mb", "-W", "depend=afterokarray:%d[].server" % array,
                 "-o", "host:%s/out.$PBS_JOBID" % c.home, python, "--", *TEXTS, user=USER, env={"PBS_ARRAYID": "inherited"})
    wait_for_empty_queue(c)
    output = c.read("logs/my job.o%d.5" % array)
    check_variables(output, PBS_JOBID=str(array), PBS_JOBNAME="my job", PBS_ARRAYID="5", PBS_ARRAY_INDEX="5", PBS_O_WORKDIR=c.home,
                    PBS_NP="4", PBS_NUM_NODES="2", PBS_NUM_PPN="2", PBS_WALLTIME="600", PBS_ENVIRONMENT="PBS_BATCH", ONE="1")
    equal(re.findall("^slot (.*)", output, re.M), ["n1", "n1", "n2", "n2"], "the node file")
    equal(c.read("out.%d" % plain), "%s None 2\n" % ascii(TEXTS), "the arguments and variables of a Python script")
    wait_until("the node file's removal", 60, lambda: not pathlib.Path(variables(output)["PBS_NODEFILE"]).exists())
    check("\texit_status = 0\n" in c.run("qstat", "-f", "%d.server" % plain).ok().out, "qstat -f has no exit status")

    crowded = qsub(c, "-l", "procs=100000,mem=50mb", "-j", "oe", "-o", "crowded", stdin="#SBATCH -O -N1\nwc -l <$PBS_NODEFILE\n")
    c.wait_ended(crowded)
    equal(c.read("crowded"), "512\n", "the slots of a node with far more tasks than CPUs")

    native = c.sbatch("--mem=50", "-o", "native", "--wrap", "env")
    c.wait_ended(native)
    check_variables(c.read("native"), SLURM_JOB_ID=str(native), PBS_JOBID=None, LSB_JOBID=None)
    waiting = qsub(c, "-a", "204003040506.07", "-b", "y", "true")
    check_fields(c, waiting, "EligibleTime=2040-03-04T05:06:07", "qsub -a")
    queue = c.run("sinfo", "-h", "-o", "%R").ok().out.split()[0]
    check("Job Id:\t%d\n" % waiting in c.run("qstat", "-f", "-1", queue).ok().out, "the job is not listed in its queue")
    wait_until("the state W", 60, lambda: c.run("qstat", waiting).ok().out.split()[-2] == "W")


@test(sizes="ci full", build="plain", prolog=False)
def test_wrappers_join_long_lists(t):
    """Each list of 30,000 items would need a gigabyte if it were copied for each item."""
    c = t.cluster(controllers=1, nodes=1)
    items = ["%d" % k for k in range(10000, 40000)]
    scripts = [("qsub", "#PBS -W depend=afterok:" + ":".join(items)),
               ("qsub", "#PBS -W depend=" + ",".join("after:" + item for item in items)),
               ("qsub", "#PBS -l nodes=1:f" + ":f".join(items)),
               ("qsub", "#PBS -l nodes=n" + "+n".join(items)),
               ("qsub", "\n".join("#PBS -v V%s=1" % item for item in items) + "\n#PBS -q absent"),
               ("bsub", '#BSUB -q "q%s"' % " q".join(items)),
               ("bsub", '#BSUB -m "n%s"' % " n".join(items)),
               ("bsub", '#BSUB -R "select[f%s]"' % " && f".join(items)),
               ("bsub", "#BSUB -b " + ":".join(items))]
    for command, lines in scripts:
        said = c.run("prlimit", "--data=%d" % (200 << 20), command, stdin="#!/bin/sh\n%s\ntrue\n" % lines, user=USER)
        check(said.code > 0 and said.err.startswith(command), "%s... ends with %s: %s", lines[:30], said.code, said.err[:200])
