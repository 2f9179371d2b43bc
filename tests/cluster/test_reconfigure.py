"""A reconfiguration applies each setting, or says that it needs a restart."""
import csv
import glob
import pathlib
import re

from harness import TOP, USER, check, equal, local, test, wait_until

RESTARTED = "starting again to apply the new"
# Values that the table of keys does not suggest.
VALUES = {"AccountingStorageTRES": "gres/gpu", "AcctGatherEnergyType": "acct_gather_energy/gpu", "AuthAltTypes": "auth/jwt",
          "AuthInfo": "ttl=99", "CliFilterPlugins": "user_defaults",
          "DebugFlags": "Backfill", "GresTypes": "gpu,nic", "JobAcctGatherFrequency": "17",
          "JobDefaults": "DefCpuPerGPU=2", "JobSubmitPlugins": "require_timelimit", "Licenses": "tool:2",
          "MusterClusters": "other=127.0.0.1:1", "MusterFollow": "127.0.0.1:1", "MusterFollower": "127.0.0.1:1",
          "MusterMetrics": "127.0.0.1:1", "MusterWebURL": "http://localhost", "PriorityWeightTRES": "CPU=5",
          "PropagateResourceLimits": "CORE", "PropagateResourceLimitsExcept": "CORE", "RequeueExit": "9", "RequeueExitHold": "9",
          "SlurmUser": "daemon", "SrunPortRange": "50000-50100", "SuspendExcNodes": "n1", "SuspendExcParts": "debug",
          "SuspendExcStates": "DOWN", "SlurmdDebug": "debug", "SlurmctldDebug": "debug", "JobContainerType": "job_container/tmpfs",
          "TmpFS": "/var/tmp"}
BY_KIND = {"YESNO": ["yes", "no"], "FLAG": ["1", "0"], "MEMORY": ["777"], "LIMIT": ["77"], "SPAN": ["00:17:00"], "KEEP": ["77days"],
           "NUMBERS": ["77"]}
# The first is refused, and the second has only one value.
FIXED = {"ClusterName", "AuthType"}


def write(c, name, text):
    local.write(c.dir + "/" + name, text)


def with_key(text, key, value):
    return re.sub(r"(?m)^%s=.*\n" % key, "", text) + ("%s=%s\n" % (key, value) if value is not None else "")


def set_key(c, key, value, file="muster.conf"):
    write(c, file, with_key(c.read("../" + file), key, value))


def reconfigure(c):
    return c.run("scontrol", "reconfigure").ok().err


def restarts(c):
    """The settings for which the agent has started again, each time that it has also registered since."""
    return re.findall(RESTARTED + r" ([^\n]*).*?registered n1", c.read("../log/n1.log"), re.S)


def keys_with_values(text):
    """The name, file and traits of each key that has an effect, and values to try. TEXT is the present slurm.conf."""
    table = pathlib.Path(TOP, "proto/config/confkeys.def").read_text()
    for row in csv.reader(re.findall(r"(?m)^MU_CONF_KEY\((.*)\)$", table), skipinitialspace=True):
        key, kind, low, high, words, _, _, use, note, traits = row
        if key in FIXED or not (use.startswith(("USED", "EXTRA")) or use == "CGROUP" and not note):
            continue
        options = re.findall(r"(?m)^MU_CONF_WORD\(%s, (\w+), (\w+)" % key, table)
        values = [word for word in words.split() if not re.search("^-|>", word)]
        values += [word + "=77" * how.endswith("NUMBER") for word, how in options]
        if kind == "NUMBER":
            values = [str(min(max(number, int(low)), int(high))) for number in (77, 0)]
        # The command needs its directories, so they get another spelling.
        values += ["/." + path for path in re.findall(r"(?m)^%s=(/.*)" % key, text)]
        values = [VALUES[key]] if key in VALUES else BY_KIND.get(kind) or values or ["77" if use == "CGROUP" else "/bin/true"]
        yield key, "cgroup.conf" if use == "CGROUP" else "muster.conf", traits, values


