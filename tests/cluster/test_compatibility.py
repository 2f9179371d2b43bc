"""The options that bring back the behavior of 0.2.0, and the settings and files that it ignored."""
import json
import os
import pathlib
import pwd
import re
import select
import socket

import release_build
import rest
from harness import USER, Skip, check, equal, local, test, wait_until
from test_gpus import cards, cluster, drained
from test_monitoring import series
from test_release import upgrade
from test_upgrade import adopt

BROKEN_YAML = "- topology: a\n  tree: [\n"
YAML = "- topology: a\n  cluster_default: true\n  tree:\n    switches:\n      - switch: from_yaml\n        nodes: n1\n"


def reconfigure(c, *lines):
    """Replaces the lines that the last call added to the file."""
    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().partition("# added\n")[0] + "# added\n" + "".join(line + "\n" for line in lines))
    return c.run("scontrol", "reconfigure")


def released_cluster(t, version, label="c", **options):
    """Gives the cluster and the current build."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    c = t.cluster(label, controllers=1, nodes=1, gpus=0, start=False, **options)
    new, c.c["build"] = c.c["build"], release_build.build(version)
    local.up(c.c)
    return c, new


def install(c, build):
    for name in local.daemons(c.c):
        upgrade(c, name, build)
    local.link_programs(build, c.dir)


def switches(c):
    return [word.partition("=")[2] for word in c.run("scontrol", "show", "topology").out.split() if word.startswith("SwitchName=")]


def keeps_partition_state(c, *lines):
    """Whether ReconfigFlags=KeepPartState acts in a reconfiguration with LINES, and the warnings of that."""
    partition = c.run("sinfo", "-h", "-o", "%R").ok().out.split()[0]
    c.run("scontrol", "update", "PartitionName=" + partition, "State=DRAIN").ok()
    warnings = reconfigure(c, *lines).ok().err
    kept = c.run("sinfo", "-h", "-o", "%a").ok().out.strip() == "drain"
    c.run("scontrol", "update", "PartitionName=" + partition, "State=UP").ok()
    return kept, warnings


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_ignored_settings(t):
    c, new = released_cluster(t, "0.2.0")
    old = c.c["build"]
    settings = ["ReconfigFlags=KeepPartState", "TopologyPlugin=topology/tree", "PrologFlags=Serial", "SrunPortRange=20001-20100",
                "ResvProlog=" + c.script('#!/bin/sh\necho "$1" >>%s/prolog\n' % c.home)]
    c.script("SwitchName=from_conf Nodes=n1\n", "../topology.conf")
    c.script(YAML, "../topology.yaml")
    equal(keeps_partition_state(c, *settings)[0], False, "KeepPartState under 0.2.0")
    install(c, new)

    def reserve(name):
        c.run("scontrol", "create", "reservation", "ReservationName=" + name, "StartTime=now", "Duration=10", "Users=root", "Nodes=n1").ok()
        wait_until("reservation " + name, 60, lambda: "State=ACTIVE" in c.run("scontrol", "show", "reservation", name).out)

    c.script("SwitchName=edited Nodes=n1\n", "../topology.conf")
    for _ in range(2):
        kept, warnings = keeps_partition_state(c, *settings)
        equal((kept, switches(c)), (False, ["edited"]), "the settings after a routine reconfiguration")
        for word in ("ResvProlog", "SrunPortRange", "Serial", "KeepPartState", "topology.yaml", "muster adopt"):
            check(word in warnings, "%s is not in the warning %r", word, warnings)
    local.link_programs(release_build.build("0.3.0"), c.dir)
    equal((keeps_partition_state(c, *settings)[0], switches(c)), (False, ["edited"]), "the settings after the scontrol of 0.3.0")
    local.link_programs(new, c.dir)
    reserve("before")
    c.run("scontrol", "delete", "ReservationName=before").ok()

    reconfigure(c, *settings).ok()
    listed = adopt(c)
    for word in ("ResvProlog", "SrunPortRange", "Serial", "KeepPartState", "topology.yaml"):
        check(word in listed, "%s is not in the list %r", word, listed)
    reserve("after")
    equal(wait_until("ResvProlog", 60, lambda: c.read("prolog", 60)), "after\n", "the calls of ResvProlog")
    equal((keeps_partition_state(c, *settings), switches(c)), ((True, ""), ["from_yaml"]), "the settings after a reconfiguration")
    local.link_programs(old, c.dir)
    equal(keeps_partition_state(c, *settings)[0], True, "KeepPartState after the scontrol of 0.2.0")
    local.link_programs(new, c.dir)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_ignored_settings_need_no_option(t):
    """Neither those that act under 0.3.0, nor those that are added after an upgrade from 0.2.0."""
    flag = "ReconfigFlags=KeepPartState"
    c, new = released_cluster(t, "0.3.0", "from3")
    c.script(YAML, "../topology.yaml")
    equal((keeps_partition_state(c, flag)[0], switches(c)), (True, ["from_yaml"]), "the settings under 0.3.0")
    install(c, new)
    equal((keeps_partition_state(c, flag), switches(c)), ((True, ""), ["from_yaml"]), "the settings after the upgrade")

    c, new = released_cluster(t, "0.2.0", "from2")
    install(c, new)
    adopt(c)
    equal(keeps_partition_state(c, flag), (True, ""), "a setting that is new in the file")


@test(sizes="ci full", prolog=False)
def test_start_with_invalid_files(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    c.script(YAML, "../topology.yaml")
    c.run("scontrol", "reconfigure").ok()
    job = c.sbatch("--wrap", "echo >>started; until [ -e go ]; do sleep 0.2; done", user=USER)
    c.read("started", 60)
    for file, text in (("topology.yaml", BROKEN_YAML), ("topology.yaml", YAML.replace("nodes:", "hosts:")),
                       ("cgroup.conf", "AllowedRAMSpace=lots\n")):
        valid = c.read("../" + file)
        c.script(text, "../" + file)
        for name in ("c1", "n1"):
            c.stop(name)
            os.unlink("%s/log/%s.log" % (c.dir, name))
            c.start(name)
            wait_until("the warning of " + name, 60, lambda: re.search(file + " line .* goes on", c.read("../log/%s.log" % name, 60)))
        equal((c.run("srun", "--mem=100", "--overlap", "--jobid", job, "echo", "ran").ok().out, switches(c)), ("ran\n", ["from_yaml"]),
              "a step and the topology")
        for command in ("scontrol reconfigure", "musterd -t", "muster doctor"):
            c.run(*command.split()).refused(file + " line")
        c.run("muster", "replay").ok()
        c.script(valid, "../" + file)
    c.script("", "go")
    equal((c.wait_ended(job)[job][0], c.read("started")), ("COMPLETED", "\n"), "the job that ran meanwhile")

    fresh = t.cluster("fresh", controllers=1, nodes=1, gpus=0, start=False)
    local.prepare(fresh.c)
    fresh.script(BROKEN_YAML, "../topology.yaml")
    check(fresh.run("musterd", "-D", "-n", "c1").code == 1, "a cluster was founded without its topology")
    check("topology.yaml line 3" in fresh.read("../log/c1.log"), "the refusal does not name the file")
    fresh.script(YAML, "../topology.yaml")
    fresh.start("c1")
    wait_until("the new cluster", 60, lambda: switches(fresh) == ["from_yaml"])


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_compat_commands(t):
    """The commands of 0.2.0, asking the same controller, give the expected output."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    c = t.cluster(controllers=1, nodes=1, cpus=2, gpus=1)
    local.link_programs(release_build.build("0.2.0"), t.dir)
    released = {"PATH": t.dir + "/bin:" + os.environ["PATH"]}
    array = c.sbatch("--array=5-6", "--mem=100", "-t60", "--wrap", "sleep 600", user=USER)
    wait_until("both tasks", 60, lambda: c.run("squeue", "-h", "-o", "%t").out.split() == ["R", "R"])
    jobs = [c.sbatch("--mem=100", "-t10", *options, "--wrap", "true", user=USER)
            for options in (["-n2", "--gpus=1"], ["-n2"], ["--dependency=afterok:%d_5" % array], ["--hold"])]
    wait_until("the reasons", 60, lambda: {"Resources", "Priority"} <= set(c.run("squeue", "-h", "-o", "%r").out.split()))
    at = c.run("squeue", "--as-of").ok().out.split()[-1]

    def texts(env=None):
        return [c.run("muster", "why", job, "--at", at, env=env).ok().out for job in jobs + [array]]

    def statistics():
        return json.loads(c.run("sacctmgr", "--json", "show", "stats").ok().out)["statistics"]

    # Controllers of 0.2.0 sent no job with a dependency, so its commands printed no such line.
    expected = [re.sub(r"(It depends on .*\n) +job .*\n", r"\1", text) for text in texts(released)]
    # They also advised commands without a job, which did not run.
    expected[2] = expected[2].replace("scontrol update Dependency= to remove the dependency",
                                      "removal of the dependency (scontrol update JobId=%d Dependency=)" % jobs[2])
    expected[3] = expected[3].replace("scontrol release by", "scontrol release %d by" % jobs[3])
    check("free resources for one of its tasks (1 lacks CPUs)" in expected[0], "the scene has no busy node: %s", expected[0])
    check(texts()[0].startswith("Job %d is expected to start" % jobs[0]) and "metrics" in statistics(),
          "the old formats are the default")
    reconfigure(c, "SlurmctldParameters=compat_why_text,compat_stats_json").ok()
    equal(texts(), expected, "muster why")
    equal({tuple(metric) for metric in statistics()}, {("name", "labels", "value")}, "the members of the statistics")
    c.run("scancel", "-u", USER).ok()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)


