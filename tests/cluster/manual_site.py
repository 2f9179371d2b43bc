"""The site of the manual's examples, on the hosts of hosts.py, with the programs of the build."""
import os
import pathlib
import re
import shutil

import manual_pages
from harness import equal, local, wait_until
from hosts import Site

HEADS, NODES = ["head1", "head2", "head3"], ["n1", "n2"]
LOG = "/var/log/slurm/slurmctld.log"
CONF = """SlurmUser=slurm
SlurmctldLogFile=%s
SlurmdLogFile=/var/log/slurm/slurmd.log
SlurmdParameters=config_overrides
SlurmdTimeout=15
MusterHeartbeat=1
DefMemPerCPU=100
NodeName=n[1-2] CPUs=4 RealMemory=1000
PartitionName=debug Nodes=ALL Default=YES
""" % LOG
# The hosts have no systemd. This acts as musterd.service does, except that it does not restart a daemon that exits.
SYSTEMCTL = """#!/bin/sh
set -a
if [ "$1 $2" = "restart munge" ]; then
    start-stop-daemon --stop --quiet --retry 30 --name munged && exec setpriv --reuid munge --regid munge --clear-groups munged
fi
[ "$2" = musterd ] || exit 5
[ ! -e /etc/default/slurmctld ] || . /etc/default/slurmctld
case $1 in
start) start-stop-daemon --start --quiet --oknodo --name musterd --startas "${PROGRAM:-/usr/sbin/musterd}" -- $SLURMCTLD_OPTIONS ;;
stop) start-stop-daemon --stop --quiet --oknodo --retry 30 --name musterd ;;
restart) "$0" stop "$2" && "$0" start "$2" ;;
reset-failed) ;;
*) exit 1 ;;
esac
"""
INSTALL = """set -e
groupadd -g 64030 slurm
useradd -u 64030 -g 64030 slurm
mkdir /etc/slurm
install -d -o slurm /var/log/slurm /srv/backup
ln -sf /srv/bin/* /usr/sbin/
"""


class ManualSite(Site):
    """head1 and the nodes run. LISTED are the hosts in SlurmctldHost."""

    def __init__(self, t, listed):
        super().__init__(t, HEADS + NODES, with_packages=False)
        self.sections, self.executed, self.values = manual_pages.sections(), set(), {}
        build, programs = pathlib.Path(local.find_build()), self.dir / "packages/bin"
        programs.mkdir()
        for name in ("musterd", "muster-history", "muster-agent", "muster-program", "muster-shepherd", "muster"):
            shutil.copy(local.find_program(build, name), programs)
        for name in local.COMMANDS:
            (programs / name).symlink_to("muster")
        for name in ("musterd", "libskew.so"):
            shutil.copy(build / "tests/cluster" / name, programs.parent)
        local.write(str(programs / "systemctl"), SYSTEMCTL, 0o755)
        self.conf = "ClusterName=%s\n%s%s" % (self.cluster, "".join("SlurmctldHost=%s\n" % name for name in listed), CONF)
        for host in self.hosts.values():
            host.run(INSTALL).ok()
        for name in ["head1"] + NODES:
            self[name].path("/etc/slurm/slurm.conf").write_text(self.conf)
            self[name].run("muster-agent" if name in NODES else "systemctl start musterd").ok()

    def type(self, host, *lines, **values):
        """Runs lines of the manual as root, with VALUES for the words in capitals. Returns the last one's output."""
        self.values.update(values)
        for line in lines:
            command = re.sub(r"\b[A-Z]{3,}\b", lambda word: self.values.get(word[0], word[0]), line)
            output = self[host].run(command, timeout=180).ok().out
            self.executed.add(line)
            if line == "muster controller token":
                self.values["TOKEN"] = output.strip()
        return output

    def add(self, *names):
        token, join = self.sections["Add a controller"].blocks
        for name in names:
            self.type("head1", *token)
            self.type(name, *join)

    def service(self, verb, *names, defaults=None):
        for name in names:
            if defaults is not None:
                self[name].path("/etc/default/slurmctld").write_text(defaults + "\n")
            self[name].run("systemctl %s musterd" % verb).ok()

    def lose(self, *names):
        """The hosts crash, and return without their state."""
        for name in names:
            self[name].power_off()
        for name in names:
            self[name].boot()
            self[name].run("rm -r /var/lib/muster/" + name).ok()

    def reinstall(self, name):
        """The new host has the programs and a MUNGE key of its own, as after the installation of the packages."""
        host = self.replace_host(name)
        host.run(INSTALL + "mungekey --force --keyfile /etc/munge/munge.key\nchown munge: /etc/munge/munge.key").ok()
        host.run("systemctl restart munge").ok()
        return host

    def log(self, name):
        return self[name].path(LOG).read_text(errors="replace")

    def wait_output(self, host, command, pattern):
        def printed():
            output = self[host].run(command + " 2>&1").out
            if not re.search(pattern, output):
                raise ValueError(output)
            return True
        wait_until("%r from %s" % (pattern, command), 60, printed, 0.5)

    def run_job(self):
        """Runs a new job on both nodes, checks its output, and returns its name."""
        name = "job" + os.urandom(4).hex()
        self["n1"].run("sbatch -W -N2 -J %s -o %%x --wrap 'srun -Q hostname'" % name, user="ann", timeout=120).ok()
        equal(sorted(self.home("ann", name).read_text().split()), NODES, "the output of a new job")
        return name

    def job_names(self):
        return self["n1"].run("sacct -aXnP -S 1970-01-01 -o JobName").ok().out.split()
