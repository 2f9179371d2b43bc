"""scontrol update: fields of jobs, nodes and partitions, and what is refused."""
import re
from datetime import datetime

from harness import USER, check, equal, test, wait_until


def shown(c, *words):
    """What scontrol show says of one thing, as a dictionary."""
    return dict(pair.split("=", 1) for pair in re.findall(r"\S+=\S*", c.run("scontrol", "-o", "show", *words).ok().out))


@test(build="plain")
def test_update(t):
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "2"})
    # A job that waits, held so that nothing moves.
    job = c.sbatch("-H", "-n2", "-t", "60", "-J", "first", "--wrap", "true", user=USER)

    def update(*words, user=None):
        return c.run("scontrol", "update", "JobId=%d" % job, *words, user=user)

    update("JobName=second", "TimeLimit=30", "TimeMin=10", "NumTasks=1", "CPUsPerTask=2", "Comment=none of it", "Requeue=0",
           "MinMemoryNode=10", "MailUser=someone", "MailType=END", "StdOut=/tmp/other-%j", "WorkDir=/", "ExcNodeList=n2", "ReqNodeList=n1",
           "Extra=words", "StartTime=now+1hour", user=USER).ok()
    update("Contiguous=yes", "OverSubscribe=yes", "Deadline=now+2days").ok()
    row = shown(c, "job", job)
    for key, value in {"JobName": "second", "TimeLimit": "00:30:00", "TimeMin": "00:10:00", "CPUs/Task": "2", "Requeue": "0", "Contiguous": "1", "MinMemoryNode": "10M",
                       "MailUser": "someone", "StdOut": "/tmp/other-%d" % job, "Extra": "words", "WorkDir": "/", "ExcNodeList": "n2", "ReqNodeList": "n1"}.items():
        equal(row.get(key), value, key)
    check(row["StartTime"] != "Unknown" and row["Deadline"] != "N/A", "the times are %s, %s", row["StartTime"], row["Deadline"])
    update("TimeLimit-=10", "MinMemoryNode=0", "ExcNodeList=", "ReqNodeList=", "MailUser=", "Nice=20", user=USER).ok()
    row = shown(c, "job", job)
    equal((row["TimeLimit"], row["ExcNodeList"], row["ReqNodeList"], row["Nice"]), ("00:20:00", "(null)", "(null)", "20"), "fields taken back")
    update("NumCPUs=2", user=USER).ok()
    equal(shown(c, "job", job)["NumTasks"], "1", "tasks of two CPUs each")
    for words, piece in ((["Nice=-5"], "Access/permission denied"), (["AdminComment=x"], "Access/permission denied"),
                         (["SiteFactor=1"], "Access/permission denied"), (["Partition=nosuch"], "Invalid partition name specified"),
                         (["NumCPUs=3"], "no whole number of tasks"), (["EndTime=now+1hour"], "Job is pending execution"), (["QOS=nosuch"], "Invalid qos specification"),
                         (["Features=nosuch"], "Invalid feature specification"), (["UserID=root"], "owner of a job cannot be changed"), (["BurstBuffer=x"], "has no burst buffers"),
                         (["Nonsense=1"], "Update of this parameter is not supported: Nonsense=1"), (["MinCPUsNode=99"], "CPU count per node can not be satisfied"), ([], "No changes specified")):
        done = update(*words, user=USER)
        check(done.code == 1 and piece in done.err, "update %s: %d %r", words, done.code, done.err)
    # Jobs by name, of one user.
    c.run("scontrol", "update", "JobName=second", "UserID=%s" % USER, "Comment=by-name").ok()
    equal(shown(c, "job", job)["Comment"], "by-name", "the comment given by name")
    check("No jobs with name 'nosuch'" in c.run("scontrol", "update", "JobName=nosuch", "Comment=x").err, "a name that no job has")
    # A job that runs.
    job = c.sbatch("-t", "60", "--wrap", "sleep 100", user=USER)
    c.states(job)
    c.run("muster", "wait", job, "--state", "RUNNING").ok()
    update("TimeLimit-=10", "Comment=runs", user=USER).ok()
    update("EndTime=now+2hours").ok()
    row = shown(c, "job", job)
    check(row["Comment"] == "runs" and row["TimeLimit"].startswith("02:0"), "the running job reads %s, %s", row["Comment"], row["TimeLimit"])
    done = update("NumNodes=2")
    check(done.code == 1 and "Requested operation not supported" in done.err, "a running job is given nodes: %r", done.err)
    c.run("scancel", job).ok()
    # More nodes than there are.
    check("Requested node configuration is not available" in c.run("sbatch", "-N9", "--wrap", "true").err, "a job of nine nodes is taken")