@test(prolog=False)
def test_compat_rest(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"AuthAltTypes": "auth/jwt"})
    c.sbatch("--array=1-5", "--hold", "--wrap", "true", user=USER)
    job = {"script": "#!/bin/sh\ntrue", "current_working_directory": "/", "environment": ["A=1"], "hold": True,
           "required_nodes": [c.script("n1\n", "hosts")]}

    def start_server():
        """Gives a client, and a connection that has begun its headers."""
        client = rest.Client(rest.serve(c), rest.token_of(c, USER))
        slow = socket.create_connection(("127.0.0.1", c.c["web"]["port"]))
        slow.sendall(b"GET /openapi.json HTTP/1.1\r\nHost: ")
        return client, slow

    def pending(client):
        return [client.get(rest.MUSTER + "queue").ok()["pending"], client.get(rest.MUSTER + "plan").ok()["totals"]["pending"]]

    def state_members(client):
        return sorted(client.get(rest.SLURM + "jobs/state").ok()["jobs"][0])

    client, _ = start_server()
    equal(pending(client), [5, 5], "pending jobs by default")
    equal(state_members(client), ["job_id", "state"], "a job of jobs/state by default")
    client.post(rest.SLURM + "job/submit", {"job": job}).refused(400, "does not read")
    reconfigure(c, "SlurmctldParameters=compat_job_state,compat_pending_count,compat_rest_files,compat_slow_headers,compat_stats_json").ok()
    client, slow = start_server()
    equal(pending(client), [1, 1], "pending jobs")
    equal(state_members(client), ["job_id", "job_state", "state"], "a job of jobs/state")
    submitted = client.post(rest.SLURM + "job/submit", {"job": job}).ok()["job_id"]
    equal(c.run("squeue", "-h", "-j", submitted, "-o", "%n").ok().out, "n1\n", "the nodes from the file")
    check("metrics" in rest.Client(client.url, rest.token_of(c)).get(rest.SLURMDB + "diag").ok()["statistics"], "Slurm's route has changed")
    for _ in range(4):  # The default allows 10 s.
        check(not select.select([slow], [], [], 3)[0], "the slow connection was closed")
        slow.sendall(b"x")
    slow.sendall(b"\r\n\r\n")
    equal(slow.recv(12), b"HTTP/1.1 200", "the reply to the slow request")
    slow.close()


