"""muster doctor on the install page's site: it finds nothing while the site is healthy, and names each planted fault."""
import collections
import contextlib
import json
import os
import re
import shutil
import signal
import struct

import install_page
from harness import USER, check, equal, test, wait_until
from hosts import Site
from install_page import CONTROLLERS, NODES

# The build's own program runs instead of the package's, so that the sanitizers see it.
DOCTOR = "/opt/built/muster doctor"
CONF = "/etc/slurm/slurm.conf"
KEYS = "/etc/muster/keys/"
Case = collections.namedtuple("Case", "what host plant status check message fix user prefix", defaults=(None, ""))


def install_doctor(host):
    host.path("/opt/built").mkdir(parents=True)
    shutil.copy(os.path.join(os.environ["MUSTER_BUILD"], "cli/muster"), host.path("/opt/built"))


def findings(host, user=None, prefix=""):
    done = host.run("%s %s --json" % (prefix, DOCTOR), user=user)
    check(done.code in (0, 1) and not done.err, "doctor on %s: exit code %s, %s", host.name, done.code, done.err)
    found = json.loads(done.out)["checks"]
    equal(done.code, int(any(f["status"] == "fault" for f in found)), "the exit code on " + host.name)
    return found


def problems(host, user=None):
    """Without the fault of a site that configures no nodes."""
    return [f for f in findings(host, user) if f["status"] in ("warning", "fault") and "the cluster has none" not in f["message"]]


def wait_without_problems(host, user=None):
    try:
        wait_until("health", 60, lambda: not problems(host, user), 0.3)
    except AssertionError:
        equal(problems(host, user), [], "findings on " + host.name)


def wait_healthy(site):
    for host in site.hosts.values():
        for user in (None, "ann"):
            wait_without_problems(host, user)


# ---- ways to plant a fault; each undoes it afterwards

@contextlib.contextmanager
def shell(host, do, undo):
    host.run(do).ok()
    yield
    host.run(undo).ok()


def changed(host, path, command):
    """Runs COMMAND, in which $f is PATH, and puts the file back afterwards. A running program keeps its file."""
    return shell(host, "f=%s; rm -f $f.saved; [ ! -e $f ] || { mv $f $f.saved && cp -a $f.saved $f; }; %s" % (path, command),
                 "f=%s; rm -f $f; [ ! -e $f.saved ] || mv $f.saved $f" % path)


@contextlib.contextmanager
def configured(host, old, new, command="true", gres="AutoDetect=nvml"):
    """The host gets a copy of head1's slurm.conf in which the pattern OLD is replaced by NEW."""
    text, count = re.subn(old, new, host.site["head1"].path(CONF).read_text(), count=1)
    equal(count, 1, "occurrences of " + old)
    with changed(host, CONF, "touch $f"), changed(host, "/etc/slurm/gres.conf", "echo '%s' >$f" % gres):
        host.path(CONF).write_text(text)
        host.run(command).ok()
        yield


def added(host, line, command="true"):
    return configured(host, r"\Z", line + "\n", command)


@contextlib.contextmanager
def munged(host, command="true", variables=None):
    """Stops munged and runs COMMAND on its key $f. With VARIABLES, starts it again in that environment."""
    host.stop("munged")
    with changed(host, "/etc/munge/munge.key", command):
        if variables is not None:
            host.start_munge(variables)
        yield
        host.stop("munged")
    host.start_munge()


@contextlib.contextmanager
def frozen(host, *names):
    pids = host.pids(*names)
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    yield
    for pid in pids:
        os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def controllers(site, names, command=None):
    """Stops the controllers NAMES. With COMMAND, starts them with that instead."""
    for name in names:
        site[name].stop("slurmctld", "musterd")
        site[name].run(command or "true").ok()
    yield
    for name in names:
        site[name].stop("slurmctld", "musterd")
        site[name].run("slurmctld").ok()
    wait_without_problems(site["login"])


@contextlib.contextmanager
def agent_replaced(host):
    """Another program takes the agent's port."""
    host.stop("slurmd")
    host.run("python3 -c 'import os, socket, time; s = socket.create_server((\"\", 6818)); os.fork() or time.sleep(600)' &>/dev/null").ok()
    yield
    host.stop("python3")
    host.run(install_page.commands(host.name)[-1]).ok()


@contextlib.contextmanager
def reinstalled(host):
    """The agent starts with a new key, as it does after the node's disk was erased."""
    start = install_page.commands(host.name)[-1]
    host.stop("slurmd")
    with changed(host, KEYS + "node.%s.secret" % host.name, "rm $f"), changed(host, KEYS + "node.%s.pub" % host.name, "rm $f"):
        host.run(start).refused()
        yield
        host.stop("slurmd")
    host.run(start).ok()


