"""An upgraded cluster keeps its release's behavior until muster adopt. The release itself gives the expected results."""
import json
import os
import re
import subprocess
import time

import release_build
import rest
from harness import TOP, USER, Skip, check, equal, local, test, wait_until
from test_clusters import Follower
from test_compatibility import install, reconfigure, released_cluster
from test_release import upgrade
from test_upgrade import adopt, level_of

OPERATOR = "daemon"


def start_release(t, version, without=None, **options):
    """Gives the cluster and the current build. WITHOUT is a line to leave out of the configuration."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    c = t.cluster(start=False, **{"controllers": 1, "nodes": 1, **options})
    new, c.c["build"] = c.c["build"], release_build.build(version, ["cli/web/muster-web"] if version != release_build.FIRST else [])
    conf = without and os.path.join(t.dir, "own.conf")
    if conf:
        local.write(conf, local.default_conf(c.c)[0].replace(without, ""))
    local.up(c.c, conf, 120)
    return c, new


def plan_of(c):
    return json.loads(c.run("muster", "adopt", "--plan", "--json").out)["adoptions"][0]


def topics(c):
    return {change["topic"] for change in plan_of(c).get("change", [])}


def check_phases(c, new, observe, adopted, reconfigures=False):
    """OBSERVE gives a dictionary. It stays the same while the daemons are upgraded, the agent first, and becomes ADOPTED."""
    released = observe(c)
    equal([key for key in adopted if released[key] == adopted[key]], [], "the results that the adoption would not change")
    local.link_programs(new, c.dir)
    for name in ("n1", "c1"):
        upgrade(c, name, new)
        c.wait_registered()
        equal(observe(c), released, "the results after the upgrade of " + name)
    c.c["build"] = new
    c.run("scontrol", "reconfigure").ok()
    equal(observe(c), released, "the results of the new programs after a reconfiguration")
    listed = topics(c)
    adopt(c)
    if reconfigures:
        c.run("scontrol", "reconfigure").ok()
    equal(observe(c), adopted, "the results after the adoption")
    return listed


def output_of(c, *options, script="#!/bin/sh\n"):
    job = c.sbatch("-o", "out.%j", *options, c.script(script), user=USER)
    c.wait_ended(job)
    return c.read("out.%d" % job)


def shown_setting(c, key):
    return re.findall(r"^%s += (.*)" % key, c.run("scontrol", "show", "config").ok().out, re.M)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_from_0_6(t):
    """The stored keys stay, whatever the file says, and sacct has Slurm's order of columns before the adoption."""
    def job_id_column():
        return c.run("sacct", "-P", "-o", "ALL").ok().out.split("|").index("JobID") + 1

    c, new = start_release(t, "0.6.0", gpus=0, settings={"PrologTimeout": "70"})
    equal(job_id_column(), 36, "the position of JobID in 0.6.0")
    install(c, new)
    c.wait_registered()
    equal((level_of(c, "c1"), job_id_column()), (7, 35), "the feature version and the position of JobID after the upgrade")
    c.run("muster", "config", "diff").ok()
    equal(plan_of(c)["release"], "0.6.0", "the release that the plan starts from")
    check("Time limits" not in topics(c), "the plan lists a change of 0.6.0")
    local.write(c.dir + "/muster.conf", c.read("../muster.conf").replace("PrologTimeout=70", "PrologTimeout=5"))
    adopt(c)
    equal(shown_setting(c, "PrologTimeout"), ["70"], "the key after the adoption")
    equal(output_of(c, script="#!/bin/sh\necho ran\n"), "ran\n", "the output of a job after the adoption")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_from_0_5(t):
    """Release 0.5.0 neither honored nor stored PrologTimeout. The key needs no reconfiguration, and an old scontrol keeps it."""
    prolog = os.path.join(t.dir, "prolog")
    local.write(prolog, "#!/bin/sh\nsleep $SLURM_JOB_NAME\n")
    os.chmod(prolog, 0o755)
    c, new = start_release(t, "0.5.0", gpus=0, settings={"Prolog": prolog, "PrologTimeout": "1", "EpilogTimeout": "soon",
                                                         "AccountingStorageHost": "database", "AccountingStoragePass": "hunter2"})
    local.link_programs(c.c["build"], t.dir)
    install(c, new)
    c.wait_registered()
    equal(output_of(c, "-J", "3", script="#!/bin/sh\necho ran\n"), "ran\n", "the output after a slow Prolog, before the adoption")
    equal((shown_setting(c, "PrologTimeout"), shown_setting(c, "HASH_VAL")), ([], ["Match"]), "the configuration before the adoption")
    check("PrologTimeout" in c.run("muster", "adopt", "--plan").ok().out, "the plan does not name the key")
    check("Evidence against nodes" not in topics(c), "the plan lists a change of 0.5.0")
    check("SubmitLine" not in c.run("scontrol", "show", "job").ok().out, "a job has new lines before the adoption")
    c.run("scontrol", "update", "NodeName=n1", "Topology=default:b1").refused("muster adopt")

    adopt(c)
    c.run("muster", "config", "diff").ok()
    stored = c.run("muster", "config", "get").ok().out
    check("database" in stored and "hunter2" not in stored, "the ignored keys are stored wrongly: %s", stored)
    job = c.sbatch("-J", "600", "--wrap", "true")
    c.wait_logged("n1", "took longer than PrologTimeout")
    c.run("scancel", job).ok()
    c.run(t.dir + "/bin/scontrol", "reconfigure").ok()
    equal((shown_setting(c, "PrologTimeout"), shown_setting(c, "EpilogTimeout")), (["1"], []), "the keys after an old scontrol")
    local.write(c.dir + "/muster.conf", c.read("../muster.conf").replace("PrologTimeout=1\n", ""))
    reconfigure(c).ok()
    equal(shown_setting(c, "PrologTimeout"), [], "the key after its removal")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_of_a_key_that_was_added_later(t):
    """The leader started with another file than the active one."""
    c, new = start_release(t, "0.5.0", gpus=0)
    install(c, new)
    c.wait_registered()
    check("EpilogTimeout" not in c.run("muster", "adopt", "--plan").ok().out, "the plan names a key that is not set")
    reconfigure(c, "EpilogTimeout=80").ok()
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write("EpilogTimeout=5\n")
    c.run("muster", "adopt", "--apply").refused("EpilogTimeout=5", "scontrol reconfigure")
    reconfigure(c, "EpilogTimeout=90").ok()
    equal(shown_setting(c, "EpilogTimeout"), [], "the key before the adoption")
    check("EpilogTimeout" in adopt(c), "the adoption does not name the key")
    c.stop("c1")
    c.start("c1")
    c.leader(60)
    equal(c.run("muster", "config", "get", "EpilogTimeout").ok().out, "90\n", "the key after a restart")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_of_synonyms(t):
    def cpus():
        return re.findall(r"CPUTot=(\d+)", c.run("scontrol", "show", "node", "kit").ok().out)

    c, new = start_release(t, "0.5.0", gpus=0)
    node = "NodeName=kit NodeAddr=127.0.0.1 CPUs=16 Sockets=2 CoresPerSocket=4 ThreadsPerCore=2 Procs=8"
    reconfigure(c, node).ok()
    install(c, new)
    check("Procs" in reconfigure(c, node, "KillWait=7").ok().err, "no warning names the key that is ignored")
    equal(cpus(), ["8"], "the node before the adoption")
    adopt(c)
    c.run("scontrol", "reconfigure").ok()
    equal(cpus(), ["16"], "the node after the adoption")
    c.run("muster", "config", "diff").ok()


