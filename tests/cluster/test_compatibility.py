"""Helpers of test_adoption.py."""

import release_build
from harness import Skip, local
from test_release import upgrade
from test_slurm_metrics import reconfigure  # noqa: F401


def released_cluster(t, version, label="c", **options):
    """Gives the cluster and the current build."""
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    c = t.cluster(label, controllers=1, nodes=1, gpus=0, start=False, **options)
    new, c.c["build"] = c.c["build"], release_build.build(version)
    local.up(c.c)
    return c, new


def install(c, build):
    for name in local.daemons(c.c):
        upgrade(c, name, build)
    local.link_programs(build, c.dir)