@test(build="plain", sizes="ci full")
def test_update_shrink_is_no_failure(t):
    c = t.cluster(controllers=1, nodes=3)
    script = c.script("""#!/bin/bash
shrink() {
    srun --no-kill -N2 -n2 -w "$1" bash -c '[ $SLURM_PROCID = 1 ] && touch up.$SLURM_STEP_ID && exec sleep 100
        until [ -e up.$SLURM_STEP_ID ]; do sleep 0.1; done; exec scontrol update "$@"' - "${@:2}"
}
shrink n1,n3 NodeName=n3 State=DOWN Reason=test
shrink n1,n2 JobId=$SLURM_JOB_ID NumNodes=1
exit 0
""")
    done = c.run("salloc", "-N3", "--no-kill", "bash", script)
    check(done.code == 0 and "n2: task 1: Terminated" in done.err, "the second step did not lose n2: %s", done.err)
    equal(set(re.findall(r"Node failure on (\w+)", done.err)), {"n3"}, "the nodes that are reported as failed")


@test(build="plain")
def test_update_nodes(t):
    c = t.cluster(controllers=1, nodes=2)

    def update(*words, user=None):
        return c.run("scontrol", "update", *words, user=user)

    update("NodeName=n1", "Comment=rack 4", "Extra=e", "InstanceId=i-1", "InstanceType=t", "Weight=7", "Features=fast,new").ok()
    row = shown(c, "node", "n1")
    equal([row[key] for key in ("Extra", "InstanceId", "InstanceType", "Weight", "AvailableFeatures")], ["e", "i-1", "t", "7", "fast,new"], "what was noted of n1")
    check("Comment=rack 4" in c.run("scontrol", "show", "node", "n1").ok().out, "the comment of n1")
    update("NodeName=n1", "Comment=").ok()
    check("Comment=" not in c.run("scontrol", "show", "node", "n1").ok().out, "the comment stays")
    update("NodeName=n2", "State=DRAIN", "Reason=disk", "ResumeAfter=100000", "ReasonUid=%s" % USER).ok()
    text = c.run("scontrol", "show", "node", "n2").ok().out
    check("Reason=disk [%s@" % USER in text and "ResumeAfterTime=None" not in text, "n2 reads %s", text)
    update("NodeName=n2", "State=RESUME").ok()
    check("ResumeAfterTime=None" in c.run("scontrol", "show", "node", "n2").ok().out, "n2 resumes twice")
    for words, piece in ((["State=POWER_DOWN"], "Power saving is not enabled"), (["NodeAddr=x;"], "no host name or address"), (["Gres=gpu:9"], "can only be kept or set to 0"),
                         (["Weight=x"], "Invalid input: Weight=x"), (["Nonsense=1"], "Update of this parameter is not supported: Nonsense=1"), ([], "No changes specified")):
        done = update("NodeName=n1", *words)
        check(done.code == 1 and piece in done.err, "update n1 %s: %d %r", words, done.code, done.err)
    # Partitions: words of their line.
    part = shown(c, "partition")["PartitionName"]
    update("PartitionName=%s" % part, "MaxTime=2:00:00", "DefMemPerCPU=100", "AllowAccounts=a,b", "PriorityTier=5", "Hidden=YES", "MaxNodes=1", "TRESBillingWeights=CPU=2.0",
           "DefCpuPerGPU=3", "LLN=YES", "ReqResv=NO", "MinNodes=1").ok()
    row = shown(c, "partition", part)
    equal([row[key] for key in ("MaxTime", "DefMemPerCPU", "AllowAccounts", "PriorityTier", "Hidden", "MaxNodes", "JobDefaults", "LLN")],
          ["02:00:00", "100", "a,b", "5", "YES", "1", "DefCpuPerGPU=3", "YES"], "the partition")
    equal(row["TRESBillingWeights"], "CPU=2.0", "the weights")
    update("PartitionName=%s" % part, "MaxTime=UNLIMITED", "DefMemPerNode=50", "AllowAccounts=ALL", "MaxNodes=UNLIMITED", "Hidden=NO", "TRESBillingWeights=", "Nodes-=n2").ok()
    row = shown(c, "partition", part)
    equal([row.get(key) for key in ("MaxTime", "DefMemPerNode", "AllowAccounts", "MaxNodes", "Hidden", "TRESBillingWeights", "Nodes", "TotalNodes")],
          ["UNLIMITED", "50", "ALL", "UNLIMITED", "NO", None, "n1", "1"], "the partition, taken back")
    update("PartitionName=%s" % part, "Nodes+=n2").ok()
    equal(shown(c, "partition", part)["TotalNodes"], "2", "its nodes")
    for words, piece in ((["QOS=nosuch"], "Invalid qos specification"), (["State=ASLEEP"], "Acceptable State values are"), (["Nodes=n9"], "Invalid node name specified"),
                         (["MaxTimes=5"], "did you mean MaxTime"), (["MaxNodes=x"], "Invalid input: MaxNodes=x")):
        done = update("PartitionName=%s" % part, *words)
        check(done.code == 1 and piece in done.err, "update partition %s: %d %r", words, done.code, done.err)
    c.run("scontrol", "create", "partition", "PartitionName=more", "Nodes=n1", "MaxTime=10").ok()
    equal(shown(c, "partition", "more")["MaxTime"], "00:10:00", "the new partition's limit")
    c.run("scontrol", "delete", "partition=more").ok()
    equal(c.run("scontrol", "show", "partition", "more").code, 1, "a partition that is gone")
    for words, piece in ((["create", "nodename=x"], "State=FUTURE"), (["delete", "nodename=n1"], "not dynamic"), (["update", "StepId=1.0", "TimeLimit=5"], "Invalid job id"),
                         (["show"], "too few arguments for keyword:show")):
        done = c.run("scontrol", *words)
        check(done.code == 1 and piece in done.err, "scontrol %s: %d %r", words, done.code, done.err)


