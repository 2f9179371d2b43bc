"""A Slurm beside a test's cluster, with the same three nodes: a real one, or the recorded answers of one."""
import contextlib
import json
import os
import pathlib
import platform
import pwd
import socket
import subprocess

import slurm_packages
from driver import isolation
from harness import SLOW, TOP, Failed, Skip, check, equal, local, wait_until

DATA = pathlib.Path(TOP, "tests/compat/move")
DIR = pathlib.Path("/tmp/slurm")
WORK = pathlib.Path("/tmp/move")
ROOT = "/run/slurm-root"
NODES = ("n1", "n2", "n3")
COMMANDS = ("sacct", "sacctmgr", "sbatch", "scancel", "scontrol", "scrontab", "sinfo", "squeue")
CONF = """ClusterName=site
SlurmctldHost=localhost
SlurmUser=root
MaxJobId=99999
StateSaveLocation=/tmp/slurm/state
SlurmdSpoolDir=/tmp/slurm/%n
SlurmdPidFile=/run/%n.pid
SlurmdParameters=config_overrides
SelectTypeParameters=CR_Core_Memory
DefMemPerCPU=100
GresTypes=gpu
Licenses=tool:2
AccountingStorageType=accounting_storage/slurmdbd
AccountingStorageTRES=gres/gpu
AccountingStoreFlags=job_env
SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=1,bf_interval=2
ProctrackType=proctrack/linuxproc
PropagateResourceLimits=NONE
ScronParameters=enable
MailProg=/bin/true
ReturnToService=2
NodeName=DEFAULT CPUs=4 RealMemory=2048 Gres=gpu:2
NodeName=n1 NodeHostname=localhost Port=7001
NodeName=n2 NodeHostname=localhost Port=7002
NodeName=n3 NodeHostname=localhost Port=7003
PartitionName=debug Nodes=ALL Default=YES
"""
FILES = {"slurm.conf": CONF, "cgroup.conf": "CgroupPlugin=disabled\n", "gres.conf": "Name=gpu File=/dev/zero\nName=gpu File=/dev/full\n"}
SLURMDBD_CONF = "DbdHost=localhost\nSlurmUser=root\nStorageType=accounting_storage/mysql\nStorageHost=127.0.0.1\nStorageUser=root\n"
DATABASE = "--no-defaults --user=root --datadir=/tmp/slurm/db --innodb-log-file-size=8M --innodb-use-native-aio=0"
WRAPPER = """#!/bin/bash
[ $UID = 0 ] || user=--map-current-user
[[ $PWD = /tmp/* ]] || cd /tmp
exec /usr/bin/unshare $user --root %s --wd "$PWD" /usr/bin/%s "$@"
"""
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "SLURM_CONF": str(DIR / "slurm.conf"), "TZ": "UTC"}


def own_host_files():
    """Keeps what the import writes to /etc and /var/lib from the host. Call it before a cluster starts."""
    equal(isolation.libc.unshare(isolation.CLONE_NEWNS), 0, "the result of unshare")
    subprocess.run(["sh", "-ec", """mount --make-rprivate /; mkdir /run/own; mount -t tmpfs none /run/own; cp /etc/hosts /run/own
        for d in /etc /var/lib; do
            mkdir -p /run/own$d/up /run/own$d/work
            mount -t overlay -o lowerdir=$d,upperdir=/run/own$d/up,workdir=/run/own$d/work none $d
        done
        cat /run/own/hosts >/etc/hosts; rm -rf /etc/muster /etc/slurm /var/lib/muster-import"""], check=True)


class Recorded:
    """The test's own steps in Slurm do nothing here: their effects are in the recorded answers."""
    options = ("--slurm-bin", DIR / "bin", "--slurm-conf", DIR / "slurm.conf")

    def __init__(self):
        own_host_files()
        (DIR / "bin/faults").mkdir(parents=True)
        (DIR / "bin/faults").chmod(0o777)
        local.write(str(DIR / "bin/calls"), "", 0o666)
        WORK.mkdir()
        WORK.chmod(0o777)
        for name, text in FILES.items():
            (DIR / name).write_text(text)
        for name in COMMANDS:
            (DIR / "bin" / name).symlink_to(DATA / "command")

    def calls(self):
        return [json.loads(line)[0] for line in (DIR / "bin/calls").read_text().splitlines()]

    def do(self, script, user="root"):
        """Runs a shell script with Slurm's commands, and gives its output."""

    def expect(self, script, *words):
        """Waits until the script prints these words, in any order."""

    def before(self, pattern, script):
        """Runs the script before the import's next command that matches. If the script fails, so does the command."""

    def restart(self):
        """Starts the daemons that --queue has stopped. The partition is then up again."""

    def close(self):
        self.do("scontrol update PartitionName=debug State=INACTIVE")

    def configure(self, old, new):
        (DIR / "slurm.conf").write_text((DIR / "slurm.conf").read_text().replace(old, new))
        self.do("scontrol reconfigure")

    def configure_database(self, lines):
        """Restarts slurmdbd with these further lines in its file."""


