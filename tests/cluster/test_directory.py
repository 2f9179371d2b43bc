"""A slow or failing user directory, simulated by slow_directory.c."""
import os
import pathlib
import pwd
import subprocess
import threading

import rest
from harness import USER, check, equal, test, wait_until

SLOW = "games"


class Directory:
    """Daemons started inside `with` use it."""

    def __init__(self, t):
        self.dir = os.path.join(t.dir, "directory")
        os.mkdir(self.dir)
        t.after.append(lambda: self.set("hang", None))

    def __enter__(self):
        os.environ.update(LD_PRELOAD=os.environ["MUSTER_BUILD"] + "/tests/cluster/libslow_directory.so", SLOW_DIRECTORY=self.dir)
        return self

    def __exit__(self, *_):
        del os.environ["LD_PRELOAD"], os.environ["SLOW_DIRECTORY"]

    def path(self, kind):
        return "%s/%s.%d" % (self.dir, kind, pwd.getpwnam(SLOW).pw_uid)

    def set(self, kind, text=""):
        if text is not None:
            with open(self.path(kind), "w") as f:
                f.write(text)
        elif os.path.exists(self.path(kind)):
            os.unlink(self.path(kind))

    def calls(self):
        return os.path.getsize(self.path("calls")) if os.path.exists(self.path("calls")) else 0


def cluster_with(t, daemon, **settings):
    """A cluster in which only DAEMON has the simulated directory."""
    c = t.cluster(controllers=1, nodes=1, settings=settings)
    c.stop(daemon)
    with Directory(t) as directory:
        c.start(daemon)
    wait_until("a job after the restart", 60, lambda: c.run("srun", "true").code == 0)
    return c, directory


def group_count(c):
    return len(c.run("srun", "grep", "^Groups:", "/proc/self/status", user=SLOW).ok().out.split()) - 1


@test(sizes="ci full", build="plain")
def test_directory_hangs_controller(t):
    c, directory = cluster_with(t, "c1", MessageTimeout="3")
    directory.set("hang")
    results = []
    clients = [threading.Thread(target=lambda: results.append(c.run("sbatch", "--wrap", "true", user=SLOW))) for _ in range(40)]
    for client in clients:
        client.start()
    wait_until("the look-up", 30, directory.calls)
    check(" is UP" in c.run("scontrol", "ping").ok().out, "the controller is not up for root")
    check(" is UP" in c.run("scontrol", "ping", user=SLOW).ok().out, "the controller is not up for the slow user")
    c.run("srun", "true", user=USER).ok()
    for client in clients:
        client.join()
    c.run("sbatch", "--wrap", "true", user=SLOW).refused("user directory", "uid %d" % pwd.getpwnam(SLOW).pw_uid)
    check(all(result.code for result in results), "a submission passed without a look-up")
    equal(directory.calls(), 1, "look-ups for 40 clients")
    directory.set("hang", None)
    c.run("srun", "true", user=SLOW).ok()
    check(directory.calls() <= 2, "%d look-ups after the answer; only the leader's check for a removal may add one", directory.calls())
    # An expired entry serves while its refresh hangs or fails.
    for trouble in ("hang", "fail"):
        calls = directory.calls() + 1
        directory.set(trouble)
        c.run("scontrol", "reconfigure").ok()
        wait_until("a refresh", 30, lambda: c.run("srun", "true", user=SLOW).ok() and directory.calls() >= calls)
        c.run("srun", "true", user=SLOW).ok()
        directory.set(trouble, None)
    # The controller stops although a look-up hangs.
    directory.set("hang")
    c.run("scontrol", "reconfigure").ok()
    c.run("squeue", user=SLOW).ok()
    c.stop("c1")
    c.start("c1")
    c.leader()


