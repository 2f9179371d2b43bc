"""pam_slurm_adopt.so under Debian's sshd, and UsePAM. PAM's files and /etc/passwd are replaced in the test's mount namespace only."""
import json
import os
import pathlib
import pwd
import shlex
import subprocess

from harness import USER, check, equal, local, test, wait_until
from test_agent_network import inside, netns_cluster

DENIED = "Access denied by pam_slurm_adopt: "
OTHER_USER = "daemon"


def mount_over(t, source, target):
    subprocess.run(["mount", "--bind", source, target], check=True)
    t.after.append(lambda: subprocess.run(["umount", "--lazy", target], check=True))


def private_pam_directory(t):
    directory = pathlib.Path(t.dir, "pam.d")
    directory.mkdir()
    mount_over(t, directory, "/etc/pam.d")
    return directory


def give_logins(t):
    """USER and OTHER_USER get a shell and a home. Returns USER's."""
    lines = []
    for line in pathlib.Path("/etc/passwd").read_text().splitlines():
        name, _, uid, gid = line.split(":")[:4]
        if name in (USER, OTHER_USER, "root"):
            home = pathlib.Path(t.dir, "home-" + name)
            home.mkdir()
            os.chown(home, int(uid), int(gid))
            line = "%s:x:%s:%s::%s:/bin/sh" % (name, uid, gid, home)
        lines.append(line + "\n")
    pathlib.Path(t.dir, "passwd").write_text("".join(lines))
    mount_over(t, t.dir + "/passwd", "/etc/passwd")
    return pathlib.Path(t.dir, "home-" + USER)


def on_host(c, name):
    return inside(c, name) if c.c["netns"] else ()


