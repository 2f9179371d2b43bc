"""Runs the commands of deploy/docs/install.md on the hosts of hosts.py, so that the page cannot drift from the product.

A comment before an indented block says what to do with it:

    <!-- run on HOSTS -->          root runs each line. A host without systemd starts the daemons as "Without systemd" says.
    <!-- write PATH on HOSTS -->   the block becomes that file
    <!-- copy DIR on HOSTS -->     the files in the block are copied there from the first controller
    <!-- check on HOSTS -->        an ordinary user runs each line
"""
import collections
import os
import pathlib
import re
import shutil
import textwrap

from harness import TOP, check, wait_until
from hosts import Site

CONTROLLERS, NODES = ["head1", "head2", "head3"], ["n1", "n2"]
HOSTS = CONTROLLERS + NODES + ["login"]
GPUS = 2
Step = collections.namedtuple("Step", "verb path hosts text")


def by_hand(text):
    text = re.sub(r"""echo '\w+_OPTIONS="(.*)"' >/etc/default/(\w+)\nsystemctl start \2""", r"\2 \1", text)
    return text.replace("systemctl start ", "")


def steps(systemd=False):
    page = pathlib.Path(TOP, "deploy/docs/install.md").read_text()
    found = re.findall(r"^<!-- (run|write|copy|check) (?:(/\S+) )?on ([\w ]+) -->\n\n((?:    .*\n)+)", page, re.M)
    check(len(found) == page.count("<!--"), "install.md has a comment that is not followed by a block, or has another form")
    return [Step(verb, path, hosts.split(), textwrap.dedent(text) if systemd else by_hand(textwrap.dedent(text)))
            for verb, path, hosts, text in found]


def commands(name, verb="run"):
    return [line for step in steps() if step.verb == verb and name in step.hosts for line in step.text.splitlines()]


def fit(site, text):
    """What an administrator would change in the page's slurm.conf: the cluster's name and the nodes' hardware. Log files are added."""
    if "ClusterName=" not in text:
        return text
    text = text.replace("ClusterName=lab", "ClusterName=" + site.cluster)
    text = text.replace("CPUs=32 RealMemory=250000", "CPUs=%d RealMemory=1000" % len(os.sched_getaffinity(0)))
    text = text.replace("DefMemPerCPU=4000", "DefMemPerCPU=100")
    return text + "SlurmctldLogFile=/var/log/slurm/slurmctld.log\nSlurmdLogFile=/var/log/slurm/slurmd.log\n"


def follow(site, systemd=False):
    """Carries out the page's steps for the hosts of SITE, in order and without pauses. Returns the last command's result."""
    done = None
    for step in steps(systemd):
        for host in (site[name] for name in step.hosts if name in site.hosts):
            if step.verb == "write":
                host.path(step.path).write_text(fit(site, step.text))
            for name in step.text.split() if step.verb == "copy" else []:
                shutil.copy(site[CONTROLLERS[0]].path(step.path) / name, host.path(step.path))
            for line in step.text.splitlines() if step.verb == "run" else []:
                done = host.run(line, timeout=120).ok()
                complaints = [text for text in done.err.splitlines() if "error" in text and "belongs to no cluster yet" not in text]
                check(line.startswith("apt ") or not complaints, "%s complains: %s", line, done.err)
    return done


def wait_idle(host, nodes):
    wait_until("idle nodes", 60, lambda: host.run("sinfo -h -N -o %N:%t").out.split() == [name + ":idle" for name in nodes])


def make_site(t):
    """The page's cluster, with GPUs in its nodes, before anything is installed."""
    site = Site(t, HOSTS)
    for name in NODES:
        site[name].add_gpus(GPUS)
    return site
