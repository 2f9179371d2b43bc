"""muster ssh-proxy and muster forward, with Debian's OpenSSH, rsync and Jupyter.

/etc/passwd, /etc/nsswitch.conf, /dev/pts and tmux's directory are replaced in the test's mount namespace only."""
import concurrent.futures
import hashlib
import json
import os
import pathlib
import pwd
import re
import shlex
import signal
import subprocess

from harness import CRASH_REPORT, SLOW, USER, check, equal, local, test, wait_until
from interactive import make_cluster, over_tcp
from terminal import Terminal
from test_logins import OTHER_USER, give_logins, mount_over, start_job

PYTHON = "/usr/bin/python3"
# Answers a request only when it is complete, with its hash and then the request itself.
SERVER = """import hashlib, socket, socketserver, sys
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        data = self.rfile.read()
        self.wfile.write(hashlib.sha256(data).digest() + data)
class Server(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET
    request_queue_size = 1024
server = Server((sys.argv[1], int(sys.argv[2])), Handler)
open("listens-" + sys.argv[2], "w").close()
server.serve_forever()
"""
# PORT COUNT BYTES [SOCKS_PORT]: all connections are open at once, and the first is not read until the end.
CLIENT = """import hashlib, os, socket, struct, sys
port, count, size = map(int, sys.argv[1:4])
def connect():
    if len(sys.argv) == 4:
        return socket.create_connection(("localhost", port))
    s = socket.create_connection(("127.0.0.1", int(sys.argv[4])))
    s.sendall(struct.pack("!BBH4sB", 4, 1, port, socket.inet_aton("127.0.0.1"), 0))
    assert s.recv(8, socket.MSG_WAITALL)[1] == 90
    return s
sockets = [(connect(), os.urandom(size if k == 0 else 3000)) for k in range(count)]
for s, data in sockets:
    s.sendall(data)
    s.shutdown(socket.SHUT_WR)
for s, data in reversed(sockets):
    if s.makefile("rb").read() != hashlib.sha256(data).digest() + data:
        sys.exit("no answer")
print("answered")
"""


