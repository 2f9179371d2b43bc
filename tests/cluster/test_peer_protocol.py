"""Which protocol the controllers speak with each other around an upgrade."""
import shutil

import storage
from harness import Test, check, equal, local, test
from test_members import add_empty, lose, run_job
from test_upgrade import use, wait_upgraded
from upgrades import previous_build, start_previous, upgrade

REFUSAL = "it does not speak TLS"


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_empty_controller_joins_the_previous_release(t: Test) -> None:
    c, new = start_previous(t, controllers=3)
    old = c.c["build"]
    lose(c, "c3")
    c.run("muster", "controller", "remove", "c3").ok()
    use(c, "c3", new)
    add_empty(c, "c3")
    run_job(c)
    c.check_equal()
    check(REFUSAL not in storage.logged(c, "c3"), "the empty controller refused its cluster")

    for name in ("c1", "c2", "n1"):
        upgrade(c, name, new)
    local.link_programs(new, c.dir)
    wait_upgraded(c)
    lose(c, "c3")
    shutil.rmtree(storage.state(c, "c3"))
    use(c, "c3", old)
    c.start("c3")
    for name in ("c1", "c2"):
        storage.wait_logged(c, name, REFUSAL)
    c.kill("c3")
    c.run("muster", "controller", "remove", "c3").ok()
    run_job(c)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_no_bootstrap_with_the_previous_release(t: Test) -> None:
    c = t.cluster(nodes=1, start=False)
    use(c, "c3", previous_build())
    local.prepare(c.c, None)
    for name in c.controllers():
        c.start(name)
    for name in ("c1", "c2"):
        storage.wait_logged(c, name, "controller c3 runs 0.7.0")
    equal([name for name in c.controllers() if "bootstrapping a cluster" in storage.logged(c, name)], [], "who bootstraps")
    c.kill("c3")
    use(c, "c3", c.c["build"])
    c.start("c3")
    c.leader(60)
    c.sbatch("--hold", "--wrap", "true")