def takes_effect(c, key, file, traits, value):
    def active():
        return c.run("muster", "config", "get", key).out

    text, before, count = c.read("../" + file), active(), len(restarts(c))
    set_key(c, key, value, file)
    if "CONF_RESTART" in traits:
        said = c.run("scontrol", "reconfigure", "--plan").err
        write(c, file, text)
        return "the new %s takes effect when" % key in said
    done = c.run("scontrol", "reconfigure")
    has_changed = not done.code and active() != before
    check("takes effect when" not in done.err, "%s needs no restart: %s", key, done.err)
    if has_changed and "CONF_AGENT" in traits:
        wait_until("the agent with the new " + key, 60, lambda: key in " ".join(restarts(c)[count:]).split(), pause=0.02)
        return True
    write(c, file, text)
    return has_changed


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_every_key(t):
    """tests/lint/config_keys.py checks that the daemons read the keys without a trait from the active configuration."""
    c = t.cluster(controllers=1, nodes=1)
    write(c, "job_container.conf", "BasePath=none\n")
    write(c, "topology.conf", "SwitchName=s Nodes=n1\n")
    set_key(c, "DefMemPerCPU", None)
    # The agent could see a file that is only planned if it were still reading after a reconfiguration.
    keys = sorted(keys_with_values(c.read("../muster.conf")), key=lambda row: "CONF_RESTART" not in row[2])
    t.say("%d keys", len(keys))
    missed = [key for key, file, traits, values in keys if not any(takes_effect(c, key, file, traits, value) for value in values)]
    equal(missed, [], "the keys that are neither applied nor reported")
    equal(len(restarts(c)), sum("CONF_AGENT" in row[2] and "CONF_RESTART" not in row[2] for row in keys), "the agent's restarts")
    write(c, "muster.conf", c.read("../muster.conf") + "SlurmctldHost=c2(127.0.0.1:1:2)\n")
    said = c.run("scontrol", "reconfigure", "--plan").err
    check("SlurmctldHost=c2 takes effect when" in said, "the warning is missing: %s", said)


@test(sizes="ci full", prolog=False)
def test_private_directories(t):
    """New jobs get the new directories at once. The later steps of a running job keep the old ones."""
    c = t.cluster(controllers=1, nodes=1)
    shared = pathlib.Path(c.home, "scratch")
    shared.mkdir(mode=0o755)

    def start(name):
        script = "touch scratch/{0}; echo >up.{0}; until [ -e go ]; do sleep 0.1; done; srun ls scratch".format(name)
        job = c.sbatch("-o", name, "--wrap", script)
        c.read("up." + name, 60)
        return job

    jobs = {"host": start("host")}
    set_key(c, "JobContainerType", "job_container/tmpfs")
    for name in "one", "two":
        write(c, "job_container.conf", "AutoBasePath=true BasePath=%s/base-%s Dirs=%s\n" % (t.dir, name, shared))
        reconfigure(c)
        jobs[name] = start(name)
        check(glob.glob("%s/base-%s/*/*/%s" % (t.dir, name, name)), "job %s does not use its BasePath", name)
    c.script("", "go")
    c.wait_ended(*jobs.values())
    equal([c.read(name).strip() for name in jobs], list(jobs), "what the later steps see")
    wait_until("the removal of the private directories", 30, lambda: not glob.glob(t.dir + "/base-*/*"))


