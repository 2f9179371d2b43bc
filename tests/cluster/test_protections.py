"""A setting whose rule Muster would lose cannot come into a cluster."""
import pathlib

from harness import TOP, check, equal, local, test, wait_until
from plain_hosts import Site
from test_first_start import HEAD, N1

TMPFS = "JobContainerType=job_container/tmpfs"
# Lines of muster.conf, files beside it, and what the refusal names: the setting and the remedy.
REFUSED = [
    ("MCSPlugin=mcs/group\nMCSParameters=enforced,select,privatedata", {}, ["MCSPlugin=mcs/group", "ExclusiveUser=YES"]),
    ("JobSubmitPlugins=require_timelimit,job_submit/throttle", {}, ["JobSubmitPlugins=job_submit/throttle", "job_submit.lua"]),
    ("PriorityFlags=NO_FAIR_TREE\nPriorityType=priority/multifactor\nPriorityWeightFairshare=10", {},
     ["PriorityFlags=NO_FAIR_TREE", "remove this flag"]),
    ("Include more.conf", {"more.conf": "privatedata=jobs,usgae\n"}, ["more.conf line 1: PrivateData=usgae", "muster.conf(5)"]),
    ("", {"plugstack.conf": "optional a.so\ninclude b.conf\n", "b.conf": "required b.so\n"}, ["b.conf:1", "b.so", "MusterSpank=yes"]),
    (TMPFS, {"job_container.conf": "BasePath=none\nInitScript=/bin/true\n"}, ["InitScript", "Prolog"]),
    ("PrivateData=jobs", {"slurmdbd.conf": "StoragePass=hunter2\r\nprivatedata = jobs,usage\r\n"}, ["PrivateData=usage", "muster.conf"]),
    ("PrivateData=jobs", {"slurmdbd.conf": "PrivateData=all\n"}, ["PrivateData=all", "muster.conf"]),
    ("PrivateData=jobs", {"slurmdbd.conf": "PrivateData=usgae\n"}, ["PrivateData=usgae", "muster.conf"]),
    ("", {"slurmdbd.conf": "Include db.conf\n", "db.conf": "DisableCoordDBD=YES\n"}, ["DisableCoordDBD=YES", "coordinators"])]
ACCEPTED = [
    ("PriorityFlags=NO_FAIR_TREE\nFairShareDampeningFactor=5\nSchedulerTimeSlice=60", {}),
    ("MCSPlugin=mcs/none\nPrEpPlugins=prep/script\nSlurmdUser=root\nTLSType=tls/none\nJobSubmitPlugins=require_timelimit", {}),
    ("", {"plugstack.conf": "optional a.so\n# required b.so\n", "job_container.conf": "InitScript=/bin/true\n"}),
    (TMPFS, {"job_container.conf": "BasePath=none EntireStepInNS=true\n"}),
    ("PrivateData=all", {"slurmdbd.conf": "PrivateData=all\n"}),
    ("PrivateData=jobs,users", {"slurmdbd.conf": "PrivateData=Job,users\n#PrivateData=usage\nDisableCoordDBD=no\n"})]


def write_files(c, base, lines, files):
    for name in {name for _, others, *_ in REFUSED + ACCEPTED for name in others}:
        pathlib.Path(c.dir, name).unlink(missing_ok=True)
    for name, text in {"muster.conf": base + lines + "\n", **files}.items():
        local.write(c.dir + "/" + name, text)


@test(prolog=False)
def test_missing_protections(t):
    c = t.cluster(controllers=1, nodes=1)
    base = pathlib.Path(c.dir, "muster.conf").read_text()
    for lines, files in ACCEPTED:
        write_files(c, base, lines, files)
        c.run("musterd", "-t").ok()
        c.run("scontrol", "reconfigure", "--plan").ok()
    for lines, files, words in REFUSED:
        write_files(c, base, lines, files)
        equal(c.run("musterd", "-t").code, 3, "the exit code of musterd -t with " + lines)
        for command in ("musterd -t", "scontrol reconfigure --plan", "scontrol reconfigure", "musterd --reload -n c1"):
            check("hunter2" not in c.run(*command.split()).refused(*words).err, "%s shows the database's password", command)
    equal(c.run("muster", "events", "--from", "@1", "--kind", "config_set").ok().out, "", "the changes of the configuration")

    # A node and its jobs do not depend on the correction.
    write_files(c, base, *REFUSED[0][:2])
    check("MCSPlugin=mcs/group" in c.run("muster", "doctor", "--name", "c1").out, "muster doctor does not name the setting")
    c.stop("n1")
    wait_until("the agent's end", 30, lambda: not local.child_of(c.c, "n1"))
    c.start("n1")
    c.run("srun", "true").ok()

    c.stop("c1")
    wait_until("the controller's end", 30, lambda: not local.child_of(c.c, "c1"))
    c.start("c1")
    wait_until("the controller's report", 30, lambda: "MCSPlugin=mcs/group" in pathlib.Path(c.dir, "log/c1.log").read_text())
    c.run("srun", "true").ok()
    check("mcs/group" not in c.run("scontrol", "show", "config").ok().out, "the restart has activated the setting")


@test(prolog=False)
def test_missing_protection_at_first_start(t):
    head = Site(t).host("head")
    head.configure(*HEAD, N1, "MCSPlugin=mcs/group")
    head.run("slurmctld -D").refused("Cannot bootstrap", "MCSPlugin=mcs/group")
    head.configure(*HEAD, N1)
    head.run("slurmctld && sinfo").ok()


@test(prolog=False)
def test_protections_in_helm_hook(t):
    """The chart's script runs here without Kubernetes."""
    c = t.cluster(controllers=1, nodes=1)
    base = pathlib.Path(c.dir, "muster.conf").read_text()
    directories = [pathlib.Path(c.dir, name) for name in ("new", "current")]

    def hook(*texts):
        for directory, text in zip(directories, texts):
            directory.mkdir(exist_ok=True)
            local.write(str(directory / "slurm.conf"), base + text)
        return c.run("sh", TOP + "/deploy/helm/muster/files/check", *map(str, directories))
    labels = "MCSPlugin=mcs/group\n"
    hook("", labels).ok()
    check("upgrade goes on" in hook("MaxArraySize=7\n" + labels, labels).ok().out, "the hook does not mention the kept setting")
    hook(labels, "").refused("does not have yet", "MCSPlugin=mcs/group")
    added = hook(labels + "AccountingStoreFlags=no_stdio\n", labels).refused("does not have yet").err.partition("does not have yet")[2]
    check("no_stdio" in added and "MCSPlugin" not in added, "the settings to correct: %s", added)
    hook(labels + "NoSuchKey=1\n", labels + "NoSuchKey=1\n").refused("NoSuchKey")
