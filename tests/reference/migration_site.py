"""The reference site with Slurm, Muster's release files and a package mirror, which runs the steps of migrating-from-slurm.md."""
import pathlib
import re
import shlex
import shutil
import textwrap
import threading
import time

import debs
import reference_site
import site_files
from harness import TOP, equal
from portable import cached, run
from release_build import cache_directory

PAGE = pathlib.Path(TOP, "deploy/docs/migrating-from-slurm.md")
STEPS = {name: textwrap.dedent(text) for name, text in re.findall(r"<!-- step (\S+) -->\n\n((?:    .*\n)+)", PAGE.read_text())}
MUSTER = ". /etc/muster/env.sh; "
SLURMD_TIMEOUT_SEC = 180
FILES = {
    "etc/slurm/epilog.d/clean": """#!/bin/sh
files=$(/usr/bin/find /dev/shm -type f -user "$SLURM_JOB_UID")
/usr/bin/squeue -h -u "$SLURM_JOB_UID" -w "$SLURMD_NODENAME" -t R -o %A | /bin/grep -qvx "$SLURM_JOB_ID" || /bin/rm -f $files
""",
    # Kills a command and its children at the first line of output that matches.
    "site/interrupt": """#!/bin/bash
exec 3< <(exec setsid bash -c "$2" 2>&1)
grep -qE "$1" <&3 && kill -KILL -- -$!
""",
    "site/site-health/DEBIAN/control": """Package: site-health
Version: 1
Architecture: all
Maintainer: root
Depends: slurm-client
Description: A package of the site that needs Slurm's commands
""",
    "etc/apt/sources.list": "deb [trusted=yes] file:/tmp/cluster/mirror ./\n"}
NODE_STATE = ("dpkg-query -Wf '${db:Status-Abbrev} ${Package} ${Version}\\n'; apt-mark showauto; cat /etc/default/slurmd; "
              "systemctl is-enabled slurmd; systemctl is-active slurmd; find /etc/slurm -type f | sort | xargs md5sum")


def release_files():
    with cached("release-files", debs.source_digest("")) as (path, stale):
        if stale:
            run("env", "DEB_BUILD_OPTIONS=noopt", TOP + "/deploy/build-release", "--arch", "x86_64", "--work-dir",
                cache_directory() / "release-work", path)
    run("sha256sum", "--check", "SHA256SUMS", cwd=path)
    return path


def slurm_repository():
    """The packages of the site's Slurm, from the mirror that its root was made from."""
    root = cache_directory() / "reference-slurm"
    listed = run("dpkg-query", "--root", root, "-Wf", "${Package}=${Version} ", "*slurm*").split()
    names = [name for name in listed if not name.endswith("=")]
    with cached("reference-slurm-packages", " ".join(names)) as (path, stale):
        if stale:
            (path / "lists/partial").mkdir(parents=True)
            apt = ["apt-get", "-oDir::Etc::SourceList=%s/etc/apt/sources.list" % root, "-oDir::Etc::SourceParts=/nonexistent",
                   "-oDir::State::Lists=%s/lists" % path, "-oDir::Cache=%s/lists" % path]
            run(*apt, "update")
            run(*apt, "download", *names, cwd=path)
            shutil.rmtree(path / "lists")
            (path / "Packages").write_text(run("dpkg-scanpackages", ".", cwd=path))
    return path


class MigrationSite(reference_site.Site):
    booting = threading.Lock()

    def power_on(self, host):
        """One at a time, because SSSD never becomes ready if its helper starts too slowly."""
        with self.booting:
            super().power_on(host)

    def configuration(self, lines=()):
        return super().configuration(["SlurmdTimeout=%d" % SLURMD_TIMEOUT_SEC, *STEPS["slurm-settings"].splitlines(), *lines])

    def make_files(self, packages):
        super().make_files(packages)
        top = self.directory / "files"
        site_files.write(top, FILES)
        run("dpkg-deb", "--build", top / "site/site-health")
        shutil.copytree(release_files(), top / "shared/muster", ignore=shutil.ignore_patterns("*.rpm", "source-*", "muster-controller*"))
        (top / "shared/muster/switch-node").chmod(0o644)  # as after a download
        shutil.copytree(slurm_repository(), top / "site/slurm")

    def install(self):
        super().install()
        self.connect_mirror()

        def prepare(node):
            self.output("apt-get update; dpkg -i /site/site-health.deb", host=node)
            self.save("state-" + node, self.output(NODE_STATE, host=node))
        reference_site.on_each(self.nodes, prepare)

    def start_slurm(self):
        self.output("systemctl start slurmdbd; until sacctmgr list cluster; do sleep 3; done; systemctl start slurmctld")
        self.wait_for("sinfo -ho %a | sort -u", "up")

    def connect_mirror(self):
        self.output("ln -s /site/slurm /tmp/cluster/mirror")

    def remove_mirror(self):
        self.output("rm /tmp/cluster/mirror")

    def step(self, name, user="root", host="login", interrupt=None, change=("", ""), login=False):
        """With INTERRUPT, the step is first killed at a line of its output that matches."""
        script, began = STEPS[name].replace(*change), time.monotonic()
        if interrupt:
            self.output(shlex.join(["/site/interrupt", interrupt, "set -e; " + script]), user, host, timeout=900)
        ran = self.run("set -e; " + script, user, host, login=login, timeout=900).ok()
        print("%s on %s, %d s:\n%s" % (name, host, time.monotonic() - began, (ran.out + ran.err)[-1500:]), flush=True)
        return ran.out + ran.err

    def refused_step(self, name, text, host="login"):
        self.run("set -e; " + STEPS[name], "root", host, login=False, timeout=900).refused(text)

    def switch_nodes(self, step, nodes, interrupt=None):
        return reference_site.on_each(nodes, lambda node: self.step(step, host=node, interrupt=interrupt))

    def check_neighbor(self, node):
        job, answer = self.load("neighbor-" + node)
        equal(self.ask_neighbor(node, job), answer, "the process and files of the neighbor on " + node)

    def check_nodes_are_as_they_were(self):
        for node in self.nodes:
            equal(self.output(NODE_STATE, host=node).splitlines(), self.load("state-" + node).splitlines(),
                  "the packages and files of " + node)