class Sshd:
    """sshd in the network namespace of node n1, with its own configuration and keys."""

    def __init__(self, t, c):
        self.cluster, self.pam = c, private_pam_directory(t)
        self.module = os.path.join(c.c["build"], "exec/pam_slurm_adopt.so")
        self.address = local.describe(c.c, "n1")["addr"]
        self.key, host_key, conf = (os.path.join(t.dir, name) for name in ("user-key", "host-key", "sshd_config"))
        for key in (self.key, host_key):
            subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
        os.chown(self.key, pwd.getpwnam(USER).pw_uid, -1)
        pathlib.Path(conf).write_text(
            "ListenAddress %s\nHostKey %s\nAuthorizedKeysFile %s.pub\nUsePAM yes\nStrictModes no\nPidFile none\n"
            "KbdInteractiveAuthentication yes\nPasswordAuthentication no\n" % (self.address, host_key, self.key))
        os.makedirs("/run/sshd", exist_ok=True)
        # From OpenSSH 9.8 on, a few denied logins lock the client out.
        no_penalties = ["-o", "PerSourcePenalties=no"]
        if subprocess.run(["/usr/sbin/sshd", "-t", "-f", conf, *no_penalties], capture_output=True).returncode:
            no_penalties = []
        self.configure()
        with open(os.path.join(c.dir, "log", "sshd.log"), "w") as log:
            server = subprocess.Popen([*on_host(c, "n1"), "/usr/sbin/sshd", "-D", "-e", "-f", conf, *no_penalties],
                                      stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={"PATH": "/usr/bin:/bin"})
        t.after.append(lambda: (server.kill(), server.wait()))
        wait_until("sshd", 30, lambda: self.run("true", user="root").code == 0)

    def line(self, kind, options=""):
        return "%s %s run_dir=%s nodename=n1 %s\n" % (kind, self.module, self.cluster.c["run"], options)

    def configure(self, options="", control="required", more=""):
        (self.pam / "sshd").write_text("auth required pam_permit.so\nsession required pam_permit.so\n"
                                       + self.line("account " + control, options) + (more or "account required pam_permit.so\n"))

    def words(self, command, user=USER, method="publickey"):
        return ["ssh", "-F", "/dev/null", "-i", self.key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
                "-o", "KexAlgorithms=curve25519-sha256", "-o", "PreferredAuthentications=" + method,
                "%s@%s" % (user, self.address), command]

    def run(self, command, **more):
        """From the controller's host."""
        return self.cluster.run(*on_host(self.cluster, "c1"), *self.words(command, **more))

    def start(self, command):
        return subprocess.Popen([*on_host(self.cluster, "c1"), *self.words(command)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.DEVNULL, text=True)

    def job(self, **more):
        """The job in whose extern step a login runs, or None."""
        return adopted_job(self.run("cat /proc/self/cgroup", **more).ok().out)


def adopted_job(cgroups):
    jobs = {int(line.split("/job_")[1].split("/")[0]) for line in cgroups.splitlines() if line.endswith("/step_extern")}
    return jobs.pop() if jobs else None


def start_job(c, *options, script="sleep 600"):
    job = c.sbatch(*options, "--wrap", "touch up$SLURM_JOB_ID; " + script, user=USER)
    c.read("up%d" % job, 60)
    return job


def ssh_cluster(t, settings=None, gpus=0, **options):
    give_logins(t)
    return t.cluster(controllers=1, gpus=gpus, settings={"PrologFlags": "Contain", **(settings or {})}, **options)


@test(build="plain")
def test_ssh_only_to_own_job(t):
    """Denied without a job; with one, only its GPU opens, /var/tmp is the job's, and the login ends with the job."""
    c = ssh_cluster(t, {"JobContainerType": "job_container/tmpfs", "LaunchParameters": "ulimit_pam_adopt"}, nodes=1, gpus=2, start=False)
    c.script("BasePath=%s/base AutoBasePath=true Dirs=/var/tmp\n" % t.dir, "../job_container.conf")
    local.up(c.c, None, 60)
    sshd = Sshd(t, c)
    sshd.run("true").refused(DENIED + "you have no active jobs on this node")
    equal(sshd.job(user="root"), None, "the job of root's login")

    first = c.sbatch("--gres=gpu:1", "--wrap", "sleep 600")
    job = start_job(c, "--gres=gpu:1", "--mem=200", script="echo mine >/var/tmp/file; touch written; sleep 600")
    c.read("written", 30)
    sshd.run("true", user=OTHER_USER).refused(DENIED)
    opens = "for k in 0 1; do if (: <%s/dev/n1-gpu$k) 2>/dev/null; then echo $k; fi; done" % c.dir
    equal(sshd.run(opens, user="root").ok().out.split(), ["0", "1"], "the GPUs that root opens")
    own = c.run("srun", "--jobid", job, "sh", "-c", opens, user=USER).ok().out.split()
    equal(len(own), 1, "the number of GPUs that a step opens")
    equal(sshd.run(opens).ok().out.split(), own, "the GPUs that the login opens")
    equal(sshd.run("echo $SLURM_JOB_ID; cat /var/tmp/file; ulimit -m").ok().out.split(), [str(job), "mine", "204800"], "the login's view")
    sshd.configure("join_container=false")
    sshd.run("cat /var/tmp/file").refused("No such file")

    login = sshd.start("setsid sleep 600 </dev/null >/dev/null 2>&1 & echo $!; exec cat")
    detached = int(login.stdout.readline())
    check([str(detached), str(job), "extern"] in [row.split()[:3] for row in c.run("scontrol", "listpids", job).ok().out.splitlines()],
          "scontrol listpids lacks the login's process")
    check("%d.extern" % job in c.run("sstat", "-a", "-P", "-j", job, "-o", "JobID").ok().out, "sstat lacks the extern step")
    c.run("scontrol", "suspend", job).ok()
    wait_until("the refusal of logins to a suspended job", 30, lambda: suspended(c, job))
    sshd.run("true").refused(DENIED)
    c.run("scontrol", "resume", job).ok()

    c.stop("n1")
    wait_until("the agent's end", 30, lambda: not local.child_of(c.c, "n1"))
    sshd.run("true", user=OTHER_USER).refused(DENIED)
    c.start("n1")
    wait_until("a login after the agent's restart", 60, lambda: sshd.run("true").code == 0)
    equal(login.poll(), None, "the exit code of the login that was open during the restart")
    c.run("scancel", job, first).ok()
    equal(login.wait(60), 255, "the exit code of ssh when the job ends")
    login.communicate()
    wait_until("the end of the login's background process", 30, lambda: not os.path.exists("/proc/%d/cwd" % detached))
    sshd.run("true").refused(DENIED)
    c.wait_idle()
    usage = c.run("sacct", "-n", "-P", "-j", "%d.extern" % job, "-o", "MaxRSS", "--noconvert").ok().out.strip()
    check(usage.rstrip("K").isdigit() and int(usage.rstrip("K")) > 0, "the extern step's MaxRSS is %r", usage)


def suspended(c, job):
    states = [pathlib.Path(group, name) for group in local.cgroups(c.c) if group.endswith("/job_%d" % job)
              for name in ("freezer.state", "cgroup.freeze")]
    return any(path.read_text().strip() in ("FROZEN", "1") for path in states if path.exists())


@test(build="plain")
def test_ssh_several_jobs_and_options(t):
    """A login joins the job that it comes from, or else follows action_unknown; the other options; no agent."""
    give_logins(t)
    c = netns_cluster(t, {"PrologFlags": "Contain"}, nodes=2)
    sshd = Sshd(t, c)
    old = start_job(c, "-N2", script="until [ -e end ]; do sleep 0.1; done")
    new = start_job(c, "-w", "n1")
    equal(sshd.job(), new, "the job of a login from outside")
    for options in ("", "action_unknown=deny"):
        sshd.configure(options)
        ran = c.run("srun", "--jobid", old, "--overlap", "-N1", "-w", "n2", *sshd.words("cat /proc/self/cgroup"), user=USER)
        equal(adopted_job(ran.ok().out), old, "the job of a login from its other node with %r" % options)
    sshd.run("true").refused(DENIED + "you have several jobs")
    sshd.configure("action_unknown=allow")
    equal(sshd.job(), None, "the job of a login with action_unknown=allow")

    for options, admitted in (("action_no_jobs=ignore", True), ("ACTION_NO_JOBS=Ignore log_level=debug5 unheard=1", True),
                              ("action_no_jobs=ignor", False), ("service=login", True), ("service=*", False),
                              ("nodename=n9", False), ("nodename=n9 action_generic_failure=ignore", True),
                              ("nodename=n9 action_generic_failure=", False), ("nodename=n1\r", False)):
        sshd.configure(options)
        equal(sshd.run("true", user=OTHER_USER).code == 0, admitted, "a login without a job with " + options)
    sshd.run("true", user="root").ok()
    for action, admitted in (("allow", True), ("ignore", False)):
        sshd.configure("nodename=n9 action_generic_failure=" + action, "sufficient", "account required pam_deny.so\n")
        equal(sshd.run("true").code == 0, admitted, "a login before pam_deny with " + action)

    # With this method, sshd runs the account line in a process that then exits.
    sshd.configure(more=sshd.line("session required"))
    equal(sshd.job(method="keyboard-interactive"), new, "the job of a login by the session line")
    equal(sshd.job(), new, "the job of a login by both lines")
    # In the place of pam_systemd, a program moves the login to another cgroup.
    groups = [group for group in local.cgroups(c.c) if group.endswith("/job_%d/step_batch" % new)]
    mover = c.script("#!/bin/sh\n" + "".join("echo $PPID >%s/cgroup.procs\n" % group for group in groups), "mover")
    moves = "session required pam_exec.so type=open_session %s\n" % mover
    sshd.configure(more=moves)
    equal(sshd.job(), None, "the job of a login that was moved")
    sshd.configure(more=moves + sshd.line("session optional"))
    equal(sshd.job(), new, "the job of a login that the session line moves back")

    sshd.configure()
    c.run("scancel", new).ok()
    wait_until("the end of the newer job", 60, lambda: not c.run("squeue", "-h", "-j", new, "-t", "R,CG").out)
    c.stop("n1")
    wait_until("the agent's end", 30, lambda: not local.child_of(c.c, "n1"))
    equal(sshd.job(), old, "the job of a login while the agent is down")
    c.script("", "end")
    wait_until("the refusal after the script has ended", 30, lambda: DENIED in sshd.run("true").err)
    c.start("n1")
    c.wait_idle()


@test(sizes="ci full", build="plain")
def test_ssh_adopt_failure(t):
    """The job's private directory cannot be mounted."""
    target = pathlib.Path(t.dir, "scratch")
    target.mkdir()
    c = ssh_cluster(t, {"JobContainerType": "job_container/tmpfs"}, nodes=1, start=False)
    c.script("BasePath=%s/base AutoBasePath=true Dirs=%s\n" % (t.dir, target), "../job_container.conf")
    local.up(c.c, None, 60)
    sshd = Sshd(t, c)
    job = start_job(c)
    target.rmdir()
    sshd.run("true").refused(DENIED + "your login could not be added")
    sshd.configure("action_adopt_failure=allow")
    sshd.run("true").ok()
    c.run("scancel", job).ok()
    c.wait_idle()


@test()
def test_doctor_logins(t):
    pam = private_pam_directory(t)
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"UsePAM": "1"})

    def findings():
        report = json.loads(c.run("muster", "doctor", "--name", "n1", "--json").out)
        return [row["status"] + ": " + row["message"] for row in report["checks"] if row["check"] == "logins"]

    def expect(text, *wanted):
        (pam / "sshd").write_text(text)
        seen = findings()
        check(len(seen) == len(wanted) and all(part in line for part, line in zip(wanted, seen)), "for %r doctor says %s", text, seen)

    expect("", "warning: UsePAM is set, but /etc/pam.d/slurm does not exist")
    (pam / "slurm").touch()
    (pam / "common-session").write_text("-session\toptional\tpam_systemd.so\n")
    line = "account required pam_slurm_adopt.so \\\n run_dir=%s" % c.c["run"]
    expect("@include common-session\n#" + line.replace("\\\n", ""))
    expect(line, "fault: /etc/pam.d/sshd uses pam_slurm_adopt.so, but jobs have no extern step")
    with open(os.path.join(c.dir, "muster.conf"), "a") as conf:
        conf.write("PrologFlags=contain\n")
    c.run("scontrol", "reconfigure").ok()
    expect(line + "\naccount include common-session\naccount include sshd\n[ [\n", "ok: SSH logins join")
    expect(line + " nodename=n1\r\n", "ok: SSH logins join")
    expect(line + "\n@include common-session\n", "fault: pam_systemd.so in /etc/pam.d/common-session")
    expect(line + "\nsession substack common-session\n", "fault: pam_systemd.so")
    units = pathlib.Path(t.dir, "units")
    units.mkdir()
    mount_over(t, units, "/etc/systemd/system")
    strict = line + "\n@include common-session\n" + line.replace("account", "session")
    expect(strict, "warning: user@.service is not masked")
    (units / "user@.service").symlink_to("/dev/null")
    expect(strict, "ok:")
    for lax in (strict + " action_adopt_failure=allow", strict.replace("session required", "session optional")):
        expect(lax, "admits a login that cannot join its job")
    expect(line + "\nsession [default=1 success=ignore] pam_listfile.so\n@include common-session\n", "ok:")
    expect(line + " action_unknown=oldest debug nodename=n9",
           "action_unknown=oldest has an invalid value", "debug is unknown", "nodename=n9")
    expect("account required pam_slurm_adopt.so", "but MusterRunDir is")