@test(build="plain")
def test_show_cluster(t):
    c = t.cluster(controllers=1, nodes=2)
    equal(c.run("scontrol", "show", "topology").ok().err, "scontrol: error: No topology information available\n", "a flat topology")
    c.run("scontrol", "show", "daemons").ok()
    text = c.run("scontrol", "show", "slurmd", env={"SLURMD_NODENAME": "n1"}).ok().out
    check(re.search(r"^Active Steps +=", text) and re.search(r"^Hostname +=\s*n1$", text, re.M), "slurmd of n1 reads %r", text)
    check("not a node" in c.run("scontrol", "show", "slurmd", env={"SLURMD_NODENAME": "n9"}).err, "slurmd of a host that is no node")
    for words in (["account", "lab"], ["user", USER, "account=lab"]):
        c.run("sacctmgr", "-i", "add", *words).ok()
    c.run("sacctmgr", "-i", "modify", "account", "lab", "set", "GrpTRES=cpu=7", "GrpJobs=3").ok()
    job = c.sbatch("-A", "lab", "-n1", "--wrap", "sleep 100", user=USER)
    c.run("muster", "wait", job, "--state", "RUNNING").ok()
    text = c.run("scontrol", "show", "assoc_mgr").ok().out
    lab = text.split("Account=lab UserName= ")[1]
    check(text.startswith("Current Association Manager state\n") and "UserName=%s(" % USER in text and "QOS=normal(" in text, "assoc_mgr reads %r", text)
    check("GrpJobs=3(1)" in lab.split("Account=")[0] + lab and "GrpTRES=cpu=7(1)" in lab, "the limits of lab read %r", lab[:600])
    c.run("scancel", job).ok()
    check("invalid entity:nonsense for keyword:show" in c.run("scontrol", "show", "nonsense").err, "an unknown word")


