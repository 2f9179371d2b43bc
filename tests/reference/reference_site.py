"""The reference site: a login host and two nodes under systemd, with NFS homes and LDAP users, in one emulated guest.

Emulation is slow, so this code runs outside the guest and sends it only shell commands. Threads may share a Site."""
import concurrent.futures
import contextlib
import fcntl
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
import time

import debs
import release_build
import roots
import site_files
import site_guest
from harness import Deadline, Failed, Result, check, equal, wait_until

NODES = ("n1", "n2")
HOSTS = ("login", *NODES)
KEPT_SITES = pathlib.Path("/run/muster-reference")
ACCOUNTS = ("add qos high priority=100", "add account physics,chemistry", "add user alice,bob account=physics qos=normal,high",
            "add user alice,carol,neighbor account=chemistry qos=normal,high")
WAIT_SEC = 300


def on_each(hosts, function):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(function, hosts))


def write_command(path, text, mode):
    return "printf %%s %s | install -D -m %o /dev/stdin %s" % (shlex.quote(text), mode, shlex.quote(str(path)))


class Site:
    """A profile is a subclass."""

    nodes = NODES
    hosts = HOSTS

    def __init__(self, directory):
        self.directory = directory
        self.software = self.load("software")

    def load(self, name):
        """The state is in files, because several processes may use one site."""
        return json.loads((self.directory / name).read_text())

    def save(self, name, value):
        (self.directory / name).write_text(json.dumps(value))

    def popen(self, script, user="alice", host="login", terminal=False, login=True, **options):
        """Starts bash in USER's home. With LOGIN it reads the profile, and without a SCRIPT it reads its input."""
        words = ["exec", "/site/enter", host, user]
        if login:
            words.append("-l")
        if script is not None:
            words += ["-c", script]
        options.setdefault("env", {**os.environ, "TERM": "xterm"})
        return subprocess.Popen([*site_guest.ssh(self.directory, "-tt" if terminal else "-T"), shlex.join(words)], **options)

    def run(self, script, user="alice", host="login", terminal=False, input="", timeout=WAIT_SEC, login=True):
        deadline = Deadline(timeout)
        with tempfile.TemporaryFile("w+") as stdin:
            stdin.write(input)
            stdin.seek(0)
            child = self.popen(script, user, host, terminal, login, stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                               text=True, errors="replace")
        with child:
            while True:
                try:
                    out, err = child.communicate(timeout=max(deadline.remaining(), 0.1))
                    return Result(["%s@%s:" % (user, host), script or "bash"], child.returncode, out, err,
                                  time.monotonic() - deadline.began)
                except subprocess.TimeoutExpired as expired:
                    if deadline.remaining() <= 0:
                        child.kill()
                        raise Failed("%s: no end within %d s: %r %r" % (script, timeout, expired.stdout, expired.stderr)) from None

    def output(self, script, user="root", host="login", **options):
        """The output of commands that must all succeed. It skips the profile."""
        return self.run("set -e; " + script, user, host, login=False, **options).ok().out.strip()

    def wait_for(self, script, expected, user="root", host="login"):
        def matches():
            ran = self.run(script, user, host, login=False)
            if ran.out.strip() != expected:
                raise ValueError(ran.out + ran.err)
            return True
        wait_until("%r from %s on %s" % (expected, script, host), WAIT_SEC, matches, 2)

    def write(self, path, text, mode=0o644, hosts=None):
        on_each(hosts or self.hosts, lambda host: self.output(write_command(path, text, mode), host=host))

    def configuration(self, lines=()):
        return site_files.configuration(lines)

    def make_files(self, packages):
        site_files.make(self.directory / "files", packages, self.configuration())
        self.save("configuration", self.configuration())

    def configure(self, lines=(), files=None, restart=False):
        """Applies the base configuration with LINES, as in site_files.configuration(), and with further FILES in /etc/slurm."""
        old, new = self.load("configuration"), {**self.configuration(lines), **(files or {})}
        commands = ["cd /etc/slurm"] + ["rm -f " + shlex.quote(name) for name in old if name not in new]
        commands += [write_command(name, text, site_files.mode_of(text)) for name, text in new.items()
                     if name == "slurm.conf" or text != old.get(name)]
        on_each(self.hosts, lambda host: self.output("\n".join(commands), host=host))
        self.save("configuration", new)
        if restart:
            self.output("systemctl restart slurmctld")
            on_each(self.nodes, lambda node: self.output("systemctl restart slurmd", host=node))
        self.output("scontrol reconfigure")
        self.wait_for_nodes()

    def wait_for_nodes(self):
        self.wait_for("sinfo -ahN -o '%N %t' | sed -nE 's/ (idle|plnd|mix|alloc)-?$//p' | sort -u", "\n".join(self.nodes))

    def power_on(self, host):
        self.output("setsid --fork /site/power-on {0} {1} >/dev/console 2>&1 </dev/null\n"
                    "until [ -s /run/{0}.pid ] && [ -e /proc/$(</run/{0}.pid)/root/run/systemd/private ]; do sleep 2; done"
                    .format(host, site_files.ADDRESSES[host]), host="storage")
        self.output("systemctl start multi-user.target; systemctl start munge sssd autofs", host=host)

    def power_off(self, host):
        """An orderly shutdown: the signal makes systemd start poweroff.target."""
        self.output("kill -RTMIN+4 $(</run/{0}.pid); while [ -e /run/{0}.pid ]; do sleep 1; done".format(host), host="storage")

    def reboot(self, *hosts):
        """Reboots self.hosts, or all. The nodes among them get new neighbors."""
        hosts = hosts or self.hosts
        nodes = [host for host in hosts if host in self.nodes]
        self.stop_neighbors(nodes)
        on_each(hosts, self.power_off)
        on_each(hosts, self.power_on)
        self.wait_for_nodes()
        self.start_neighbors(nodes)

    def start_controllers(self):
        self.output("systemctl start slurmctld")

    def install(self):
        on_each(self.hosts, self.power_on)
        on_each(self.hosts, lambda host: self.output("/site/install %s %s" % (shlex.quote(self.software), host), host=host, timeout=900))
        self.output("echo 1 | tee /sys/devices/system/cpu/cpu[1-3]/online", host="storage")
        self.start_controllers()
        on_each(self.nodes, lambda node: self.output("systemctl start slurmd", host=node))
        self.wait_for_nodes()
        self.output("; ".join("sacctmgr -i " + words for words in ACCOUNTS))
        self.wait_for("sbatch --test-only --wrap true && echo accepted", "accepted", "neighbor")
        self.start_neighbors(self.nodes)

    def ask_neighbor(self, node, job):
        return self.output("echo 1<>/tmp/neighbor-{0}.in; cat /tmp/neighbor-{0}.out".format(job), "neighbor", node, timeout=60)

    def start_neighbors(self, nodes):
        def start_one(node):
            job = self.output("sbatch --parsable -J neighbor --mem=100 -w %s --wrap 'srun /site/neighbor'" % node, "neighbor")
            self.output("until [ -e /tmp/neighbor-%s.in ]; do sleep 1; done" % job, host=node)
            self.save("neighbor-" + node, [job, self.ask_neighbor(node, job)])
        on_each(nodes, start_one)

    def stop_neighbors(self, nodes):
        if nodes:
            self.output("scancel -u neighbor -w " + ",".join(nodes))
            self.wait_for("squeue -ah -u neighbor -w %s 2>&1" % ",".join(nodes), "")

    def check_neighbors(self):
        """Each neighbor's job is running, and its first process still answers and has its files."""
        with open(self.directory / "neighbors.lock", "a") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            queue = self.output("squeue -ah -t all -u neighbor -o '%i %T %N'").splitlines()
            for node in self.nodes:
                job, answer = self.load("neighbor-" + node)
                check("%s RUNNING %s" % (job, node) in queue, "the neighbor's job %s on %s was harmed: %s", job, node, queue)
                equal(self.ask_neighbor(node, job), answer, "the process and files of the neighbor on " + node)

    def reset(self):
        """Removes what a test added to the site programs, ends all jobs but the neighbors', and resumes the nodes."""
        self.output("for node in %s; do rm -f /disk/$node/root/etc/slurm/{%s}.d/*; done"
                    % (" ".join(self.nodes), ",".join(site_files.SITE_PROGRAMS)), host="storage")
        self.wait_for("jobs=$(squeue -ah -o '%F %u' | sed '/ neighbor$/d; s/ .*//'); echo $jobs; [ -z \"$jobs\" ] || scancel $jobs", "")
        self.output("for node in $(sinfo -ahN -t drain,down,fail -o %N | sort -u); do scontrol update nodename=$node state=resume; done")
        self.wait_for_nodes()

    def logs(self):
        script = "systemctl --failed --no-legend; journalctl -q -n 25; tail -n 25 /var/log/slurm/*.log"
        texts = ["== console\n" + (self.directory / "console").read_text()[-2000:]]
        for host in self.hosts:
            with contextlib.suppress(Failed):
                texts.append("== %s\n%s" % (host, self.run(script, "root", host, timeout=30, login=False).out))
        return "\n".join(texts)


