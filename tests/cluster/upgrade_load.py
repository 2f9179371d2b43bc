"""Work that must go on unharmed while daemons change their release."""
import os
import shutil

from harness import TOP, USER, Cluster, Test, equal, wait_until
from release_data import submit
from test_services import Load, ready, serve, service, wait_ready


def check_commands(c: Cluster, env: dict[str, str] | None = None) -> None:
    """Commands that change the cluster or talk to the agents."""
    done = c.run("srun", "-N2", "--mem=200", "sh", "-c", "echo $SLURMD_NODENAME; exit 4", user=USER, env=env)
    equal((done.code, sorted(done.out.split())), (4, ["n1", "n2"]), "srun on both nodes (%s)" % done.err)
    job = submit(c, "before", "true", "--hold", env=env)
    c.run("scontrol", "update", "JobId=%d" % job, "JobName=after", user=USER, env=env).ok()
    c.run("scancel", job, user=USER, env=env).ok()
    equal(c.states(job)[job], ("CANCELLED", "0:0", "after"), "a renamed and cancelled job")


class Service:
    """A service with one replica, and a client that asks it without pause. Its partition must allow services."""

    def __init__(self, t: Test, c: Cluster) -> None:
        shutil.copy(os.path.join(TOP, "tests/cluster/streaming_server.py"), c.home)
        c.run("scontrol", "update", "PartitionName=debug", "AllowServices=YES").ok()
        self.c = c
        self.job = serve(c, "-J", "llm", "--replicas=1")
        self.replicas = wait_ready(c, 1, "the replica")
        self.load = Load(t, int(service(c)["replicas"][0]["address"].rpartition(":")[2]), 1)

    def finish(self) -> None:
        """Checks that the first replica has answered every request, and that the service still scales. Then ends it."""
        c = self.c
        self.load.clients.stop()
        equal(ready(c), self.replicas, "the ready replicas")
        equal((self.load.failures, {job for _, job in self.load.answers}), ([], set(self.replicas)), "failed requests, and who answered")
        c.run("scontrol", "update", "JobId=%d" % self.job, "Replicas=2", user=USER).ok()
        wait_ready(c, 2, "a second replica")
        c.run("scancel", self.job, user=USER).ok()
        wait_until("the end of the replicas", 120, lambda: not c.run("squeue", "-h", "-n", "llm").ok().out)