@test(sizes="ci full", host="disk", prolog=False)
def test_agent_stays_up(t):
    """An agent applies new devices, but does not start again with files that would stop it or lose its spool.

    A log on a disk is written by a thread, which must write its last lines before the agent starts again."""
    c = t.cluster(controllers=1, nodes=1, gpus=1)
    gres = c.read("../gres.conf")
    write(c, "gres.conf", gres.rstrip() + " Flags=amd_gpu_env\n")
    reconfigure(c)
    show = ["srun", "--gres=gpu:1", "sh", "-c", "echo ${CUDA_VISIBLE_DEVICES-none} $ROCR_VISIBLE_DEVICES"]
    equal(output_of(c, "--gres=gpu:1", script="#!/bin/sh\n" + show[-1]), "none 0\n", "the variables with the new flag")
    for file, text, complaint in (
            ("gres.conf", "Name=gpu Type=test File=%s/gres.conf\n" % c.dir, "is not a device"),
            ("muster.conf", with_key(c.read("../muster.conf"), "JobContainerType", "job_container/tmpfs"), "needs this file"),
            ("muster.conf", with_key(c.read("../muster.conf"), "SlurmdSpoolDir", t.dir) + "MusterPidsMax=99\n", "new SlurmdSpoolDir")):
        before = c.read("../" + file)
        c.wait_idle()  # A job that is still completing keeps the node's device files from changing.
        write(c, file, text)
        reconfigure(c)
        c.wait_logged("n1", complaint)
        equal(c.run(*show).ok().out, "none 0\n", "a job after " + complaint)
        write(c, file, before)
    equal(restarts(c), ["GRES"], "the agent's restarts")


def output_of(c, *options, script):
    job = c.sbatch("-o", "out.%j", *options, c.script(script), user=USER)
    c.wait_ended(job)
    return c.read("out.%d" % job)


def confinement(c):
    """Which of memory and devices a job is kept to."""
    script = "#!/bin/sh\necho started\ntrue <%s/dev/n1-gpu0 || echo devices\n" % c.dir
    script += "dd if=/dev/zero of=/dev/null bs=150M count=1 iflag=fullblock || echo memory\n"
    return [word for word in output_of(c, "--mem=40", "-e", "/dev/null", script=script).split() if word != "started"]


@test(sizes="ci full", prolog=False)
def test_task_plugin(t):
    """cgroup.conf(5): ConstrainRAMSpace belongs to task/cgroup, and is off by default. Only ConstrainDevices=no frees the devices."""
    c = t.cluster(controllers=1, nodes=1, gpus=1)
    both = ["devices", "memory"]
    for plugin, cgroup_conf, expected in (
            ("task/affinity", local.CGROUP_CONF, ["devices"]), (None, "", both), ("task/cgroup", "", ["devices"]),
            ("task/cgroup", "ConstrainDevices=no\n", []), ("affinity,cgroup", local.CGROUP_CONF, both), ("task/none", "", ["devices"])):
        set_key(c, "TaskPlugin", plugin)
        write(c, "cgroup.conf", cgroup_conf)
        reconfigure(c)
        equal(confinement(c), expected, "the confinement with %s and %r" % (plugin, cgroup_conf))
    set_key(c, "AccountingStoreFlags", "(null)")
    reconfigure(c)
    c.run("scontrol", "write", "config", c.home + "/written.conf").ok()
    check({"TaskPlugin=task/none", 'AccountingStoreFlags=""'} <= set(c.read("written.conf").split()), "a written key is lost")


@test(sizes="ci full", prolog=False)
def test_running_job_keeps_its_gpu_numbers(t):
    c = t.cluster(controllers=1, nodes=1, gpus=2)
    job = [c.sbatch("--gres=gpu:1", "--mem=50", "-o", "%j", "--wrap", "echo runs; sleep 600") for _ in range(2)][-1]
    c.wait_text(str(job), "runs")
    write(c, "cgroup.conf", "ConstrainDevices=no\n")
    reconfigure(c)
    wait_until("the agent's restart", 60, lambda: restarts(c))
    seen = c.run("srun", "--jobid", job, "printenv", "SLURM_STEP_GPUS", "CUDA_VISIBLE_DEVICES").ok().out.split()
    equal(seen, ["1", "0"], "the number of the GPU on the node and in the job")