def find_packages(software):
    if software == "slurm":
        return []
    if software == "tree":
        return list(debs.build(quick=True).values())
    if software == release_build.PREVIOUS:
        return list(debs.build_release().values())
    found = [path for name in debs.NAMES for path in pathlib.Path(software).glob(name + "_*.deb")]
    check(len(found) == len(debs.NAMES), "%s is not tree, slurm, %s or a directory with one version of the packages", software,
          release_build.PREVIOUS)
    return found


@contextlib.contextmanager
def start(software="tree", name=None, profile=Site):
    """Yields a new Site. SOFTWARE is "tree", "slurm", the number of the previous release or a directory of packages.

    attach() finds the site by its NAME."""
    os.environ.setdefault("MUSTER_BUILD_PLAIN", str(release_build.TOP / "build"))
    packages = find_packages(software)
    root = roots.for_muster(packages) if packages else roots.for_slurm()
    if name:
        directory = KEPT_SITES / name
        directory.mkdir(mode=0o700, parents=True)
    else:
        directory = pathlib.Path(tempfile.mkdtemp(prefix="muster-reference-"))
    try:
        (directory / "software").write_text(json.dumps(software))
        site = profile(directory)
        site.save("profile", profile.__name__)
        site.make_files(packages)
        with site_guest.running(directory, root):
            try:
                site.install()
            except Failed as failure:
                raise Failed("%s\n%s" % (site.logs(), failure)) from None
            yield site
    finally:
        shutil.rmtree(directory)


def attach(name, profiles=()):
    check((KEPT_SITES / name / "control").exists(), "the site %s is not up; start it with tests/reference/site --name %s up", name, name)
    site = Site(KEPT_SITES / name)
    for profile in profiles:
        if profile.__name__ == site.load("profile"):
            return profile(site.directory)
    return site