def observe_0_3(c):
    held = c.sbatch("--hold", "--wrap", "true", user=USER)
    seen = {
        "variable": c.run("srun", "--gres=gpu:1", "sh", "-c", "echo ${NVIDIA_VISIBLE_DEVICES+set}", user=USER).ok().out,
        "update": c.run("scontrol", "update", "JobId=%d" % held, "Contiguous=yes", user=USER).code,
        "wckeys": c.run("sacctmgr", "-nP", "show", "wckey", user=USER).code,
        "qos": c.run("sacctmgr", "-i", "modify", "qos", "normal", "set", "Priority=%d" % held, user=OPERATOR).code,
        "quiet": bool(c.run("sacctmgr", "-iQ", "add", "account", "a%d" % held).ok().out),
        "job_state": "job_state" in rest.Client(rest.serve(c), rest.token_of(c, USER)).get(rest.SLURM + "jobs/state").ok()["jobs"][0],
        "quotes": output_of(c, '--export=ALL,A="x y"', script='#!/bin/sh\necho "$A"\n'),
        "backslash": output_of(c, script="#!/bin/sh\n#SBATCH -J 'a\\b'\nprintf %s \"$SLURM_JOB_NAME\"\n"),
        "exclude": c.run("salloc", "srun", "--exclude=nonesuch", "true", user=USER).code == 0,
        "piped": c.run("scontrol", stdin="show job 999999\nping\n").code,
    }
    c.run("scancel", held).ok()
    seen["signal to an ended job"] = c.run("scancel", "--signal=USR1", held).code
    return seen


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_from_0_3(t):
    c, new = start_release(t, "0.3.0", gpus=1, settings={"AuthAltTypes": "auth/jwt"})
    for change in ("add account lab", "add user %s Account=lab AdminLevel=Operator WCKey=key" % OPERATOR):
        c.run("sacctmgr", "-i", *change.split()).ok()
    listed = check_phases(c, new, observe_0_3, {
        "variable": "\n", "update": 1, "wckeys": 1, "qos": 1, "quiet": True, "job_state": False, "quotes": '"x y"\n', "backslash": "ab",
        "exclude": False, "piped": 1, "signal to an ended job": 1})
    with open(os.path.join(TOP, "proto/schema/rules.def")) as f:
        after_0_4 = set(re.findall(r'^MU_NOTE\w*\("([^"]+)"', f.read().partition("MU_RELEASE(5,")[0], re.M))
    equal(listed - after_0_4, {"NVIDIA_VISIBLE_DEVICES", "Arrays in backfill", "Accounting rights", "WCKeys", "Job updates",
                               "REST replies", "Results of commands"}, "the changes of 0.4.0 that the plan lists")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_step_memory_before_adoption(t):
    """Under DefMemPerGPU, 0.4.0 gave a step only DefMemPerCPU, which killed it. An upgrade alone corrects that."""
    def step_memory():
        job = c.sbatch("-p", "gpu", "--gres=gpu:1", "-c1", "-o", "/dev/null", "--wrap", "srun true", user=USER)
        c.wait_ended(job)
        tres = wait_until("the step's record", 20, lambda: c.run("sacct", "-nP", "-j", "%d.0" % job, "-o", "AllocTRES").ok().out)
        return re.search(r"mem=(\w+)", tres)[1]

    c, new = start_release(t, "0.4.0", gpus=1)
    reconfigure(c, "PartitionName=gpu Nodes=n1 DefMemPerGPU=1500").ok()
    level = level_of(c, "c1")
    equal(step_memory(), "256M", "the memory of a step under 0.4.0")
    local.link_programs(new, c.dir)
    for name in ("n1", "c1"):
        upgrade(c, name, new)
        c.wait_registered()
    c.c["build"] = new
    equal(step_memory(), "1500M", "the memory of a step after the upgrade")
    equal(level_of(c, "c1"), level, "the feature version")