@test(sizes="ci full", build="plain")
def test_directory_groups(t):
    c, directory = cluster_with(t, "c1", GroupUpdateTime="0")
    equal(group_count(c), 1, "groups at first")
    directory.set("groups", "1500")
    equal(group_count(c), 1, "groups while they are cached")
    c.script(c.read(c.dir + "/muster.conf").replace("GroupUpdateTime=0", "GroupUpdateTime=1"), "../muster.conf")
    c.run("scontrol", "reconfigure").ok()
    wait_until("all 1,501 groups after reconfigure", 30, lambda: group_count(c) == 1501)
    directory.set("groups", "2")
    wait_until("the groups after GroupUpdateTime", 30, lambda: group_count(c) == 3)


@test(build="plain", prolog=False)
def test_directory_group_names(t):
    """Only the groups that partitions name are fetched. One that hangs is not taken for a denial, and holds up no query."""
    c, directory = cluster_with(t, "c1", MessageTimeout="3")
    directory.set("groups", "600")
    hang = pathlib.Path(directory.dir, "group-hang.70500")
    hang.touch()
    c.run("scontrol", "create", "PartitionName=project", "Nodes=n1", "AllowGroups=g70500").ok()
    c.run("squeue", user=SLOW).ok()
    c.run("sbatch", "-p", "project", "--wrap", "true", user=SLOW).refused("has not answered for group g70500")
    c.run("srun", "true", user=USER).ok()
    hang.unlink()
    equal(len(c.run("srun", "-p", "project", "id", "-G", user=SLOW).ok().out.split()), 601, "the job's groups")
    c.run("srun", "-p", "project", "true", user=USER).refused("group not permitted")
    equal(os.path.getsize(directory.dir + "/group-calls.0"), 1, "look-ups of the 600 groups")


@test(sizes="ci full", build="plain")
def test_directory_slow_at_start(t):
    """A job waits for its user's current groups, also across a restart of the agent. Other users' jobs do not."""
    c, directory = cluster_with(t, "c1")
    directory.set("groups", "2")
    job = c.sbatch("-H", "-o", "groups", "--wrap", "id -G; srun id -G", user=SLOW)
    directory.set("groups", "1")
    directory.set("hang")
    c.run("scontrol", "reconfigure").ok()
    c.run("scontrol", "release", job).ok()
    wait_until("the job on its node", 30, lambda: "job %d run 1: starting" % job in c.read(c.dir + "/log/n1.log"))
    c.run("srun", "true", user=USER).ok()
    c.stop("n1")
    c.start("n1")
    directory.set("hang", None)
    c.wait_ended(job)
    equal(c.read("groups"), "%d 70000\n" % pwd.getpwnam(SLOW).pw_gid * 2, "the groups of the script and of its step")


@test(build="plain", sizes="full", prolog=False)
def test_directory_hangs_at_start(t):
    c, directory = cluster_with(t, "c1")
    directory.set("groups", "1")
    job = c.sbatch("-H", "--no-requeue", "-o", "groups", "--wrap", "id -G", user=SLOW)
    directory.set("hang")
    c.stop("c1")
    before = directory.calls()
    with directory:
        c.start("c1")
    c.run("scontrol", "release", job).ok()
    c.wait_ended(job)
    equal(c.read("groups").split()[1:], ["70000"], "the submitted groups")
    # One is for the groups. The check for a removal asks at most once before the controller leads, and once afterwards.
    check(directory.calls() - before in (2, 3), "%d look-ups hang", directory.calls() - before)


@test(sizes="ci full", build="plain")
def test_directory_hangs_agent(t):
    """Only a job that lacks HOME or SHELL waits for its node's directory."""
    c, directory = cluster_with(t, "n1")
    directory.set("hang")
    waiting = c.sbatch("--export=NONE", "-o", "home", "-e", "/dev/null", "--wrap", "echo $HOME", user=SLOW)
    cancelled = c.sbatch("--export=NONE", "--wrap", "true", user=SLOW)
    steps = []
    srun = threading.Thread(target=lambda: steps.append(c.run("srun", "--export=NONE", "/usr/bin/printenv", "HOME", user=SLOW)))
    srun.start()
    wait_until("the look-up", 30, directory.calls)
    c.run("srun", "true", user=USER).ok()
    c.run("srun", "true", user=SLOW, env={"HOME": "/", "SHELL": "/bin/sh"}).ok()
    c.run("scancel", cancelled).ok()
    c.wait_ended(cancelled)
    check(not steps and c.states(waiting)[waiting][0] == "RUNNING", "a job did not wait for its home directory")
    directory.set("hang", None)
    srun.join()
    c.wait_ended(waiting)
    equal([c.read("home"), steps[0].ok().out], [pwd.getpwnam(SLOW).pw_dir + "\n"] * 2, "HOME in the batch job and in the step")


