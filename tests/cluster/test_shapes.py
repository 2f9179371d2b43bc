"""What a job may ask of nodes, as its user sees it."""
from harness import USER, check, equal, test, wait_until


def shown(c, job):
    """The keys of scontrol show job."""
    words = c.run("scontrol", "show", "job", "-d", job).ok().out.split()
    return dict(w.split("=", 1) for w in words if "=" in w)


@test()
def test_gpu_counts(t):
    """GPUs for the whole job, each task and each node: what is given, shown and set in the environment."""
    c = t.cluster(controllers=1, nodes=2, cpus=4, gpus=2)
    script = "env | grep -E '^SLURM_(JOB_GPUS|GPUS|TRES_PER|CPUS_PER|MEM_PER|NTASKS|JOB_NUM|CPUS_ON)' | sort > env.$SLURM_JOB_ID; sleep 0.1"
    runs = {
        "job": (["-G", "3", "--cpus-per-gpu=1", "--mem-per-gpu=20"],
                {"SLURM_GPUS": "3", "SLURM_CPUS_PER_GPU": "1", "SLURM_MEM_PER_GPU": "20", "SLURM_JOB_NUM_NODES": "2", "SLURM_GPUS_ON_NODE": "2"},
                {"TresPerJob": "gres/gpu:3", "CpusPerTres": "gres/gpu:1", "MemPerTres": "gres/gpu:20", "NumNodes": "2", "NumCPUs": "4"}),
        "task": (["-n2", "--gpus-per-task=1", "-c2", "--mem=20"],
                 {"SLURM_GPUS_PER_TASK": "1", "SLURM_TRES_PER_TASK": "cpu=2,gres/gpu=1", "SLURM_NTASKS": "2", "SLURM_JOB_GPUS": "0,1", "SLURM_CPUS_ON_NODE": "4"},
                 {"TresPerTask": "cpu=2,gres/gpu=1", "NumNodes": "1", "NumCPUs": "4"}),
        "node": (["-N2", "--gpus-per-node=1", "--ntasks-per-node=2", "--mem=20"],
                 {"SLURM_GPUS_PER_NODE": "1", "SLURM_NTASKS_PER_NODE": "2", "SLURM_NTASKS": "4", "SLURM_GPUS_ON_NODE": "1"},
                 {"TresPerNode": "gres/gpu:1", "NumNodes": "2", "NumTasks": "4"}),
    }
    for name, (words, env, keys) in runs.items():
        job = c.sbatch("-J", name, "-o", "/dev/null", *words, "--wrap", script, user=USER)
        equal(c.wait_ended(job)[job], ("COMPLETED", "0:0", name), "the job by " + name)
        have = dict(line.split("=", 1) for line in c.read("env.%d" % job).splitlines())
        for key, value in env.items():
            equal(have.get(key), value, "%s of the job by %s" % (key, name))
        row = shown(c, job)
        for key, value in keys.items():
            equal(row.get(key), value, "%s of the job by %s" % (key, name))
        total = "3" if name == "job" else "2"
        check("gres/gpu=" + total in c.run("sacct", "-nPX", "-j", job, "-o", "AllocTRES").ok().out, "sacct does not count %s GPUs", total)
    refused = c.run("sbatch", "-G", "9", "--wrap", "true", user=USER)
    equal(refused.code, 1, "exit of a request for too many GPUs")
    check("Requested node configuration is not available" in refused.err, "it says %r", refused.err)
    waiting = c.sbatch("-G", "2", "--mem-per-gpu=30", "-H", "--wrap", "true", user=USER)
    out = c.run("squeue", "-h", "-j", waiting, "-O", "tres-per-job,tres-per-task,tres-alloc:60").ok().out.split()
    equal(out, ["gres/gpu:2", "N/A", "cpu=1,mem=60M,node=1,billing=1,gres/gpu=2"], "squeue's columns")
    for flags in [], ["--gres-flags=allow-task-sharing"]:
        seen = c.run("srun", "-N1", "-n2", "--gpus-per-task=1", "--mem=20", *flags, "sh", "-c", "echo $CUDA_VISIBLE_DEVICES", user=USER).ok().out.split()
        equal(sorted(seen), ["0", "1"], "the GPUs of two tasks with %s" % flags)
    c.run("scancel", waiting).ok()