def observe_0_2(c):
    held = c.sbatch("--hold", "--array=1-3", "--wrap", "true", user=USER)
    # A step ends when the other has started, or when the other's srun says that it must wait.
    meet = ("srun -n1 --exact --mem=50 sh -c 'touch %d.$0; until [ -e %d.$1 ]; do "
            "grep -q disabled out.$SLURM_JOB_ID && exec echo alone; sleep 0.1; done' " % (held, held))
    seen = {
        "statistics": type(json.loads(c.run("sacctmgr", "--json", "show", "stats").ok().out)["statistics"]),
        "pending": rest.Client(rest.serve(c), rest.token_of(c, USER)).get(rest.MUSTER + "queue").ok()["pending"],
        "prolog": c.run("srun", "--prolog=/bin/false", "echo", "ran", user=USER).out,
        "steps": "alone" in output_of(c, "-n2", "--mem=200", "--gres=gpu:1", script="#!/bin/sh\n%s a b &\n%s b a\nwait\n" % (meet, meet)),
    }
    c.run("scancel", held).ok()
    return seen


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_from_0_2(t):
    c, new = start_release(t, "0.2.0", gpus=1, settings={"AuthAltTypes": "auth/jwt"})
    listed = check_phases(c, new, observe_0_2, {"statistics": dict, "pending": 3, "prolog": "", "steps": True})
    check({"Output formats", "Steps"} <= listed and "Node keys" not in listed, "the plan lists %s", listed)