@test(prolog=False)
def test_directory_outage_reads_as_not_found(t):
    """Lines vanish from this test's own copies of /etc/passwd and /etc/group, as the entries of an unavailable source do."""
    local_lines = {name: pathlib.Path("/etc", name).read_text() for name in ("passwd", "group")}
    user, group = "remote:x:61234:100::/:/bin/sh\nsecond:x:61236:100::/:/bin/sh\n", "project:x:61235:remote\n"

    def serve(**lines):
        for name, text in local_lines.items():
            with open(os.path.join(t.dir, name), "a") as f:
                f.truncate(len(text.encode()))
                f.write(lines.get(name, ""))

    def run(*words, uid=61234):
        return c.run("setpriv", "--reuid=%d" % uid, "--regid=100", "--clear-groups", *words)

    def groups():
        return run("srun", "id", "-G").ok().out.split()

    for name, text in local_lines.items():
        pathlib.Path(t.dir, name).write_text(text)
        subprocess.run(["mount", "--bind", os.path.join(t.dir, name), "/etc/" + name], check=True)
    serve(passwd=user, group=group)
    c = t.cluster(controllers=1, nodes=1)
    for uid in (61234, 61236):  # One user who is missing alone would count as removed.
        run("sbatch", "-H", "--wrap", "true", uid=uid).ok()
    for lines in ({"passwd": user, "group": group}, {"passwd": user}, {}):
        serve(**lines)
        c.run("scontrol", "reconfigure").ok()
        equal(groups(), ["100", "61235"], "a job's groups with the sources %s" % list(lines))
    check(" is UP" in run("scontrol", "ping", uid=61299).ok().out, "the controller is not up for an unknown user")
    run("squeue", uid=61299).refused("has no name")
    run("muster", "doctor", uid=61299).refused("does not know uid 61299")
    serve(passwd=user, group="project:x:61235:\n")
    wait_until("the removal from a group that exists", 30, lambda: groups() == ["100"], 0.5)
    serve(passwd=user, group=group)
    wait_until("the group's return, long before GroupUpdateTime", 30, lambda: groups() == ["100", "61235"], 1)
    # A controller that has just started tells an outage from a removal too.
    held = [int(run("sbatch", "--parsable", "-H", "--wrap", "id -G").ok().out) for _ in range(2)]
    for job, line, expected in zip(held, ("", "project:x:61235:\n"), ("100 61235\n", "100\n")):
        serve(passwd=user, group=line)
        c.stop("c1")
        c.start("c1")
        c.run("scontrol", "release", job).ok()
        c.wait_ended(job)
        equal(c.read("slurm-%d.out" % job), expected, "a held job's groups with the line %r" % line)


@test(build="plain", prolog=False)
def test_directory_hangs_web(t):
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    job = c.sbatch("-H", "--wrap", "true", user=SLOW)
    c.run("scancel", job, user=SLOW).ok()
    with Directory(t) as directory:
        os.chmod(directory.dir, 0o777)
        url = rest.serve(c)
    directory.set("hang")
    caller = rest.Client(url, rest.token_of(c, SLOW)).get(rest.SLURM + "jobs").ok()["meta"]["client"]
    equal((caller["user"], caller["group"], directory.calls()), (SLOW, SLOW, 0), "the caller's names, and the look-ups")
    record = rest.Client(url, rest.token_of(c)).get(rest.SLURMDB + "job/%d" % job).ok()["jobs"][0]
    equal(record["kill_request_user"], str(pwd.getpwnam(SLOW).pw_uid), "another user, whose look-up hangs")