def skewed_munged(host, seconds):
    host.compile_library("tests/cluster/skew.c", "/usr/lib/libskew.so")
    host.path("/etc/skew").write_bytes(struct.pack("q", seconds * 1000000))
    return munged(host, variables="LD_PRELOAD=/usr/lib/libskew.so MUSTER_SKEW=/etc/skew")


def rejected(host, port):
    return shell(host, "ip rule add ipproto tcp dport %d prohibit" % port, "ip rule delete ipproto tcp dport %d prohibit" % port)


def dropped(host, other):
    return shell(host, "ip neighbour replace %s lladdr 02:00:00:00:00:ff dev eth0" % other.address,
                 "ip neighbour delete %s dev eth0" % other.address)


def in_own_mounts(command):
    return "unshare --mount sh -c '%s; exec \"$@\"' sh" % command


def cases(site):
    head1, head3, n1, n2, login = (site[name] for name in ("head1", "head3", "n1", "n2", "login"))
    nothing = contextlib.nullcontext
    other_key = "rm -rf /tmp/k && mkdir /tmp/k && muster key make /tmp/k >/dev/null && "
    version = re.search(r"\(muster (\S+)\)", login.run("muster -V").ok().out)[1]
    older = re.sub(r"\d", "0", version)
    make_older = "sed 's/%s/%s/g'" % (re.escape(version), older)
    no_memory = ("if [ -e /sys/fs/cgroup/cgroup.controllers ]; then echo cpuset pids >/tmp/c; "
                 "mount --bind /tmp/c /sys/fs/cgroup/cgroup.controllers; "
                 "else while umount /sys/fs/cgroup/memory; do :; done 2>/dev/null; fi")
    no_cache = in_own_mounts("mount -t tmpfs tmpfs /run/slurm")
    small_disk = "mount -t tmpfs -o size=8m,mode=700,uid=64030 tmpfs /mnt; fallocate -l 8m /mnt/fill"
    return [
        Case("no configuration", head1, lambda: changed(head1, CONF, "rm $f"), "fault", "config", "No configuration file", "--conf-server"),
        Case("a server that is down", login, lambda: controllers(site, ["head3"]), "fault", "config", "head3", "SLURM_CONF_SERVER",
             prefix="SLURM_CONF_SERVER=head3 " + no_cache),
        Case("no file, but a server", login, nothing, "ok", "config", "fetched from head2", "^$",
             prefix="SLURM_CONF_SERVER=head2 " + no_cache),
        Case("a misspelt key", n1, lambda: added(n1, "SlurmdPrt=1"), "fault", "config", r"slurm.conf.*\d.*SlurmdPrt", "correct the file"),
        Case("an unreadable file", head1, lambda: changed(head1, CONF, "chmod 600 $f"),
             "fault", "config", "users cannot read", "chmod 644"),
        Case("the same, as a user", head1, lambda: changed(head1, CONF, "chmod 600 $f"),
             "fault", "config", "Permission denied", "644", "ann"),
        Case("a writable file", head1, lambda: changed(head1, CONF, "chmod 666 $f"),
             "fault", "config", "every user can write", "chmod 644"),
        Case("a second file", head1, lambda: changed(head1, "/etc/muster/muster.conf", "{ cat %s; echo KillWait=5; } >$f" % CONF),
             "warning", "config", "slurm.conf is ignored", "remove one"),
        Case("another cluster's name", login, lambda: configured(login, r"ClusterName=\w+", "ClusterName=other"),
             "fault", "config", "ClusterName is other here", "one slurm.conf"),
        Case("a differing key", login, lambda: added(login, "KillWait=5"),
             "fault", "active-config", "in KillWait$", "scontrol reconfigure", "ann"),
        Case("a differing node", n1, lambda: configured(n1, "RealMemory=1000", "RealMemory=999"),
             "fault", "active-config", "in NodeName=n1$", "copy"),
        Case("a name with a domain", head1, lambda: configured(head1, "SlurmctldHost=head1", "SlurmctldHost=HEAD1.example"),
             "fault", "host", "does not match", "SlurmctldHost=head1"),

        Case("no SlurmUser", n1, lambda: changed(n1, "/etc/passwd", "sed -i /^slurm:/d $f"),
             "fault", "users", "slurm does not exist", "useradd"),
        Case("another uid of SlurmUser", login, lambda: changed(login, "/etc/passwd", "sed -i s/^slurm:x:64030/slurm:x:999/ $f"),
             "fault", "users", "uid", "same name and uid"),
        Case("a user of one host", login, lambda: shell(login, "useradd -m -l -u 42009 eve", "userdel -r eve"),
             "fault", "users", "does not know uid 42009", "same users", "eve"),

        Case("munged is down", login, lambda: munged(login), "fault", "munge", "munge.socket", "^systemctl start munge$", "ann"),
        Case("the mode of munge.key", login, lambda: munged(login, "chmod 644 $f"), "fault", "munge", "munged", "chmod 400"),
        Case("munged hangs", login, lambda: frozen(login, "munged"), "fault", "munge", "munged|MUNGE", "systemctl"),
        Case("another MUNGE key", login, lambda: munged(login, "head -c 128 /dev/urandom >$f", ""),
             "fault", "munge", "different MUNGE keys", "copy"),
        Case("a controller's munged is down", login, lambda: munged(head3),
             "fault", "munge", "not running on controller head3", "on head3"),

        Case("a readable secret", head1, lambda: changed(head1, KEYS + "cluster.secret", "chmod 644 $f"),
             "fault", "keys", "mode 644", "chmod 600", "ann"),
        Case("a lost secret", head1, lambda: changed(head1, KEYS + "cluster.secret", "rm $f"),
             "fault", "keys", "cluster.secret is missing", "restore"),
        Case("a damaged secret", head1, lambda: changed(head1, KEYS + "cluster.secret", "echo x >$f"),
             "fault", "keys", "not a secret key", "restore"),
        Case("another secret", head1, lambda: changed(head1, KEYS + "cluster.secret", other_key + "cp /tmp/k/cluster.secret $f"),
             "fault", "keys", "is not the public key of", "copy both"),
        Case("another cluster's key", login, lambda: changed(login, KEYS + "cluster.pub", other_key + "cp /tmp/k/cluster.pub $f"),
             "fault", "keys", "disagree on the cluster's key", "cluster.pub", "ann"),
        Case("an unreadable public key", head1, lambda: changed(head1, KEYS + "cluster.pub", "chmod 600 $f"),
             "fault", "keys", "cannot read", "chmod 644"),
        Case("the secret on a node", n1, lambda: changed(n1, KEYS + "cluster.secret", "touch $f"),
             "warning", "keys", "not a controller", "remove"),
        Case("a lost node key", n1, lambda: changed(n1, KEYS + "node.n1.secret", "rm $f"),
             "fault", "keys", "is missing", "muster node remove n1"),
        Case("another node key", n1, lambda: changed(n1, KEYS + "node.n1.secret", other_key + "cp /tmp/k/cluster.secret $f"),
             "fault", "keys", "not the key that is enrolled", "muster node enroll n1 [0-9a-f]{64}"),

        Case("an unwritable state directory", head1, lambda: added(head1, "StateSaveLocation=/var/state", "install -d -m 700 /var/state"),
             "fault", "directories", "slurm cannot write to /var/state", "chown"),
        Case("a full state directory", head1, lambda: added(head1, "StateSaveLocation=/mnt"),
             "fault", "directories", "/mnt is full", "free",
             prefix=in_own_mounts(small_disk)),
        Case("a read-only spool", n1, lambda: added(n1, "SlurmdSpoolDir=/mnt/spool"), "fault", "directories", "Read-only", "remount",
             prefix=in_own_mounts("mount -t tmpfs -o ro tmpfs /mnt")),
        Case("no log directory", n1, lambda: configured(n1, "/var/log/slurm/slurmd.log", "/var/log/none/slurmd.log"),
             "fault", "directories", "SlurmdLogFile", "install -d"),
        Case("no Prolog", n1, lambda: added(n1, "Prolog=/opt/prolog"),
             "fault", "programs", "Prolog: /opt/prolog: No such file", "install it", "ann"),
        Case("an Epilog that is not executable", n1, lambda: added(n1, "Epilog=/opt/e*.sh", "touch /opt/epilog.sh"),
             "fault", "programs", "epilog.sh is not executable", "chmod 755"),
        Case("a script with CRLF", n1, lambda: added(n1, "TaskProlog=/opt/task", r"printf '#!/bin/sh\r\n' >/opt/task; chmod 755 /opt/task"),
             "fault", "programs", "CRLF", "sed"),

        Case("no memory controller", n1, nothing,
             "fault", "cgroups", "the memory controller", "ConstrainRAMSpace", prefix=in_own_mounts(no_memory)),
        Case("no cgroups", n1, nothing, "fault", "cgroups", "neither", "mount", prefix=in_own_mounts("umount --recursive /sys/fs/cgroup")),
        Case("too few CPUs", n1, lambda: configured(n1, r"CPUs=\d+", "CPUs=1000"),
             "fault", "hardware", "CPUs=1000, but", "slurmd -C", "ann"),
        Case("too little memory", n1, lambda: configured(n1, "RealMemory=1000", "RealMemory=99000000"),
             "fault", "hardware", "RealMemory=99000000", "set"),
        Case("too few GPUs", n1, lambda: configured(n1, "gpu:2", "gpu:4"), "fault", "gpus", "2 of the 4 GPUs", "Gres="),
        # Only doctor misses the library. The agent's periodic check would drain the node.
        Case("no GPU driver", n1, nothing, "fault", "gpus", "libnvidia-ml", "load the driver",
             prefix=in_own_mounts("mount --bind /dev/null /usr/lib/libnvidia-ml.so.1")),
        Case("no GPU device", n1, lambda: configured(n1, "gpu:2", "gpu:2", gres="Name=gpu File=/dev/nvidia[1-2]"),
             "fault", "gpus", "nvidia2", "gres.conf"),

        Case("an unknown controller", login, lambda: changed(login, "/etc/hosts", "sed -i /head2/d $f"),
             "fault", "names", "cannot resolve head2", "/etc/hosts"),
        Case("unknown nodes", login, lambda: changed(login, "/etc/hosts", "sed -i '/ n[12]/d' $f"),
             "fault", "names", r"of n\[1-2\]", "NodeAddr"),
        Case("a controller on loopback", n1, lambda: changed(n1, "/etc/hosts", "sed -i 's/.* head2/127.0.1.1 head2/' $f"),
             "fault", "names", "head2 resolves to the loopback address", "/etc/hosts"),
        Case("a node on loopback", n1, lambda: changed(n1, "/etc/hosts", "sed -i 's/.* n2/127.0.1.1 n2/' $f"),
             "fault", "names", "n2 resolves to a loopback address", "/etc/hosts"),
        Case("a stale own address", n1, lambda: changed(n1, "/etc/hosts", "sed -i 's/.* n1/%s n1/' $f" % n2.address),
             "warning", "names", "this host does not have", "correct"),
        Case("a closed agent port", login, lambda: rejected(login, 6818), "fault", "ports", r"cannot reach n\[1-2\]", "open TCP port 6818"),
        Case("a closed peer port", head3, lambda: rejected(head3, 6819),
             "fault", "ports", r"port 6819 \(replication\)", "open TCP port 6819"),
        Case("a firewall that drops", login, lambda: dropped(login, head3), "fault", "ports", "head3.*timed out", "open TCP port 6817"),
        Case("a controller that hangs", login, lambda: frozen(head3, "slurmctld", "musterd"),
             "fault", "ports", "head3.*does not answer", "on head3"),
        Case("an occupied port", n2, lambda: agent_replaced(n2), "fault", "ports", "6818.*in use by python3", "stop that process"),

        Case("a clock that is a minute off", login, lambda: controllers(site, ["head3"], "slurmctld --clock-skew 60"),
             "fault", "clocks", r"head3 is (59|60|61) s ahead", "NTP"),
        Case("a clock that is an hour off", login, lambda: skewed_munged(login, 3600), "fault", "clocks", "MUNGE rejects", "NTP"),
        Case("an older controller", login,
             lambda: controllers(site, ["head3"],
                                 make_older + " /usr/sbin/musterd >/opt/musterd && chmod 755 /opt/musterd && /opt/musterd"),
             "warning", "versions", "head3 is version " + older, "finish the upgrade"),
        Case("an older agent", n1, lambda: changed(n1, "/usr/sbin/muster-agent", make_older + " -i $f"),
             "warning", "versions", older, "one version"),
        Case("a refused node", login, lambda: reinstalled(n2), "fault", "nodes", "n2: refused .*key", "muster doctor on n2"),
        Case("a drained node", login,
             lambda: shell(head1, "scontrol update NodeName=n2 State=DRAIN Reason=fan", "scontrol update NodeName=n2 State=RESUME"),
             "warning", "nodes", r"n2: drained \(fan\)", "State=RESUME"),

        Case("no start at boot", n1, lambda: shell(n1, "mkdir -p /run/systemd/system", "rm -r /run/systemd"),
             "warning", "daemons", "slurmd will not start at boot", "SLURMD_OPTIONS"),
        Case("a stopped controller", head3, lambda: controllers(site, ["head3"]),
             "fault", "daemons", "musterd is not running", "systemctl start musterd"),
        Case("no quorum", login, lambda: controllers(site, CONTROLLERS[1:]),
             "fault", "quorum", "no quorum: 1 of 3", "start the others", "ann"),
        Case("a cluster that is down", n1, lambda: controllers(site, CONTROLLERS), "skipped", "quorum", "no controller answered", "^$"),
        Case("a controller that has not joined", login, lambda: added(login, "SlurmctldHost=n1"),
             "fault", "quorum", "n1 has not joined", "controller join"),
    ]