def observe_0_1(c):
    """Without weights, priority/multifactor gives every job the priority 1."""
    return {"multifactor": c.run("srun", "sh", "-c", "squeue -h -j $SLURM_JOB_ID -o %Q").ok().out == "1\n"}


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_from_0_1(t):
    c, new = start_release(t, "0.1.0", without="PriorityType=priority/basic\n", gpus=0)
    listed = check_phases(c, new, observe_0_1, {"multifactor": True}, reconfigures=True)
    check("Order of jobs" in listed and "Power saving" not in listed, "the plan lists %s", listed)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_of_disabled_cgroups(t):
    """The agent decides at its start, also while no controller answers."""
    c, new = start_release(t, "0.4.0", gpus=0)
    with open(c.dir + "/cgroup.conf", "a") as conf:
        conf.write("CgroupPlugin=disabled\n")
    local.link_programs(new, c.dir)
    c.run("scontrol", "reconfigure").ok()

    def is_confined():
        c.wait_registered()
        return "/job_" in c.run("srun", "cat", "/proc/self/cgroup").ok().out
    for name in ("n1", "c1"):
        upgrade(c, name, new)
    equal((is_confined(), "CgroupPlugin" in topics(c)), (True, True), "the cgroup and the plan before the adoption")
    adopt(c)
    is_confined()  # The reply with this job tells the agent.
    for name in ("c1", "n1"):
        c.stop(name)
    for name in ("n1", "c1"):
        c.start(name)
    check(not is_confined(), "the job has a cgroup after the adoption")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_keeps_changes_of_scontrol(t):
    """Ignored settings begin to act, but it is no reconfiguration."""
    c, new = start_release(t, "0.3.0", gpus=0, settings={"DisableRootJobs": "yes"})
    local.link_programs(new, c.dir)
    for name in ("c1", "n1"):
        upgrade(c, name, new)
    c.wait_registered()
    for change in ("create PartitionName=extra Nodes=n1 State=DOWN MaxTime=7", "update NodeName=n1 Weight=9 AvailableFeatures=new"):
        c.run("scontrol", *change.split()).ok()
    c.sbatch("-p", "extra", "--wrap", "true")
    with open(c.dir + "/muster.conf", "a") as conf:
        conf.write("KillWait=77\n")

    def shown():
        return c.run("sinfo", "-h", "-o", "%R %a %l %w %f").ok().out, c.run("muster", "config", "get", "KillWait").ok().out
    before = shown()
    check("extra down 7:00 9 new" in before[0], "the changes are not shown: %s", before[0])
    check("begin to act: DisableRootJobs" in adopt(c), "the adoption does not name the setting")
    equal(shown(), before, "the partitions, the node and a key that is only in the file")
    for partition in ([], ["-p", "extra"]):
        c.run("sbatch", *partition, "--wrap", "true").refused()
        c.run("sbatch", *partition, "--hold", "--wrap", "true", user=USER).ok()