class Real(Recorded):
    def __init__(self, root):
        super().__init__()
        self.enter = ["/usr/bin/unshare", "--root", root, "--wd", str(WORK)]
        self.daemons = {}
        (DIR / "real").mkdir()
        for name in COMMANDS:
            local.write(str(DIR / "real" / name), WRAPPER % (root, name), 0o755)

    def do(self, script, user="root"):
        become = ["setpriv", "--reuid", user, "--regid", str(pwd.getpwnam(user).pw_gid), "--clear-groups"]
        ran = subprocess.run([*self.enter, *become, "bash", "-ec", script], env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True,
                             text=True, timeout=120 * SLOW)
        check(ran.returncode == 0, "in Slurm: %s: %s", script, ran.stderr)
        return ran.stdout

    def expect(self, script, *words):
        def prints():
            seen = sorted(self.do(script).split())
            if seen != sorted(words):
                raise ValueError("it prints %s" % seen)
            return True
        wait_until("%s from Slurm's %s" % (words, script), 60, prints, 0.3)

    def before(self, pattern, script):
        (DIR / "bin/faults" / pattern.encode().hex()).write_text(json.dumps([pattern, script]))

    def launch(self, line, port=None):
        with open(DIR / "log", "a") as log:
            self.daemons[line] = subprocess.Popen(self.enter + line.split(), env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                                                  stdout=log, stderr=log)
        if port:
            wait_until(line, 90, lambda: self.listens(port))

    def listens(self, port):
        equal([line for line, daemon in self.daemons.items() if daemon.poll() is not None], [], "daemons that have ended")
        socket.create_connection(("127.0.0.1", port)).close()
        return True

    def stop(self, line):
        self.daemons[line].terminate()
        self.daemons.pop(line).wait()

    def configure_database(self, lines):
        self.stop("/usr/sbin/slurmdbd -D")
        local.write(str(DIR / "slurmdbd.conf"), SLURMDBD_CONF + lines, 0o600)
        self.launch("/usr/sbin/slurmdbd -D", 6819)

    def restart(self):
        stopped = {"/usr/sbin/slurmdbd -D": 6819, "/usr/sbin/slurmctld -D": 6817}
        for line, port in list(stopped.items()):
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", port)) == 0:
                    del stopped[line]
                else:
                    self.daemons.pop(line).wait(60 * SLOW)
        for line, port in stopped.items():
            self.launch(line, port)

    def start(self):
        local.write(str(DIR / "slurmdbd.conf"), SLURMDBD_CONF, 0o600)
        self.do("mkdir /run/munge /run/mysqld /tmp/slurm/{state,n1,n2,n3}; mungekey -k /run/munge/key")
        self.launch("munged --foreground --force --key-file=/run/munge/key --seed-file=/run/munge/seed")
        self.do("mariadb-install-db %s --auth-root-authentication-method=normal --skip-test-db" % DATABASE)
        self.launch("mariadbd %s --bind-address=127.0.0.1 --skip-name-resolve" % DATABASE, 3306)
        self.do("mariadb --no-defaults -e 'create database slurm_acct_db'")
        self.launch("/usr/sbin/slurmdbd -D", 6819)
        self.launch("/usr/sbin/slurmctld -D", 6817)
        for node in NODES:
            self.launch("/usr/sbin/slurmd -D -N " + node)
        self.expect("sinfo -hN -o %t", *["idle"] * len(NODES))


def real():
    """Runs the Slurm of the root file system MUSTER_SLURM_ROOT, which stays unchanged."""
    source = os.environ.get("MUSTER_SLURM_ROOT")
    if not source:
        raise Skip("MUSTER_SLURM_ROOT is not set")
    subprocess.run(["mount", "--mkdir", "--bind", "-o", "ro", source, ROOT], check=True)
    return running(Real(ROOT))


def real_oldest():
    """Runs Debian 12's Slurm 22.05, whose files are laid over a view of the host's. The test needs the host's network to download it."""
    if platform.freedesktop_os_release().get("VERSION_CODENAME") != "bookworm":
        raise Skip("Slurm 22.05 needs a host with Debian 12")
    files = slurm_packages.unpack("slurm-bookworm", [*slurm_packages.CLUSTER, *slurm_packages.ACCOUNTING, "munge"])
    isolation.enter_private_network()
    subprocess.run(["mount", "--mkdir", "--bind", "-o", "ro", "/", ROOT], check=True)
    subprocess.run(["mount", "-t", "overlay", "-o", "lowerdir=%s/usr:/usr" % files, "none", ROOT + "/usr"], check=True)
    # Its daemons resolve no name on a host that has only 127.0.0.1.
    subprocess.run(["ip", "address", "add", "127.0.0.2/8", "dev", "lo"], check=True)
    slurm = Real(ROOT)
    (DIR / "slurm.conf").write_text(CONF + "SelectType=select/cons_tres\n")
    (DIR / "cgroup.conf").write_text("CgroupPlugin=cgroup/v1\n")  # It cannot be disabled, but nothing uses it.
    return running(slurm)


@contextlib.contextmanager
def running(slurm):
    subprocess.run(["sh", "-ec", "mount -t tmpfs -o mode=755 none $1/run; "
                    "for d in proc sys dev tmp etc/hosts; do mount --rbind /$d $1/$d; done", "-", ROOT], check=True)
    try:
        slurm.start()
        yield slurm
        equal(os.listdir(DIR / "bin/faults"), [], "faults that did not occur")
        slurm.do("scancel --partition=debug")
        slurm.expect("squeue -h")
    except Failed:
        print((DIR / "log").read_text(errors="replace")[-600:])
        raise
    finally:
        for line in reversed(list(slurm.daemons)):
            slurm.stop(line)
        subprocess.run(["umount", "--lazy", ROOT], check=True)


@contextlib.contextmanager
def recorded(name="calls"):
    slurm = Recorded()
    (DIR / "bin/recorded").symlink_to(DATA / name)
    yield slurm
    check((DIR / "bin/calls").read_text() == (DATA / name).read_text(), "the commands differ from the recorded ones")
