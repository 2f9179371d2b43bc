"""A site's settings act as they do under Slurm, or a command says why they do not."""
import os
import pathlib
from unittest import mock

from harness import USER, equal, local, test


def reconfigure(c, file, line):
    with pathlib.Path(c.dir, file).open("a") as out:
        print(line, file=out)
    return c.run("scontrol", "reconfigure").ok().err


@test(sizes="ci full", prolog=False)
def test_partition_list_with_association(t):
    c = t.cluster(controllers=1, nodes=1, settings={"AccountingStorageEnforce": "limits"})
    reconfigure(c, "muster.conf", "PartitionName=a Nodes=n1\nPartitionName=b Nodes=n1")
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    c.run("sacctmgr", "-i", "add", "user", USER, "account=lab", "partition=a,b").ok()
    c.run("sbatch", "-p", "a,b", "--wrap", "true", user=USER).refused("Multiple partition job request")


@test(sizes="ci full", prolog=False)
def test_slow_login(t):
    """Only the node sees the slow profile."""
    c = t.cluster(controllers=1, nodes=1, start=False, settings={"GetEnvTimeout": "1"})
    profile = os.path.join(t.dir, "profile")
    local.write(profile, "sleep 3; export FROM_PROFILE=loaded\n")
    private = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/profile && exec "$@"', profile]
    plain = local.command_of
    with mock.patch.object(local, "command_of", lambda conf, name: (private if name == "n1" else []) + plain(conf, name)):
        local.up(c.c)
    job = c.sbatch("--export=NONE", "-o", "out", "--wrap", "echo ${FROM_PROFILE:-missing}")
    c.wait_ended(job)
    equal(c.read("out"), "loaded\n", "the job's output")
