"""The checks and stories of the reference site in tests/reference. A boot takes minutes, so each test does much with one."""
import os
import sys

from harness import TOP, check, test

sys.path += [os.path.join(TOP, "tests/reference"), os.path.join(TOP, "tests/compat")]
import dgx_checks  # noqa: E402
import dgx_site  # noqa: E402
import migration  # noqa: E402
import migration_return  # noqa: E402
import migration_site  # noqa: E402
import reference_site  # noqa: E402
import site_checks  # noqa: E402
import story_checks  # noqa: E402

# The network is for downloading the kernel and the root. The guest has none.
IN_GUEST = {"build": "plain", "host": "network", "prolog": False, "own_cpus": 1}
SHORT_FORM = ["memory_limit", "recreated_output_directory", "follow_new_output", "user_spelling"]
SHORT_STORIES = ["environment/modules-inherited", "environment/clean-and-resubmit"]


def expect_no_failure(site, failures):
    if failures:
        print(site.logs())
    check(not failures, "%s", "\n".join(failures))


@test(sizes="ci", seconds=900, **IN_GUEST)
def test_reference_short(t):
    with reference_site.start() as site:
        expect_no_failure(site, site_checks.run(site, SHORT_FORM))
        expect_no_failure(site, story_checks.compare_all(site, story_checks.choose(SHORT_STORIES)))


@test(sizes="full", seconds=900, **IN_GUEST)
def test_reference_checks(t):
    """The last check is the reboot, after which the others run again."""
    names = list(site_checks.CHECKS)
    with reference_site.start() as site:
        expect_no_failure(site, site_checks.run(site, names + names[:-1]))


@test(sizes="full", seconds=900, **IN_GUEST)
def test_reference_dgx(t):
    """PMIx and IMEX in containers, and a reclaim after the leader has stopped."""
    with reference_site.start(profile=dgx_site.DgxSite) as site:
        expect_no_failure(site, site_checks.run(site, dgx_checks.CHECKS, dgx_checks.CHECKS))


@test(sizes="full", seconds=1800, **IN_GUEST)
def test_reference_day(t):
    with reference_site.start() as site:
        expect_no_failure(site, story_checks.compare_all(site, story_checks.choose()))


@test(sizes="full", seconds=2400, **IN_GUEST)
def test_reference_migration(t):
    with reference_site.start("slurm", profile=migration.ThreeNodeSite) as site:
        for stage in migration.STAGES:
            stage(site)


@test(sizes="full", seconds=900, **IN_GUEST)
def test_reference_return(t):
    with reference_site.start("slurm", profile=migration_site.MigrationSite) as site:
        for stage in migration_return.STAGES:
            stage(site)