@test()
def test_use_pam(t):
    """limits.conf bounds batch scripts and tasks, the session closes with the step, and a refused session fails the step."""
    pam = private_pam_directory(t)
    limits, sessions = pathlib.Path(t.dir, "limits.conf"), pathlib.Path(t.dir, "sessions")
    limits.write_text("%s hard nofile 300\n%s soft nofile 200\n" % (USER, USER))
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"UsePAM": "1"})
    note = c.script("#!/bin/sh\necho $PAM_TYPE $PAM_USER >>%s\n" % shlex.quote(str(sessions)), "note")
    (pam / "slurm").write_text("session required pam_limits.so conf=%s\nsession required pam_exec.so %s\n" % (limits, note))
    show = "ulimit -Sn; ulimit -Hn"
    equal(c.run("srun", "--propagate=NONE", "sh", "-c", show, user=USER).ok().out.split(), ["200", "300"], "a task's limits")
    wait_until("the session's end", 30, lambda: sessions.read_text() == "open_session %s\nclose_session %s\n" % (USER, USER))
    equal(c.run("srun", "sh", "-c", show, user=USER).ok().out.split(), ["300", "300"], "the limits with srun's own, which are higher")
    lower = "sed -i s/300/250/ %s" % limits
    limits.write_text("root hard nofile 300\n")
    job = c.sbatch("-o", "out", "--wrap", "ulimit -Hn; srun sh -c 'ulimit -Hn'; %s; srun sh -c 'ulimit -Hn'" % lower)
    c.wait_ended(job)
    equal(c.read("out").split(), ["300", "300", "250"], "the limits of a script and of steps before and after a change")
    (pam / "slurm").write_text("session required pam_deny.so\n")
    c.run("srun", "true", user=USER).refused("UsePAM: cannot open a session for " + USER, "/etc/pam.d/slurm")
    job = c.sbatch("--wrap", "true", user=USER)
    equal(c.wait_ended(job)[job][0], "FAILED", "a batch job that PAM refuses")
    c.wait_idle()