@test(build="plain")
def test_wishes(t):
    """Where a job runs: preferred nodes, the node of its script, hosts that may submit, the partition that stands in."""
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "2"})
    part = shown(c, "partition")["PartitionName"]
    c.run("scontrol", "update", "NodeName=n2", "Features=fast").ok()

    def ran(*words):
        job = c.sbatch(*words)
        c.wait_ended(job)
        return job, shown(c, "job", job)

    job, row = ran("--prefer=fast", "-n1", "--wrap", "true")
    equal((row["NodeList"], row["Prefer"]), ("n2", "fast"), "the node preferred")
    job, row = ran("-N2", "-n2", "-C", "fast*1", "--batch=fast", "-o", "lead-%j", "--wrap", "echo script on $SLURMD_NODENAME; srun -l sh -c 'echo $SLURMD_NODENAME'")
    equal((row["BatchHost"], row["JobState"]), ("n2", "COMPLETED"), "the node of the script")
    lines = sorted(c.read("lead-%d" % job).splitlines())
    equal(lines[-1], "script on n2", "where the script ran")
    equal(sorted(line.split(": ")[1] for line in lines[:-1]), ["n1", "n2"], "where the tasks ran")
    # Weights choose nodes, but do not order them.
    c.run("scontrol", "update", "NodeName=n1", "Weight=9").ok()
    job, row = ran("-N2", "-n2", "-o", "heavy-%j", "--wrap", "srun -l sh -c 'echo $SLURM_NODEID $SLURMD_NODENAME'")
    equal((row["BatchHost"], row["JobState"]), ("n1", "COMPLETED"), "the first node")
    equal(sorted(c.read("heavy-%d" % job).splitlines()), ["0: 0 n1", "1: 1 n2"], "the order of the nodes")
    for words in (["--hint=nomultithread"], ["--gres-flags=enforce-binding", "--gres=gpu:test:1"], ["--gres-flags=disable-binding"], ["--time-min=1", "-t5"]):
        equal(ran("-n1", *words, "--wrap", "true")[1]["JobState"], "COMPLETED", "a job with %s" % words)
    c.run("scontrol", "update", "PartitionName=%s" % part, "AllocNodes=elsewhere").ok()
    check("Access/permission denied" in c.run("sbatch", "--wrap", "true").err, "a host that may not submit")
    c.run("scontrol", "update", "PartitionName=%s" % part, "AllocNodes=ALL").ok()
    c.run("scontrol", "create", "PartitionName=side", "Nodes=n1", "Alternate=%s" % part, "State=DRAIN").ok()
    equal(ran("-n1", "-p", "side", "--wrap", "true")[1]["Partition"], part, "the partition that stands in")


SHRINK = """#!/bin/bash
touch tasks
srun -N3 -n3 --overlap sh -c 'echo >>tasks; exec sleep 300' &
srun -N1 -n1 --overlap -w n1 sh -c 'echo >>tasks; exec sleep 300' &
until [ $(wc -l <tasks) = 4 ]; do sleep 0.1; done
scontrol update JobId=$SLURM_JOB_ID NodeList=n1,n3
. ./slurm_job_${SLURM_JOB_ID}_resize.sh
wait %1
kill -0 %2 && echo "the step on n1 goes on"
echo "nodes $SLURM_JOB_NUM_NODES $SLURM_JOB_NODELIST ${SLURM_NTASKS:-unset}"
srun -N2 -n2 --overlap bash -c 'echo "task on $SLURMD_NODENAME of $SLURM_JOB_NODELIST"'
srun -N3 -n3 true
exit 0
"""