def start_old_history_server(t, c, build):
    conf = c.script("\n".join(["ClusterName=reader", "SlurmctldHost=localhost", "MusterKeyDir=%s/keys" % c.dir,
                               "MusterFollower=%s/history.sock" % t.dir, "MusterFollow=%s/muster.conf" % c.dir,
                               "MusterFollowerDir=%s/history" % t.dir, ""]), "reader.conf")
    server = Follower(t, conf, c, local.find_program(build, "musterd"))
    wait_until("the history server", 60, lambda: c.run("sacct", "-n", "-M", c.c["name"], env={"SLURM_CONF": conf}).code == 0)
    return server


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_is_refused_until_all_is_ready(t):
    c, new = start_release(t, "0.4.0", controllers=3, nodes=3, gpus=0, settings={"MusterHeartbeat": "2"})
    old, level = c.c["build"], level_of(c, "c1")
    local.link_programs(new, c.dir)

    def refused(*words):
        """A controller may need a moment to notice the last change."""
        wait_until("the refusal that names " + words[0], 60, lambda: all(word in c.run("muster", "adopt", "--plan").err for word in words))
        c.run("muster", "adopt", "--apply").refused(*words)
        equal(level_of(c, c.leader()), level, "the feature version")

    refused("leading controller runs an earlier release")
    upgrade(c, "c1", new)
    refused("controller c2 runs an earlier release", "controller c3 runs")
    c.stop("c3")
    upgrade(c, "n1", new)
    refused("controller c3 is down")
    local.describe(c.c, "c3")["build"] = new
    c.start("c3")
    upgrade(c, "c2", new)  # A new leader has heard no agent yet, and must not take that for consent.
    c.run("muster", "adopt", "--apply").refused("cannot adopt")
    refused("agents of n[2-3] run an earlier release")
    wait_until("doctor's warning", 60, lambda: "cannot adopt" in c.run("muster", "doctor").out)
    upgrade(c, "n2", new)
    c.stop("n3")
    wait_until("the warning about n3", 60, lambda: "warning: the agents of n3 do not answer" in c.run("muster", "adopt", "--plan").err)
    upgrade(c, "n2", old)
    refused("agents of n2 run")
    upgrade(c, "n2", new)

    server = start_old_history_server(t, c, old)
    refused("a history server of an earlier release")
    server.stop()
    reconfigure(c, "SlurmctldParameters=hold_feature_version").ok()
    refused("hold_feature_version")
    check("(feature version held)" in c.run("muster", "controller", "list").ok().out, "the list does not show the hold")
    reconfigure(c).ok()
    wait_until("doctor's reminder", 60, lambda: "an adoption is due" in c.run("muster", "doctor").out)
    time.sleep(2)  # Releasing the hold raised the version within a second in 0.4.0.
    c.run("muster", "adopt", "--apply", user=USER).refused("only root and SlurmUser")
    c.run("muster", "adopt").refused("--apply")
    check("Evidence against nodes" in c.run("muster", "adopt", "--plan").ok().out, "the plan lacks a change")
    equal(level_of(c, c.leader()), level, "the feature version after a plan")

    adopt(c)
    check("already" in adopt(c), "a second adoption does not say so")
    wait_until("the audit trail", 30, lambda: c.run("muster", "audit", "acts", "--who", "root").ok().out.count("adopt release") == 1)
    wait_until("the end of doctor's reminder", 30, lambda: "adopt" not in c.run("muster", "doctor").out)
    c.start("n3")
    equal(c.run("srun", "-w", "n3", "echo", "ran", user=USER).ok().out, "ran\n", "a job on the old agent")
    check(os.path.samefile("/proc/%d/exe" % local.child_of(c.c, "n3"), local.find_program(old, "muster-agent")), "n3 is not old")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_adoption_bounds_the_json_of_why(t):
    """With so many jobs, a past state costs more than one answer may."""
    c, new = released_cluster(t, "0.4.0", settings={"AuthAltTypes": "auth/jwt"})
    install(c, new)
    c.c["build"] = new  # for muster-web
    c.run("muster", "bench", "submit", "-c", 4, "-n", 7000, timeout=300).ok()
    job = c.sbatch("--hold", "--begin=now+1day", "--wrap", "true")
    c.run("scontrol", "release", job).ok()
    wait_until("the next period", 60, lambda: c.run("squeue", "-hj", job, "-o%r").out == "BeginTime\n")
    client = rest.Client(rest.serve(c), rest.token_of(c))

    def first_period(query=""):
        why = client.get("%swhy/%d%s" % (rest.MUSTER, job, query)).ok()
        return why["incomplete"], "JobHeldUser" in [obstacle["reason"] for obstacle in why["periods"][0]["obstacles"]]
    equal(first_period(), (False, True), "the answer before the adoption")
    adopt(c)
    equal(first_period(), (False, True), "the answer after the adoption")
    equal(first_period("?quick=true"), (True, False), "the quick answer")
    equal(first_period("?verbose=true"), (False, True), "the verbose answer")
    c.run("scancel", "-u", "root").ok()


@test(prolog=False)
def test_backup_keys_follow_the_feature_version(t):
    """A cluster from 0.5.0 has the keys in the timer's backups also while it has not adopted a later release."""
    stand_ins = {"scontrol": "echo 'SlurmUser = root(0)'",
                 "muster": 'if [ "$1" = backup ]; then mkdir "$2" && touch "$2/BACKUP" && echo "with:$3"; else echo "$MEMBERS"; fi'}
    for name, body in stand_ins.items():
        local.write(os.path.join(t.dir, name), "#!/bin/sh\n%s\n" % body)
        os.chmod(os.path.join(t.dir, name), 0o755)
    for level, expected in ((5, "with:"), (6, "with:--keys"), (10, "with:--keys")):
        members = json.dumps([{"level": 0}, {"level": level, "supported_level": level + 1}])
        output = subprocess.check_output([TOP + "/deploy/rotate-backups", "%s/backups-%d" % (t.dir, level), "1"], text=True,
                                         env={"PATH": t.dir + ":/usr/bin:/bin", "MEMBERS": members})
        equal(output.split()[0], expected, "the backup at feature version %d" % level)