def expect(case):
    """Other hosts may take a moment to notice a change."""
    found = []

    def is_named():
        found[:] = findings(case.host, case.user, case.prefix)
        return any((f["status"], f["check"]) == (case.status, case.check) and re.search(case.message, f["message"]) and re.search(case.fix,
                                                                                                                                  f["fix"])
                   for f in found)
    with case.plant():
        try:
            wait_until(case.what, 60, is_named, 1)
        except AssertionError as failure:
            raise AssertionError("%s; doctor said:\n%s" % (failure, "\n".join(str(f) for f in found if f["status"] != "ok"))) from None


@test(sizes="ci full", seconds=900)
def test_doctor(t):
    site = install_page.make_site(t)
    with site.logs_on_failure():
        install_page.follow(site)
        install_page.wait_idle(site["login"], NODES)
        for host in site.hosts.values():
            install_doctor(host)
        wait_healthy(site)
        planted = cases(site)
        for case in planted:
            expect(case)
        wait_healthy(site)
    t.say("doctor named %d planted faults", sum(case.status in ("warning", "fault") for case in planted))


@test(sizes="ci full", seconds=900)
def test_doctor_with_backup(t):
    """Each stage of setting up a primary, a backup and a tie-breaker."""
    site = Site(t, ["primary", "backup", "third"])
    primary, backup, third = site.hosts.values()
    nothing = contextlib.nullcontext
    with site.logs_on_failure():
        for host in site.hosts.values():
            host.run("apt install -y ./muster-client_*.deb ./muster-controller_*.deb", timeout=120).ok()
            install_doctor(host)
        primary.path(CONF).write_text("ClusterName=%s\nControlMachine=primary\nBackupController=backup\nSlurmUser=slurm\n" % site.cluster)
        equal([f["check"] for f in problems(primary)], ["daemons", "ports"], "the faults before the first start")
        token = primary.run("slurmctld && muster controller token").ok().out.strip()
        expect(Case("no backup", primary, nothing, "fault", "quorum", "backup has not joined", "join TOKEN on backup"))
        backup.run("muster controller join " + token).ok()
        for host in (primary, backup):
            expect(Case("a spare", host, nothing, "fault", "quorum", "a backup controller cannot take over", "--tie-breaker TOKEN"))
            wait_until("no other fault on " + host.name, 60, lambda: len(problems(host)) == 1, 1)
        third.run("muster controller join --tie-breaker " + primary.run("muster controller token").ok().out.strip()).ok()
        wait_healthy(site)
        third.stop("musterd")
        expect(Case("a stopped tie-breaker", third, nothing, "fault", "daemons", "musterd is not running", "systemctl start"))
        expect(Case("the same, from afar", primary, nothing, "fault", "quorum", "third is down; one more failure", "doctor on third"))