@test(sizes="ci full")
def test_node_counts(t):
    """Ranges of nodes, features with counts, nodes side by side."""
    c = t.cluster(controllers=1, nodes=3, cpus=2, gpus=0)
    c.run("scontrol", "update", "nodename=n1", "features=big,fast").ok()
    c.run("scontrol", "update", "nodename=n2", "features=fast").ok()
    wait_until("the features known", 10, lambda: "big" in c.run("sinfo", "-h", "-o", "%f").ok().out)
    for words, nodes in ((["-N1-2"], "n[1-2]"), (["-N1-3", "--use-min-nodes"], "n1"), (["-N2", "-C", "[big|fast]"], "n[1-2]"),
                         (["-N2", "-C", "big*1"], "n[1-2]"), (["-N2", "--contiguous", "-x", "n1"], "n[2-3]"),
                         (["-n3", "--spread-job"], "n[1-3]")):
        job = c.sbatch("-J", "x", "-o", "/dev/null", "--mem=20", *words, "--wrap", "true", user=USER)
        equal(c.wait_ended(job)[job][0], "COMPLETED", "the job with %s" % words)
        equal(shown(c, job)["NodeList"], nodes, "nodes of the job with %s" % words)
    bad = c.run("sbatch", "-C", "nosuch", "--wrap", "true", user=USER)
    check("Invalid feature specification" in bad.err, "an unknown feature: %r", bad.err)
    bad = c.run("sbatch", "-N2", "--contiguous", "-x", "n2", "--wrap", "true", user=USER)
    check("Requested node configuration is not available" in bad.err, "nodes that are no neighbours: %r", bad.err)


@test(sizes="ci full")
def test_shared_cpus(t):
    """Two jobs on one CPU at the same time, where the partition says so; a third waits."""
    c = t.cluster(controllers=1, nodes=1, cpus=1, gpus=0,
                  settings={"PartitionName": "both Nodes=n1 OverSubscribe=FORCE:2 OverTimeLimit=7 MaxTime=INFINITE State=UP"})
    script = "touch here.%s; until [ -e here.%s ] && [ -e go ]; do sleep 0.1; done"
    words = ("-p", "both", "-o", "/dev/null", "--mem=20", "--wrap")
    first = c.sbatch(*words, script % ("a", "b"), user=USER)
    second = c.sbatch(*words, script % ("b", "a"), user=USER)
    third = c.sbatch(*words, "true", user=USER)
    running = lambda: c.run("squeue", "-h", "-t", "R", "-o", "%i %h").ok().out.split("\n")[:-1]
    wait_until("two jobs on the CPU", 30, lambda: sorted(running()) == ["%d YES" % first, "%d YES" % second])
    wait_until("the third job's reason", 30, lambda: shown(c, third).get("Reason") == "Resources")
    equal(shown(c, second)["CPU_IDs"], "0", "the second job's CPU")
    equal(c.run("sinfo", "-h", "-p", "both", "-o", "%C %T %h").ok().out.split(), ["1/0/0/1", "allocated", "FORCE:2"], "the node by sinfo")
    check("OverTimeLimit=7 " in c.run("scontrol", "show", "partition", "both").ok().out, "the partition's OverTimeLimit is not shown")
    open("%s/go" % c.home, "w").close()
    for job in (first, second, third):
        equal(c.wait_ended(job)[job][:2], ("COMPLETED", "0:0"), "the job")


