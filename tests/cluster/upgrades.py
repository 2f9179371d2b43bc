"""Clusters of the previous release, and restarts of their daemons from another build."""
import os

import release_build
import wire
from harness import Cluster, Skip, Test, check, local, wait_until


def previous_build() -> str:
    """The build directory of the previous release. Skips the test in a checkout that lacks its commit."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    return release_build.build()


def start_previous(t: Test, label: str = "c", **options: object) -> tuple[Cluster, str]:
    """Starts a cluster whose daemons and commands are those of the previous release. Returns it and the current build."""
    old = previous_build()
    c = t.cluster(label, start=False, **{"controllers": 1, "nodes": 1, **options})
    new, c.c["build"] = c.c["build"], old
    local.up(c.c, None, 120)
    return c, new


def upgrade(c: Cluster, name: str, build: str) -> None:
    """Restarts one daemon from BUILD. A controller then takes the lead, so that the others apply what it writes."""
    c.stop(name)
    local.describe(c.c, name)["build"] = build
    c.start(name)
    program = local.find_program(build, "musterd" if name in c.controllers() else "muster-agent")
    check(os.path.samefile("/proc/%d/exe" % local.child_of(c.c, name), program), "%s does not run %s", name, program)

    def leads() -> bool:
        asked = c.run("muster", "controller", "transfer", name)
        if c.leader(60) != name:
            raise local.Trouble(asked.err + c.run("muster", "controller", "list").out)
        return True

    if name in c.controllers():
        wait_until(name + " after its upgrade", 60, lambda: wire.digest(c.socket(name))[0])
        c.check_equal()
        wait_until(name + " as the leader", 60, leads, 0.5)


def install(c: Cluster, build: str) -> None:
    """Restarts every daemon from BUILD, the controllers first, and changes to its commands."""
    for name in local.daemons(c.c):
        upgrade(c, name, build)
    local.link_programs(build, c.dir)
    c.wait_registered()