@test(build="plain", prolog=False)
def test_compat_links(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    for name in ("n1", "c1"):
        c.stop(name)
        log = "%s/log/%s.log" % (c.dir, name)
        os.rename(log, log + ".real")
        os.symlink(log + ".real", log)
        os.lchown(log, pwd.getpwnam("daemon").pw_uid, -1)
    c.run("musterd", "-D", "-n", "c1", timeout=20).refused("a link that another account controls")
    c.run("muster-agent", "-D", "-N", "n1", "--emulate", timeout=20).refused("a link that another account controls")
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write("SlurmctldParameters=compat_links\n")
    for name in ("c1", "n1"):
        size = os.path.getsize("%s/log/%s.log.real" % (c.dir, name))
        c.start(name)
        wait_until("the log of " + name, 60, lambda: os.path.getsize("%s/log/%s.log.real" % (c.dir, name)) > size)
    equal(c.run("srun", "echo", "ran").ok().out, "ran\n", "the output of a job")


@test(prolog=False)
def test_compat_gpus(t):
    """NVML refuses the utilization of a card in MIG mode. test_gpu_unmeasured and test_gpus.py have the defaults."""
    metrics = t.dir + "/metrics"
    c = cluster(t, nvml=1, nodes=2, settings={"SlurmctldParameters": "compat_gpu_zero,compat_drain_reason", "MusterMetrics": metrics})
    cards(c, "n1", lambda text: text.replace(" mem", " mig=1 mem", 1) + "part card=0 uuid=MIG-0 gi=1 ci=0 name=H100_MIG mem=9728\n")
    c.stop("n1")
    c.start("n1")
    c.wait_idle()
    job = c.sbatch("-wn1", "--gres=gpu:1", "--wrap", "sleep 900", user=USER)
    wait_until("the step's use", 60, lambda: "gres/gpuutil=0" in c.run("sstat", "-aP", "-j", job, "-o", "TRESUsageInMax").out, 0.5)
    wait_until("the metric", 60, lambda: float(series(metrics).get('muster_gpu_utilization_ratio{node="n1",gpu="0"}', 1)) == 0, 0.5)
    c.run("scancel", job).ok()
    c.wait_ended(job)
    cards(c, "n2", lambda text: text + "xid card=0 code=79\n")
    drained(c, "n2", "gpu 0 (GPU-00000000): Xid 79")
