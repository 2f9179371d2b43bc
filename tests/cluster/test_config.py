"""Large configurations: ten thousand nodes in one line, and one that no entry of the log holds."""
import os
import pwd
import subprocess

from harness import check, equal, local, test, wait_until


def config_with(c, extra):
    """Writes the cluster's file with EXTRA lines behind it; gives its path."""
    text, _ = local.default_conf(c.c)
    path = os.path.join(c.dir, "extra.conf")
    os.makedirs(c.dir, exist_ok=True)
    with open(path, "w") as f:
        f.write(text + extra)
    return path


@test(sizes="ci full", build="plain", seconds=240)
def test_ten_thousand_nodes(t):
    c = t.cluster(nodes=1, start=False)
    local.up(c.c, config_with(c, "NodeName=f[0001-9999] CPUs=8 RealMemory=1000 State=UNKNOWN\nPartitionName=far Nodes=f[0001-9999]\n"), 60)
    equal(c.run("sinfo", "-h", "-o", "%D").ok().out.split()[0].isdigit(), True, "sinfo's counts")
    equal(sum(int(n) for n in c.run("sinfo", "-h", "-p", "far", "-o", "%D").ok().out.split()), 9999, "nodes of the partition")
    job = c.sbatch("-p", "far", "-N", "9000", "--wrap", "true")
    check(c.run("squeue", "-h", "-j", job, "-o", "%T").ok().out.strip() == "PENDING", "a job for nodes that are not there yet")
    path = os.path.join(c.dir, "muster.conf")
    with open(path) as f:
        text = f.read()
    with open(path, "w") as f:
        f.write(text.replace("f[0001-9999] CPUs=8", "f[0001-9999] CPUs=16 Weight=7"))
    c.run("scontrol", "reconfigure").ok()
    wait_until("the new weight everywhere", 30, lambda: set(c.run("sinfo", "-h", "-N", "-p", "far", "-o", "%w").ok().out.split()) == {"7"})
    # Nodes of which no two are alike cannot be folded: refused in one sentence, and the cluster keeps what it has.
    with open(path, "w") as f:
        f.write(text + "".join("NodeName=x%d CPUs=%d RealMemory=%d NodeAddr=10.%d.%d.1 Feature=only%d\n" %
                               (k * 7919, 1 + k % 61, 1000 + k * 13 % 977, k // 250, k % 250, k) for k in range(6000)))
    done = c.run("scontrol", "reconfigure").refused("The configuration takes")
    equal(len(done.err.strip().splitlines()), 1, "lines of the refusal: %s" % done.err)
    equal(set(c.run("sinfo", "-h", "-N", "-p", "far", "-o", "%w").ok().out.split()), {"7"}, "weights after a refused configuration")
    # A file of another cluster is a slip, not a new name.
    name = c.run("muster", "config", "get", "ClusterName").ok().out.strip()
    with open(path, "w") as f:
        f.write(text.replace("ClusterName=" + name, "ClusterName=other"))
    c.run("scontrol", "reconfigure").refused("The file has ClusterName=other, but this is cluster " + name)
    equal(c.run("muster", "config", "get", "ClusterName").ok().out.strip(), name, "the name of the cluster")
    done = c.run("musterd", "-D", "-f", path, "-n", "c1", timeout=30, env={"MUSTER_UNUSED": "1"})
    check(done.code not in (0, None), "a second controller of that name started")


@test(sizes="ci full", build="plain")
def test_slurm_user(t):
    """Controllers that are started by root go on as SlurmUser, and come back so."""
    c = t.cluster(controllers=1, nodes=1, settings={"SlurmUser": "nobody"})
    for _ in range(2):
        with open("/proc/%d/status" % local.child_of(c.c, "c1")) as f:
            uid = next(line.split()[1] for line in f if line.startswith("Uid:"))
        equal(int(uid), pwd.getpwnam("nobody").pw_uid, "whom the controller runs as")
        job = c.sbatch("--wrap", "true")
        equal(c.wait_ended(job)[job][0], "COMPLETED", "a job")
        c.stop("c1")
        c.start("c1")
        c.leader()


@test(sizes="ci full", build="plain")
def test_start_clean(t):
    """-c, as guides have it for a first start, forgets nothing."""
    c = t.cluster(controllers=1, nodes=1)
    c.stop("c1")
    words = ["musterd", "-D", "-c", "-f", os.path.join(c.dir, "muster.conf"), "-n", "c1"]
    c.run(*words).refused("would discard all jobs")
    os.rename(os.path.join(c.dir, "state", "c1"), os.path.join(c.dir, "state", "old"))
    with subprocess.Popen(words, env=local.environment(c.c), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as controller:
        try:
            wait_until("a controller without a log", 60, lambda: c.run("sinfo").code == 0)
        finally:
            controller.terminate()
    equal(controller.returncode, 0, "the controller's exit code")


@test()
def test_stale_and_damaged_files(t):
    c = t.cluster(controllers=1, nodes=1)
    with open(os.path.join(c.dir, "muster.conf")) as f:
        text = f.read()
    grown = c.script(text + "NodeName=later[1-2] CPUs=1\n", "../grown.conf")
    check("remove" not in c.run("scontrol", "reconfigure", env={"SLURM_CONF": grown}).ok().err, "adding nodes gave a warning")
    check("would remove nodes later[1-2]" in c.run("scontrol", "reconfigure", "--plan").ok().err, "the plan does not name the nodes")
    check("removes nodes later[1-2]" in c.run("scontrol", "reconfigure").ok().err, "the removed nodes are not named")
    c.run(local.find_program(c.c["build"], "musterd"), "-t", "-f", c.script(text.replace("\n", "\r"), "cr.conf")).ok()
    saved = os.path.join(c.home, "saved.conf")
    with open(saved, "wb") as f:
        f.write(b"\xef\xbb\xbf# caf\xe9\r\n" + text.replace("=", "\xa0=\xa0").replace("\n", " # why\r\n").encode())
    equal(c.run("sinfo", "-h", "-o", "%N", env={"SLURM_CONF": saved}).ok().out, "n1\n", "sinfo with a file saved on Windows")


@test(prolog=False)
def test_lost_confinement_of_tasks_is_named(t):
    """Slurm's task/cgroup confines a task to the GPUs that it is bound to."""
    c = t.cluster(controllers=1, nodes=1, gpus=1)
    text = c.read("../muster.conf")
    for plugin, is_lost in ("task/cgroup", True), ("task/affinity", False):
        report = c.run("musterd", "-t", "-f", c.script(text + "TaskPlugin=%s\n" % plugin, "../checked.conf")).ok().err
        equal("confines each step and not each task" in report, is_lost, "whether the loss is named with " + plugin)


@test(sizes="ci full", prolog=False)
def test_affinity_alone_binds_scripts(t):
    """No cgroup limits the CPUs, so only their affinity keeps jobs apart."""
    c = t.cluster(controllers=1, nodes=1, cpus=2, gpus=0, settings={"TaskPlugin": "task/affinity"})
    job = c.sbatch("-c1", "-o", "cpus", "--wrap", "nproc; srun --cpu-bind=none nproc; srun nproc")
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    equal(c.read("cpus").split(), ["1", "1", "1"], "the CPUs of the script, an unbound task and a bound one")


@test(sizes="ci full")
def test_task_none_binds_nothing(t):
    c = t.cluster(controllers=1, nodes=1, cpus=2, gpus=0, settings={"TaskPlugin": "task/none"})
    unbound = c.run("srun", "-n2", "nproc").ok().out
    equal(c.run("srun", "-n2", "--cpu-bind=threads", "nproc").ok().out, unbound, "the CPUs of tasks that ask for a binding")


@test(sizes="ci full")
def test_old_dependency_word(t):
    c = t.cluster(controllers=1, nodes=1, settings={"SchedulerParameters": "kill_invalid_depend"})
    first = c.sbatch("-H", "--wrap", "false")
    second = c.sbatch("-d", "afterok:%s" % first, "--wrap", "true")
    c.run("scontrol", "release", first).ok()
    equal(c.wait_ended(second)[second][0], "CANCELLED", "a job whose dependency failed")


@test()
def test_checker(t):
    """musterd -t reports the parser's and the controller's errors together, and what users will notice."""
    c = t.cluster(controllers=1, nodes=1)
    with open(os.path.join(c.dir, "muster.conf")) as f:
        text = f.read()

    def check_with(lines):
        return c.run("musterd", "-t", "-f", c.script(text + lines, "../checked.conf"))

    done = check_with("KilWait=1\nDebugFlags=nosuch\nSlurmUser=nosuchuser\nPartitionName=p Nodes=nosuch\n")
    equal((done.code, done.err.count("musterd: error: ")), (1, 4), "exit code and errors in %s" % done.err)
    check_with("NodeName=wide ThreadsPerCore=128\n").refused("Node wide has more CPUs")
    ignored, noticed = check_with("TCPTimeout=50\nCompleteWait=32\n").ok().err.split("Users will notice")
    check("TCPTimeout" in ignored and "CompleteWait=32" in noticed, "the lists: %s %s", ignored, noticed)


@test(sizes="ci full")
def test_counted_resources(t):
    """A no_consume resource only selects nodes; a count can be far above the number of devices."""
    c = t.cluster(controllers=1, nodes=1, settings={"GresTypes": "gmem,bandwidth"})
    path = os.path.join(c.dir, "muster.conf")
    with open(path) as f:
        text = f.read()
    with open(path, "w") as f:
        f.write(text.replace("State=UNKNOWN", "Gres=gmem:no_consume:40G,bandwidth:4G"))
    c.stop("n1")
    c.run("scontrol", "reconfigure").ok()
    c.start("n1")
    first = c.sbatch("--gres=gmem:40G,bandwidth:3G", "--wrap", "echo >begun; sleep 300")
    c.read("begun", 60)
    equal(c.run("srun", "--gres=gmem:40G,bandwidth:1G", "echo", "ran").ok().out, "ran\n", "a second job with all of gmem")
    c.run("sbatch", "--gres=gmem:41G", "--wrap", "true").refused("not available")
    waiting = c.sbatch("--gres=bandwidth:2G", "--wrap", "true")
    wait_until("a job to wait for bandwidth", 30, lambda: c.run("squeue", "-h", "-j", waiting, "-o", "%r").ok().out == "Resources\n")
    c.run("scancel", first).ok()
    equal(c.wait_ended(waiting)[waiting][0], "COMPLETED", "the job that waited")