class Background:
    """A command of USER that runs until it is stopped."""

    def __init__(self, c, name, *words, env=None):
        self.c, self.log = c, name + ".log"
        user = ["setpriv", "--reuid", USER, "--regid", str(pwd.getpwnam(USER).pw_gid), "--init-groups"]
        with open(os.path.join(c.home, self.log), "w") as log:
            self.process = subprocess.Popen(user + [str(word) for word in words], env={**local.environment(c.c), **(env or {})},
                                            cwd=c.home, stdin=subprocess.PIPE, stdout=log, stderr=log)
        c.test.before_down.append(self.stop)

    def wait_text(self, text):
        return self.c.wait_text(self.log, text, 60)

    def wait_exit(self):
        code = self.process.wait(60 * SLOW)
        check(not CRASH_REPORT.search(self.c.read(self.log)), "it crashed: %s", self.c.read(self.log))
        return code

    def stop(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()


def mount_terminals(t, options):
    subprocess.run(["mount", "-t", "devpts", "-o", options + ",ptmxmode=666", "devpts", "/dev/pts"], check=True)
    t.after.append(lambda: subprocess.run(["umount", "--lazy", "/dev/pts"], check=True))


def hide_tmux_sockets(t):
    uid = pwd.getpwnam(USER).pw_uid
    sockets = "/tmp/tmux-%d" % uid
    os.makedirs(sockets, 0o700, exist_ok=True)
    os.chown(sockets, uid, -1)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=700,uid=%d" % uid, "tmpfs", sockets], check=True)
    t.after.append(lambda: subprocess.run(["umount", "--lazy", sockets], check=True))


def give_accounts(t):
    """Returns USER's home. systemd's name service would tell sshd that the account is locked."""
    pathlib.Path(t.dir, "nsswitch.conf").write_text("passwd: files\ngroup: files\nshadow: files\nhosts: files\n")
    mount_over(t, t.dir + "/nsswitch.conf", "/etc/nsswitch.conf")
    mount_terminals(t, "gid=5,mode=620")
    hide_tmux_sockets(t)
    return give_logins(t)


def make_key(c, user=USER, name=".ssh/id_ed25519"):
    path = os.path.join(pwd.getpwnam(user).pw_dir, name)
    c.run("sh", "-c", 'mkdir -p "${0%/*}" && ssh-keygen -q -t ed25519 -N "" -f "$0"', path, user=user).ok()
    return path


def through(proxy):
    """Options of ssh, scp and sftp. All jobs must have one host key."""
    return ["-F", "/dev/null", "-o", "ProxyCommand=" + proxy, "-o", "HostKeyAlias=muster", "-o", "StrictHostKeyChecking=accept-new",
            "-o", "KexAlgorithms=curve25519-sha256", "-o", "BatchMode=yes"]


def ssh(c, job, command, *options, proxy="", **more):
    return c.run("ssh", *through("muster ssh-proxy %n " + proxy), *options, "%s.job" % job, command, **{"user": USER, **more})


def usable_gpus(c):
    """A shell command that prints the GPUs of its node that it can open."""
    return "for k in 0 1; do if (: <%s/dev/$SLURMD_NODENAME-gpu$k) 2>/dev/null; then echo $k; fi; done" % c.dir


def running_steps(c, job):
    return [name for name in c.run("squeue", "-h", "-s", "-j", job, "-o", "%j").ok().out.split() if name not in ("batch", "extern")]


def end_job(c, job):
    c.run("scancel", job).ok()
    c.wait_ended(job)


def wait_for_proxies(c):
    """ssh does not wait for its ProxyCommand, nor that for its srun."""
    def is_proxy(pid):
        try:
            return re.search(b"ssh-proxy|tunnel-end", pathlib.Path("/proc", pid, "cmdline").read_bytes())
        except OSError:
            return False
    wait_until("the end of the proxies", 60, lambda: not any(is_proxy(pid) for pid in os.listdir("/proc") if pid.isdigit()))


@test(sizes="ci full")
def test_ssh_proxy_in_job(t):
    """A session is in the job, has its environment, CPUs and GPU, and ends with it. Nobody else gets in."""
    home = give_accounts(t)
    c = make_cluster(t, {"DefMemPerCPU": "256"}, gpus=2, cpus=4)
    ssh(c, "train", "true", proxy="-n1").refused("you have no SSH key on this host", "ssh-keygen")
    make_key(c)
    ssh(c, "train", "true").refused('you have no running or pending job named "train"')
    other_job = c.sbatch("-N2", "--gpus-per-node=1", "--wrap", "sleep 600")
    odd = "a \"b\" \\ 'c' $d #e é"
    job = c.sbatch("-J", "train", "-N2", "--ntasks-per-node=2", "--gpus-per-node=1", "--wrap", "touch up; sleep 600", user=USER,
                   env={"FROM_SUBMISSION": odd, "TWO_LINES": "a\nb"})
    c.read("up", 60)
    show = ('echo "$SLURM_JOB_ID|$SLURM_JOB_NAME|$SLURMD_NODENAME|$SLURM_NTASKS|$SLURM_CPUS_ON_NODE|$HOME|$SLURM_SUBMIT_DIR"; '
            "printenv FROM_SUBMISSION")
    for name, proxy, node in (("train", "", "n1"), (job, "--node n2", "n2")):
        equal(ssh(c, name, show, proxy=proxy, env=over_tcp(c)).ok().out, "%d|train|%s|4|2|%s|%s\n%s\n" % (job, node, home, c.home, odd),
              "the session's variables")
    equal(len((home / ".ssh/known_hosts").read_text().splitlines()), 1, "host keys of two nodes")
    gpus = c.run("srun", "--jobid", job, "-N1", "-n1", "-w", "n1", "sh", "-c", usable_gpus(c), user=USER).ok().out.split()
    equal(len(gpus), 1, "the GPUs of a step")
    seen = ssh(c, "train", usable_gpus(c) + "; echo $CUDA_VISIBLE_DEVICES; cat /proc/self/cgroup").ok().out.split()
    equal(seen[:2], gpus + ["0"], "the GPUs that the session opens, and their variable")
    check("/job_%d/" % job in "".join(seen), "the session is outside the job: %s", seen)
    equal(sorted(ssh(c, "train", "srun printenv SLURMD_NODENAME").ok().out.split()), ["n1", "n1", "n2", "n2"], "srun in a session")
    check("/dev/pts/" in ssh(c, "train", "tty", "-tt").ok().out, "the session has no terminal")
    equal(ssh(c, "train", "exit 7").code, 7, "the exit code")
    ssh(c, "train", "true", proxy="--node n9").refused('has no node "n9"; its nodes are n[1-2]')

    make_key(c, OTHER_USER)
    ssh(c, job, "true", user=OTHER_USER).refused("you have no running or pending job with the ID")
    ssh(c, "train", "true", user=OTHER_USER).refused("you have no running or pending job named")
    ssh(c, other_job, "true").refused("you have no running or pending job with the ID")
    ssh(c, "train", "true", "-l", OTHER_USER).refused()
    stranger = ["-i", make_key(c, name="laptop-key"), "-o", "IdentitiesOnly=yes"]
    ssh(c, "train", "true", *stranger).refused("Permission denied (publickey)")
    keys = c.script("\ufeff" + (home / "laptop-key.pub").read_text().replace("\n", "\r\n"), "windows.pub")
    ssh(c, "train", "true", *stranger, proxy="--authorized-keys " + keys).ok()
    wait_until("the end of the sessions' steps", 60, lambda: not running_steps(c, job))

    left = int(ssh(c, "train", "nohup sleep 600 >/dev/null 2>&1 & echo $!").ok().out)
    session = Background(c, "session", "ssh", *through("muster ssh-proxy %n"), "train.job", "echo ready; cat")
    session.wait_text("ready")
    ssh(c, "train", "kill -0 %d" % left).ok()
    end_job(c, job)
    check(session.wait_exit() != 0, "the session did not fail with its job")
    wait_until("the end of a session's process", 60, lambda: not os.path.exists("/proc/%d" % left))
    end_job(c, other_job)
    wait_for_proxies(c)


@test(sizes="ci full")
def test_ssh_proxy_as_root(t):
    """No SSH service has run on the node, as in a fresh container."""
    give_accounts(t)
    check(not os.path.exists("/run/sshd"), "the test has the host's /run")
    c = make_cluster(t)
    make_key(c, "root")
    job = c.sbatch("--wrap", "sleep 600")
    equal(ssh(c, job, "id -un; echo $SLURM_JOB_ID", user=None).ok().out, "root\n%d\n" % job, "root's session")
    c.run("scancel", job).ok()
    c.wait_ended()
    wait_for_proxies(c)


@test(sizes="ci full")
def test_ssh_proxy_for_editors(t):
    """What an editor on a laptop does: it comes through the login host, copies files, and opens forwardings beside its sessions."""
    home = give_accounts(t)
    task_prolog = pathlib.Path(t.dir, "task-prolog")
    task_prolog.write_text("#!/bin/sh\necho print welcome\necho export FROM_PROLOG=yes\n")
    task_prolog.chmod(0o755)
    c = t.cluster(controllers=1, nodes=1, settings={"TaskProlog": str(task_prolog)})
    laptop_key = make_key(c, name="laptop-key")
    c.run("sh", "-c", 'mkdir "$0/.ssh" && cp "$0/laptop-key.pub" "$0/.ssh/authorized_keys"', home, user=USER).ok()
    job = start_job(c, "-J", "dev", script="%s %s 127.0.0.1 7001" % (PYTHON, c.script(SERVER, "server.py")))
    # The login host is an sshd on the client's standard streams.
    login = c.script("HostKey %s\nStrictModes no\nSetEnv PATH=%s SLURM_CONF=%s/muster.conf\n"
                     % (make_key(c, name="login-key"), local.environment(c.c)["PATH"], c.dir), "login_config")
    config = c.script("Host login\nProxyCommand /usr/sbin/sshd -i -f %s\n"
                      "Host *.job\nProxyCommand ssh -F %s/config login muster ssh-proxy %%n\n"
                      "Host *\nIdentityFile %s\nStrictHostKeyChecking accept-new\nKexAlgorithms curve25519-sha256\n"
                      % (login, c.home, laptop_key), "config")
    session = c.run("ssh", "-F", config, "-T", "dev.job", "sh", stdin="echo $SLURM_JOB_ID $FROM_PROLOG\n", user=USER).ok()
    equal(session.out, "%d yes\n" % job, "a script on standard input")

    data = os.urandom(3 << 20) + bytes(1 << 20)
    pathlib.Path(c.home, "data").write_bytes(data)
    c.run("scp", "-F", config, "data", "dev.job:by-scp", user=USER).ok()
    c.run("sftp", "-F", config, "-b", "-", "dev.job", stdin="get by-scp by-sftp\n", user=USER).ok()
    c.run("rsync", "-e", "ssh -F " + config, "by-sftp", "dev.job:by-rsync", user=USER).ok()
    equal(hashlib.sha256((home / "by-rsync").read_bytes()).digest(), hashlib.sha256(data).digest(), "the file after three copies")

    c.read("listens-7001", 60)
    editor = Background(c, "editor", "ssh", "-F", config, "-D", "7002", "-L", "7003:localhost:7001", "dev.job", "echo ready; cat")
    editor.wait_text("ready")
    client = c.script(CLIENT, "client.py")
    c.run(PYTHON, client, 7003, 20, 1 << 20, user=USER).ok()
    c.run(PYTHON, client, 7001, 20, 1 << 20, 7002, user=USER).ok()
    editor.stop()
    end_job(c, job)
    wait_for_proxies(c)


@test(sizes="ci full")
def test_ssh_proxy_environment(t):
    """A session has all that a step has: shell functions, values of several lines, and any number of variables."""
    home = give_accounts(t)
    passwd = pathlib.Path(t.dir, "passwd")
    passwd.write_text(passwd.read_text().replace(":/bin/sh", ":/bin/bash"))
    (home / ".bashrc").write_text("module from bashrc\n")
    (home / ".profile").write_text("module from profile\n")
    c = t.cluster(controllers=1, nodes=1)
    make_key(c)
    env = {"BASH_FUNC_module%%": '() { echo "module $*";\n}', "TWO_LINES": "a\nb", **{"MANY_%d" % k: "x" for k in range(1200)}}
    job = c.sbatch("--wrap", "sleep 600", user=USER, env=env)
    session = ssh(c, job, "module load; printenv TWO_LINES; env | grep -c ^MANY_").ok()
    equal(session.out.splitlines(), ["module from bashrc", "module load", "a", "b", "1200"], "the output of a command")
    check("not found" not in session.err, "a start-up file ran without the job's variables: %s", session.err)
    login = c.run("ssh", *through("muster ssh-proxy %n"), "-tt", "%d.job" % job, stdin="exit\n", user=USER).ok()
    check("module from profile" in login.out, "the login shell printed %r", login.out)
    (home / ".bashrc").unlink()
    key = make_key(c, name="restricted")
    for options, expected in (("no-pty", "module load\n"), ('command="echo only this"', "only this\n")):
        keys = c.script(options + " " + (home / "restricted.pub").read_text(), "keys")
        equal(ssh(c, job, "module load", "-i", key, proxy="--authorized-keys " + keys).ok().out, expected, "a key with " + options)
    end_job(c, job)
    wait_for_proxies(c)


@test(sizes="ci full")
def test_ssh_proxy_tmux_for_each_job(t):
    """Jobs on one node have their own tmux servers. A server that a job's script has started is that job's."""
    give_accounts(t)
    c = t.cluster(controllers=1, nodes=1, cpus=4, settings={"DefMemPerCPU": "256"})
    make_key(c)
    scripted = start_job(c, script="tmux new -d -s scripted; touch serves; sleep 600")
    c.read("serves", 60)
    jobs = [start_job(c), start_job(c)]
    for job in jobs:
        ssh(c, job, "tmux new -d -s in%d 'cat /proc/self/cgroup >%s/cgroup%d; sleep 600'" % (job, c.home, job)).ok()
        cgroups = c.wait_text("cgroup%d" % job, "/job_", 60)
        check("/job_%d/" % job in cgroups, "a window of job %d runs in %s", job, cgroups)
    equal(ssh(c, jobs[0], "tmux ls -F '#S'").ok().out, "in%d\n" % jobs[0], "what a later connection finds")
    equal(ssh(c, scripted, "tmux ls -F '#S'").ok().out, "scripted\n", "the script's sessions")
    end_job(c, jobs[0])
    equal(len(ssh(c, jobs[1], "ls -d $TMUX_TMPDIR/../muster-*").ok().out.split()), 1, "directories after the end of a job")
    c.run("scancel", "-u", USER).ok()
    c.wait_ended()
    wait_for_proxies(c)


@test(sizes="full")
def test_ssh_proxy_outlives_login_host(t):
    """What a session has left running goes on without the login host's processes, and keeps its job from being idle."""
    give_accounts(t)
    c = make_cluster(t, {"DefMemPerCPU": "256"}, cpus=4)
    make_key(c)
    idle_sec = 15
    for name, node, number in (("a", "n1", signal.SIGTERM), ("b", "n1", signal.SIGKILL), ("c", "n2", signal.SIGTERM)):
        work = "cd %s; nohup sh -c 'sleep %d; touch %s.done' >/dev/null 2>&1 & echo ready; cat" % (c.home, idle_sec + 5, name)
        proxy = "muster ssh-proxy %%n --node %s -N2 --idle=0:%d" % (node, idle_sec)
        session = Background(c, name, "ssh", *through(proxy), name + ".job", work, env=over_tcp(c))
        session.wait_text("ready")
        srun = session.process.pid
        while not pathlib.Path("/proc/%d/cmdline" % srun).read_text().startswith("srun"):
            srun = int(pathlib.Path("/proc/%d/task/%d/children" % (srun, srun)).read_text().split()[-1])
        os.kill(srun, number)
        check(session.wait_exit() != 0, "the connection has outlasted its srun")
    equal({row[0] for row in c.wait_ended(seconds=90).values()}, {"COMPLETED"}, "the jobs once they were idle")
    equal(sorted(path.stem for path in pathlib.Path(c.home).glob("*.done")), ["a", "b", "c"], "the work that was finished")
    wait_for_proxies(c)


def check_idle_job_ends(c):
    """A session outlasts --idle. That time also runs until the first step starts, so a slow machine needs a longer one."""
    for seconds in (4, 15, 40):
        ran = ssh(c, "brief", "sleep %d; echo $SLURM_JOB_ID" % (seconds + 2), proxy="--gpus=1 --idle=0:%02d" % seconds)
        if not ran.code:
            break
    job = int(ran.ok().out)
    equal(c.wait_ended(job)[job], ("COMPLETED", "0:0", "brief"), "the idle job")


@test(sizes="ci full")
def test_ssh_proxy_allocates(t):
    """Connections that arrive together share one new job, which ends when it has been idle."""
    give_accounts(t)
    c = t.cluster(controllers=1, nodes=1, settings={"DefMemPerCPU": "512"})
    make_key(c)
    ssh(c, "dev", "true", proxy="--gpus=9").refused("Requested node configuration is not available", 'job "dev" was not submitted')
    ssh(c, "dev", "true", proxy="--pty").refused("--pty does not apply")
    ssh(c, "dev", "true", proxy="--gpus=1 bash").refused('unexpected argument "bash"')
    ssh(c, "dev", "true", proxy="--gpus=1 --idle=soon").refused('--idle: "soon" is no time span')
    ssh(c, "dev", "true", proxy="--array=1-3").refused("unrecognized option '--array")
    ssh(c, "77", "true", proxy="--gpus=1").refused('with the ID "77"')
    blocker = c.sbatch("--gpus=2", "--wrap", "sleep 600")
    options = "--gpus 1 -t 30"
    sessions = [Background(c, "session%d" % k, "ssh", *through("muster ssh-proxy %n " + options), "dev.job",
                           "echo job $SLURM_JOB_ID has $(%s | wc -l) GPU; cat" % usable_gpus(c)) for k in range(4)]
    for session in sessions:
        session.wait_text("waiting for job %d to start" % (blocker + 1))
    end_job(c, blocker)
    for session in sessions:
        session.wait_text("job %d has 1 GPU" % (blocker + 1))
    for session in sessions[1:]:
        session.process.stdin.close()
        equal(session.wait_exit(), 0, "the exit code of ssh")
    sessions[0].stop()
    end_job(c, blocker + 1)
    equal(sorted(c.states()), [blocker, blocker + 1], "all jobs")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        again = set(pool.map(lambda _: ssh(c, "dev", "echo $SLURM_JOB_ID", proxy=options).ok().out, range(3)))
    equal(again, {"%d\n" % (blocker + 2)}, "the job of the next connections")
    keeper = Background(c, "keeper", "ssh", *through("muster ssh-proxy %n " + options), "dev.job", "echo job $SLURM_JOB_ID ready; cat")
    renamed = int(re.search(r"job (\d+) ready", keeper.wait_text("ready"))[1])
    c.run("scontrol", "update", "JobId=%d" % renamed, "JobName=kept", user=USER).ok()
    equal(ssh(c, "dev", "echo $SLURM_JOB_ID", proxy=options).ok().out, "%d\n" % (renamed + 1), "the job after the last one was renamed")
    keeper.stop()
    c.run("scancel", renamed, renamed + 1).ok()
    check_idle_job_ends(c)
    twin = start_job(c, "-J", "twin"), start_job(c, "-J", "twin")
    ssh(c, "twin", "true", proxy=options).refused("give one ID: %d, %d" % twin)

    # The node lacks the caller's muster, and has one without these commands in its PATH.
    c.script("#!/bin/sh\nexit 1\n", "muster")
    old = start_job(c, "--export=PATH=%s:/usr/bin:/bin" % c.home)
    c.run("sh", "-c", 'cp "$(command -v muster)" copy && exec 5<copy && rm copy && exec /proc/self/fd/5 forward %d 7000' % old,
          user=USER).refused("n1 needs a current muster command")
    mount_terminals(t, "mode=600")
    check("sessions on n1 get no terminal" in ssh(c, twin[0], "true").ok().err, "nothing is said about terminals")
    passwd = pathlib.Path(t.dir, "passwd")
    passwd.write_text(passwd.read_text().replace(USER + ":x:", USER + ":!:"))
    ssh(c, twin[0], "true").refused("account is locked")
    pathlib.Path(t.dir, "no-sshd").touch()
    mount_over(t, t.dir + "/no-sshd", "/usr/sbin/sshd")
    ssh(c, twin[0], "true").refused("n1 has no sshd", "need not run")
    c.run("scancel", "-u", USER).ok()
    c.wait_ended()
    wait_for_proxies(c)


@test(sizes="ci full")
def test_forward_port(t):
    give_accounts(t)
    c = make_cluster(t, gpus=0, cpus=4)
    server, client = c.script(SERVER, "server.py"), c.script(CLIENT, "client.py")
    job = start_job(c, "-J", "board", "-N2", "--mem=800")

    def serve(address, port, user=USER):
        c.sbatch("--mem=400", "--wrap", shlex.join([PYTHON, server, address, str(port)]), user=user)
        c.read("listens-%d" % port, 60)

    def ask(port, count=1, size=100, user=USER):
        return c.run(PYTHON, client, port, count, size, user=user)

    for words, message in (([], "usage:"), (["board", ":"], "from 1 to 65535"),
                           (["board", "70000"], "from 1 to 65535"), (["none", "80"], 'named "none"'),
                           (["board", "80", "--allow", "nosuch"], 'no user "nosuch"')):
        c.run("muster", "forward", *words, user=USER).refused(message)
    c.run("muster", "forward", job, "7001", user=OTHER_USER).refused("you have no running or pending job with the ID")
    forward = Background(c, "forward", "muster", "forward", "board", "8001:7001", env=over_tcp(c))
    forward.wait_text("Forwarding localhost:8001 to port 7001 of job %d on n1" % job)
    ask(8001).refused()
    forward.wait_text("n1: nothing listens on port 7001")
    serve("127.0.0.1", 7001)
    ask(8001, 300, 12 << 20).ok()
    ask(8001, user=OTHER_USER).refused()
    forward.wait_text("refused a connection from user " + OTHER_USER)
    c.run("muster", "forward", "board", "8001:7001", user=USER).refused("cannot listen on localhost:8001")
    forward.process.send_signal(signal.SIGINT)
    wait_until("the end of the step", 60, lambda: not running_steps(c, job))

    # The nodes share this host's ports, so the server's own port is taken.
    serve("::", 7002)
    shared = Background(c, "shared", "muster", "forward", job, "7002", "--node=n2", "--allow", OTHER_USER)
    shared.wait_text("Forwarding localhost:7003 to port 7002 of job %d on n2" % job)
    ask(7003, user=OTHER_USER).ok()
    serve("127.0.0.1", 7004, OTHER_USER)
    foreign = Background(c, "foreign", "muster", "forward", job, "8004:7004")
    foreign.wait_text("Forwarding")
    ask(8004).refused()
    foreign.wait_text("port 7004 belongs to another user")

    with open(os.path.join(c.dir, "muster.conf"), "a") as conf:
        conf.write("LaunchParameters=disable_ssh_proxy,disable_port_forward\n")
    c.run("scontrol", "reconfigure").ok()
    c.run("muster", "forward", job, "7001", user=USER).refused("turned off on this cluster by LaunchParameters=disable_port_forward")
    c.run("muster", "ssh-proxy", job, user=USER).refused("turned off on this cluster by LaunchParameters=disable_ssh_proxy")
    c.run("scancel", "-t", "running").ok()
    for command in (shared, foreign):
        equal(command.wait_exit(), 1, "the exit code at the job's end")
        command.wait_text("the connection to job %d has ended" % job)
    c.wait_ended()
    wait_for_proxies(c)


@test(sizes="ci full")
def test_forward_follows_job(t):
    """Each run's server has another port. Neither srun's ports nor those of the user's other job are taken for it."""
    give_accounts(t)
    c = make_cluster(t, gpus=0, cpus=4)
    server, client = "%s %s 127.0.0.1" % (PYTHON, c.script(SERVER, "server.py")), c.script(CLIENT, "client.py")
    c.sbatch("--mem=400", "-w", "n1", "--wrap", server + " 7000", user=USER)
    c.read("listens-7000", 60)
    task = c.script("#!/bin/sh\necho runs\nuntil test -e go; do sleep 0.1; done\n"
                    "env -i {0} $((7001 + ${{SLURM_RESTART_COUNT:-0}})) &\n"
                    "until rm more 2>/dev/null; do sleep 0.1; done\n{0} 6006\n".format(server))
    job = c.sbatch("-J", "board", "--mem=800", "-w", "n1", "-o", "board.out", "--wrap", "srun sh " + task, user=USER)
    c.wait_text("board.out", "runs", 60)
    impatient = Background(c, "impatient", "muster", "forward", "board")
    impatient.wait_text("waiting for the job's server to listen on n1")
    wait_until("its step", 60, lambda: "forward" in running_steps(c, job))
    impatient.stop()
    wait_until("the end of its step", 60, lambda: "forward" not in running_steps(c, job))

    found = Background(c, "found", "muster", "forward", "board", "8001:", "--node=n1")
    fixed = Background(c, "fixed", "muster", "forward", "board", "8002:7002")
    found.wait_text("waiting for the job's server")
    c.script("", "go")
    found.wait_text("Forwarding localhost:8001 to port 7001 of job %d on n1" % job)
    c.run(PYTHON, client, 8001, 3, 100, user=USER).ok()
    fixed.wait_text("Forwarding")
    c.run(PYTHON, client, 8002, 1, 100, user=USER).refused()
    fixed.wait_text("the job listens on 7001;")
    c.run("touch", "more", user=USER).ok()
    wait_until("a word on the job's second server", 60,
               lambda: c.run(PYTHON, client, 8001, 1, 100, user=USER).ok() and "listens on 6006, 7001;" in c.read(found.log))

    c.run("scontrol", "requeuehold", job).ok()
    found.wait_text("waiting for job %d to start" % job)
    c.run("scontrol", "update", "job=%d" % job, "ReqNodeList=n2", "StartTime=now").ok()
    c.run("scontrol", "release", job).ok()
    default = Background(c, "default", "muster", "forward", "board")
    commands = {8001: found, 8002: fixed, 7003: default}
    for port, command in commands.items():
        command.wait_text("Forwarding localhost:%d to port 7002 of job %d on n2" % (port, job))
        c.run(PYTHON, client, port, 3, 100, user=USER).ok()
    c.run("scancel", "-u", USER).ok()
    for command in commands.values():
        equal(command.wait_exit(), 1, "the exit code at the job's end")
        command.wait_text("job %d has ended; muster why" % job)
    c.wait_ended()
    wait_for_proxies(c)


@test(sizes="ci full")
def test_ssh_explains_wait(t):
    give_accounts(t)
    c = t.cluster(controllers=1, nodes=1)
    make_key(c)
    blocker = start_job(c, "--gpus=2", "-t60")
    session = Terminal(c, "ssh", *through("muster ssh-proxy %n --gpus=1 -t30"), "dev.job", "echo inside")
    session.read_until("is expected to start")
    c.run("scontrol", "hold", blocker + 1).ok()
    session.read_until("What helps")
    c.run("scontrol", "release", blocker + 1).ok()
    end_job(c, blocker)
    session.read_until("job %d has been allocated resources" % (blocker + 1))
    check("inside" in session.finish()[1], "the session did not begin")
    end_job(c, blocker + 1)
    wait_for_proxies(c)


# PORT CODE: runs CODE in a new kernel, over a WebSocket, and prints its output.
NOTEBOOK_CLIENT = """import json, sys, urllib.request, websocket
base = "://localhost:%s/api/kernels" % sys.argv[1]
kernel = json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http" + base + "?token=secret", b"{}"))
channel = websocket.create_connection("ws%s/%s/channels?token=secret" % (base, kernel["id"]), http_no_proxy=["localhost"])
channel.send(json.dumps({"header": {"msg_id": "1", "msg_type": "execute_request", "version": "5.3", "session": "1", "username": ""},
                         "parent_header": {}, "metadata": {}, "channel": "shell", "content": {"code": sys.argv[2], "silent": False}}))
while (message := json.loads(channel.recv()))["msg_type"] != "stream":
    assert message["msg_type"] != "error", message
print(message["content"]["text"], end="")
"""


@test(sizes="full", build="plain")
def test_forward_jupyter(t):
    """A notebook sees only its job's GPU, and another user cannot reach it even with its token."""
    home = give_accounts(t)
    c = t.cluster(controllers=1, nodes=1)
    other_job = c.sbatch("--gpus=1", "--wrap", "sleep 600")
    job = c.sbatch("-J", "notebook", "--gpus=1", "--mem=1G", "-o", "notebook.out", "--wrap",
                   "PATH=/usr/bin:/bin exec jupyter-notebook --no-browser --port=8888 --NotebookApp.token=secret", user=USER,
                   env={"HOME": str(home)})
    c.wait_text("notebook.out", "http://localhost:8888/", 120)
    Background(c, "forward", "muster", "forward", "notebook", "9999:").wait_text("Forwarding")
    client = c.script(NOTEBOOK_CLIENT, "client.py")
    code = "import os, subprocess; print([os.environ['SLURM_JOB_ID']] + subprocess.getoutput(%s).split())" % json.dumps(usable_gpus(c))
    equal(c.run(PYTHON, client, 9999, code, user=USER, timeout=120).ok().out, "['%d', '1']\n" % job, "the kernel's job and GPUs")
    c.run(PYTHON, client, 9999, code, user=OTHER_USER).refused()
    c.wait_text("forward.log", "refused a connection from user " + OTHER_USER)
    end_job(c, job)
    end_job(c, other_job)
    wait_for_proxies(c)
