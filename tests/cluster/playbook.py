"""Runs deploy/ansible/site.yml over SSH on the hosts of systemd_hosts.py, with a signed repository that the test serves."""
import json
import os
import re
import subprocess
import time

import repositories
from harness import SLOW, TOP, Result, check, equal

# The names of each daemon's process. The units of releases up to 0.6.0 do not use Slurm's names.
DAEMONS = (("musterd", "slurmctld"), ("muster-agent", "slurmd"), ("sackd",), ("muster-web",))


class Playbook:
    """Changes to `groups` and `variables` take effect at the next run."""

    def __init__(self, t, site, groups):
        self.site, self.groups = site, groups
        self.key = repositories.make_key(t, "site")
        self.repository = site.dir / "repository"
        self.repository.mkdir()
        self.variables = {
            "muster_repository_url": site.serve(t, self.repository), "muster_repository_key": str(self.repository / "muster.asc"),
            "muster_cluster_name": site.cluster, "muster_node": "CPUs=1 RealMemory=1000", "muster_config": "DefMemPerCPU=100\n",
            "ansible_user": "root", "ansible_python_interpreter": "/usr/bin/python3", "ansible_ssh_private_key_file": str(site.ssh_key),
            "ansible_ssh_common_args": "-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"}
        t.after.append(self.close_connections)

    def close_connections(self):
        for path in self.site.dir.glob("ssh/*"):
            subprocess.run(["ssh", "-F", "none", "-q", "-S", path, "-O", "exit", "any"])

    def run(self, *options):
        children = {group: {"hosts": {name: {"ansible_host": self.site[name].address} for name in names}}
                    for group, names in self.groups.items()}
        inventory = self.site.dir / "inventory.json"
        inventory.write_text(json.dumps({"all": {"vars": self.variables, "children": children}}))
        words = ["/usr/bin/ansible-playbook", "-i", str(inventory), TOP + "/deploy/ansible/site.yml", *options]
        env = dict(os.environ, ANSIBLE_HOME=str(self.site.dir / "ansible"), ANSIBLE_SSH_CONTROL_PATH_DIR=str(self.site.dir / "ssh"),
                   ANSIBLE_PIPELINING="1", ANSIBLE_DISPLAY_SKIPPED_HOSTS="0", ANSIBLE_TIMEOUT="60", LC_ALL="C.UTF-8")
        began = time.monotonic()
        done = subprocess.run(words, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3000 * SLOW)
        return Result(words, done.returncode, done.stdout, done.stderr, time.monotonic() - began)

    def check_unchanged(self):
        before = daemons(self.site)
        output = self.run().ok().out
        check(set(re.findall(r" changed=(\d+)", output)) == {"0"}, "a second run changes something:\n%s", output)
        equal(daemons(self.site), before, "the daemons after a second run")


def daemons(site):
    return {(name, daemon[0]): pids for name, host in site.hosts.items() for daemon in DAEMONS if (pids := host.pids(*daemon)[:1])}