@test(build="plain")
def test_shrink(t):
    c = t.cluster(controllers=1, nodes=3, settings={"KillWait": "2"})
    job = c.sbatch("-N3", "--exclusive", "-t", "10", "-D", c.home, "-o", "out", c.script(SHRINK))
    other = c.sbatch("-N1", "-w", "n2", "-t", "1", "--wrap", "true")
    c.wait_ended(job, other)
    text = c.read("out")
    for piece in ("To reset Slurm environment variables, execute", "the step on n1 goes on", "nodes 2 n[1,3] unset", "task on n1 of n[1,3]", "task on n3 of n[1,3]",
                  "Only allocated 2 nodes asked for 3"):
        check(piece in text, "%r is not in %s", piece, text)
    rows = c.run("sacct", "-D", "-X", "-n", "-P", "-j", job, "-o", "State,NNodes,NodeList").ok().out.split()
    equal(sorted(rows), ["COMPLETED|2|n[1,3]", "RESIZING|3|n[1-3]"], "the records of the job")


@test(sizes="ci full", build="plain")
def test_shrink_after_suspension(t):
    """Only the record in whose time a job was suspended counts that time."""
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "2"})
    job = c.sbatch("-N2", "-t", "10", "-o", "/dev/null", "--wrap", "sleep 300")

    def records(*fields):
        lines = c.run("sacct", "-D", "-X", "-n", "-P", "-j", job, "-o", ",".join(("State",) + fields)).ok().out.splitlines()
        return {line.split("|")[0].split()[0]: line.split("|")[1:] for line in lines}

    wait_until("the suspension", 60, lambda: c.run("scontrol", "suspend", job).code == 0)
    wait_until("two seconds of suspension", 60, lambda: records("Suspended")["SUSPENDED"][0] >= "00:00:02")
    c.run("scontrol", "resume", job).ok()
    c.run("scontrol", "update", "JobId=%s" % job, "NumNodes=1").ok()
    wait_until("a second of running", 60, lambda: int(records("ElapsedRaw")["RUNNING"][0]) >= 1)
    c.run("scancel", job).ok()
    c.wait_ended(job)
    rows = records("Suspended", "Start", "End", "ElapsedRaw")
    suspended, start, end, elapsed = rows["CANCELLED"]
    check(rows["RESIZING"][0] >= "00:00:02", "the first record has the suspension: %s", rows)
    equal(suspended, "00:00:00", "the suspension of the second record")
    equal(int(elapsed), (datetime.fromisoformat(end) - datetime.fromisoformat(start)).seconds, "its elapsed time")


@test(sizes="ci full", prolog=False)
def test_updated_hardware_outlasts_restarts(t):
    c = t.cluster(controllers=1, nodes=2)
    c.run("scontrol", "update", "NodeName=ALL", "Features=a,b").ok()
    configured = shown(c, "node", "n1")["Gres"]
    c.run("scontrol", "update", "NodeName=n1", "ActiveFeatures=a", "Gres=gpu:0").ok()
    for name in ("c1", "n1"):
        c.stop(name)
        c.start(name)
    c.leader()
    for option, node in (("-Ca", "n1"), ("-Cb", "n2"), ("--gres=gpu:1", "n2")):
        equal(c.run("srun", option, "-w", node, "printenv", "SLURMD_NODENAME").ok().out, node + "\n", "the node for " + option)
    for option in ("-Cb", "--gres=gpu:1"):
        c.run("srun", option, "-w", "n1", "true").refused("Requested node configuration is not available")
    c.wait_idle()
    c.run("scontrol", "reconfigure").ok()
    equal(shown(c, "node", "n1")["Gres"], configured, "the GRES after a reconfiguration")


@test(sizes="ci full", prolog=False)
def test_listjobs_without_controller(t):
    c = t.cluster(controllers=1, nodes=1)
    job = c.sbatch("-o", "/dev/null", "--wrap", "sleep 600")
    wait_until("the batch step", 30, lambda: "batch" in c.run("scontrol", "liststeps").ok().out)
    c.stop("c1")
    equal(c.run("scontrol", "listjobs").ok().out.split(), ["JOBID", str(job)], "the local jobs")
    c.start("c1")
    c.stop("n1")
    c.run("scontrol", "listjobs").refused("agent")
    c.start("n1")
    c.run("scancel", job).ok()
    c.wait_ended(job)