@test(sizes="ci full")
def test_tasks_by_gpus(t):
    """Where the GPUs say how many tasks there are, srun starts so many, each with its own GPU."""
    c = t.cluster(controllers=1, nodes=2, cpus=4, gpus=2)
    show = "sh -c 'echo $SLURMD_NODENAME:$CUDA_VISIBLE_DEVICES'"
    shared, spread = ["n1:0", "n1:0", "n1:1", "n1:1"], ["n1:0", "n1:1", "n2:0", "n2:1"]
    for job, step, seen in (("-G2 --ntasks-per-gpu=2", "", shared), ("-G4 --gpus-per-task=1", "", spread),
                            ("-N2 --gres=gpu:2 --ntasks-per-gpu=1", "", spread), ("-N1 -G2 --exclusive", "--ntasks-per-gpu=2", shared),
                            ("-N2 -n4 --gpus-per-task=1 --exclusive", "-m block,Pack", spread),
                            ("-n4 --tres-per-task=gres/gpu=1", "", spread), ("-N2 --exclusive", "-n4 --tres-per-task=gres/gpu=1", spread),
                            ("-N2 -n8 --gres=gpu:2", "--gres=gpu:2 --ntasks-per-gpu=1", spread)):
        line = "srun %s %s" % (step, show)
        c.run("sbatch", "-W", "-o", "seen", *job.split(), "--wrap", line).ok()
        equal(sorted(c.read("seen").split()), seen, "the tasks of sbatch %s, srun %s" % (job, step))
        wait_until("an empty queue", 30, lambda: not c.run("squeue", "-h").ok().out)
        equal(sorted(c.run("salloc", *job.split(), "sh", "-c", line).ok().out.split()), seen, "the tasks of salloc %s, srun %s" % (job, step))
        wait_until("an empty queue", 30, lambda: not c.run("squeue", "-h").ok().out)
    equal(sorted(c.run("sh", "-c", "srun -G2 --ntasks-per-gpu=2 " + show).ok().out.split()), shared, "the tasks of srun alone")
    c.run("sbatch", "-N2", "-G1", "--gpus-per-task=1", "--wrap", "true").refused()
    lines = c.run("salloc", "-G4", "sh", "-c", "scontrol -d show job $SLURM_JOB_ID; scontrol -d show node n1; scontrol show partition").ok().out.splitlines()
    for line in ("   JOB_GRES=gpu:test:4", "     Nodes=n[1-2] CPU_IDs=0 Mem=256 GRES=gpu:test:2(IDX:0-1)", "   GresUsed=gpu:test:2(IDX:0-1)",
                 "   TRES=cpu=8,mem=4G,node=2,billing=8,gres/gpu=4"):
        check(line in lines, "no line %r in %s", line, lines)


@test(sizes="ci full")
def test_tasks_on_whole_nodes(t):
    """With more CPUs than tasks, each node gets its share, unless Pack or CR_Pack_Nodes say otherwise."""
    for name, parameters, told, step in ("even", "CR_Core_Memory", "2(x2)", "2(x2)"), ("packed", "CR_Core_Memory,CR_Pack_Nodes", "3,1", "4"):
        c = t.cluster(name, controllers=1, nodes=2, cpus=4, settings={"SelectTypeParameters": parameters})
        line = "echo $SLURM_TASKS_PER_NODE; for m in block block,Pack block,NoPack; do srun -m $m printenv SLURM_STEP_TASKS_PER_NODE | uniq; done"
        c.run("sbatch", "-W", "-o", "seen", "-N2", "-n4", "--exclusive", "--wrap", line).ok()
        for seen in c.read("seen"), c.run("salloc", "-N2", "-n4", "--exclusive", "sh", "-c", line).ok().out:
            equal(seen.split(), [told, step, "4", "2(x2)"], "tasks on each node under " + parameters)
    for words, told in ("--exclusive", "4(x2)"), ("--exclusive -c2", "2(x2)"), ("", "1(x2)"):
        equal(c.run("salloc", "-N2", *words.split(), "printenv", "SLURM_TASKS_PER_NODE").ok().out.strip(), told, "room for tasks with " + words)


@test()
def test_how_it_started(t):
    """A job that went before its turn is marked and counted, and a step's record has its layout and its memory."""
    c = t.cluster(controllers=1, nodes=2, cpus=4)
    first = c.sbatch("-t60", "--wrap", "touch begun; sleep 300")
    c.read("begun", 30)
    wide = c.sbatch("-N2", "--exclusive", "-t5", "--wrap", "true")
    small = c.sbatch("-N2", "--mem=50", "-t1", "--wrap", "srun true; srun -m cyclic --mem=20 true")
    c.wait_ended(small)
    c.run("scancel", first).ok()
    c.wait_ended(wide)
    equal(c.run("sacct", "-nPX", "-o", "Flags").ok().out.split(), ["SchedMain", "SchedMain", "SchedBackfill"], "sacct's flags")
    equal(c.run("sacct", "-nPX", "-F", "SchedBackfill", "-o", "JobID").ok().out.split(), [str(small)], "the jobs with that flag")
    equal(shown(c, small)["Scheduler"], "Backfill", "scontrol's word")
    check("Total backfilled jobs (since last slurm start): 1\n" in c.run("sdiag").ok().out, "sdiag does not count it")
    equal(c.run("sacct", "-nP", "-j", small, "-o", "Layout,AllocTRES").ok().out.split()[-2:],
          ["Block|cpu=2,mem=100M,node=2", "Cyclic|cpu=2,mem=40M,node=2"], "its steps")