@test()
def test_doctor_on_local_cluster(t):
    """The text output, and a cluster whose daemons share a host under other names and without MUNGE."""
    c = t.cluster(controllers=1, nodes=1)
    for user in (None, USER):
        lines = c.run("muster", "doctor", user=user).ok().out.splitlines()
        check(all(re.match(r"(ok|skipped) +[a-z-]+ +\S", line) for line in lines[:-1]), "doctor printed %s", lines)
        check(re.fullmatch(r"0 faults, 0 warnings, \d+ skipped", lines[-1]), "its summary is %r", lines[-1])
    c.run("scontrol", "update", "NodeName=n1", "State=DRAIN", "Reason=fan").ok()
    out = wait_until("the fault", 30, lambda: (done := c.run("muster", "doctor")).code == 1 and done.out)
    check(re.search(r"^warning nodes +n1: drained \(fan\)\n +fix: .*RESUME$", out, re.M), "no warning of the drained node")
    done = c.run("muster", "doctor", "--jsn").refused("--jsn", "usage: muster doctor")
    equal(done.code, 2, "the exit code for an invalid argument")
    for text in ("", "\0", "ClusterName=a\x1b[31m\nSlurmctldHost=(", "include /dev/null/x\n"):
        path = c.script(text, name="bad.conf")
        out = c.run("muster", "doctor", env={"SLURM_CONF": path}).refused("FAULT   config", "skipped quorum").out
        check("\x1b" not in out, "a control character reached the output")
