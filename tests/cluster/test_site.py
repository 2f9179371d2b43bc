"""The example's policy, set up by the commands of the manual page alone; what sshare then explains."""
import json
import math
import os
import re
import time

from harness import TOP, check, equal, local, test, wait_until
from test_config import config_with

PEOPLE = {"alice": "nobody", "bob": "daemon", "carol": "bin"}  # Users that every host has.


def example_site(t):
    with open(os.path.join(TOP, "deploy/examples/muster.conf")) as f:
        policy = "".join(line for line in f if line.startswith(("Accounting", "Priority", "PartitionName=gpu")))
    with open(os.path.join(TOP, "cli/man/sacctmgr.man")) as f:
        commands = re.findall(r"^    (sacctmgr .*)", f.read().split(".SS A first site")[1].replace("\\-", "-"), re.M)
    c = t.cluster(controllers=1, nodes=2, start=False)
    local.up(c.c, config_with(c, policy.replace("gpu[1-2]", "n[1-2]")), 60)
    for line in commands:
        c.run(*(PEOPLE.get(word, word) for word in line.split())).ok()
    return c


@test()
def test_example_site(t):
    c = example_site(t)
    alice, bob, carol = PEOPLE.values()
    gpu = ["-p", "gpu", "--gres", "gpu:1", "-o", "/dev/null", "--wrap", "until [ -e end.$SLURM_JOB_ID ]; do sleep .2; done"]
    c.run("sbatch", "-q", "short", "-t", "120", *gpu, user=alice).refused("QOSMaxWallDurationPerJobLimit")
    c.run("sbatch", "-q", "long", *gpu, user=carol).refused("Invalid qos specification")
    asks = [(carol, [], "None"), (carol, [], "AssocGrpGRES"), (alice, ["-q", "long", "-t", "10-0"], "None"),
            (alice, ["-t", "10-0"], "PartitionTimeLimit"), (bob, ["-q", "short"], "None"), (bob, ["-q", "short"], "QOSMaxJobsPerUserLimit")]
    want = {str(c.sbatch(*words, *gpu, user=user)): reason for user, words, reason in asks}
    wait_until("the reasons", 30, lambda: dict(line.split() for line in c.run("squeue", "-h", "-o", "%i %r").ok().out.splitlines()) == want)
    equal(c.run("sprio", "-h", "-j", 6, "-o", "%Q").ok().out.strip(), "5000", "what QOS short adds")
    time.sleep(1)
    c.run("touch", "end.1").ok()  # The time that a cancelled job takes to stop is in its record, but not in its usage.
    wait_until("the second student's job", 30, lambda: c.states(2)[2][0] == "RUNNING")
    time.sleep(1)
    c.run("scancel", 3, 5, 6).ok()
    # One job that is over and one that runs make up her usage; the moment of recovery is what arithmetic says.
    told, = json.loads(c.run("sshare", "--explain", carol, "--json").ok().out)["associations"]
    equal(sorted(job["job"] for job in told["jobs"]), ["1", "2"], "her jobs")
    check(told["usage"] >= 9 and abs(sum(job["usage"]["number"] for job in told["jobs"]) - told["usage"]) < 1.1, "they do not add up: %s", told)
    share, used, at = (told["levels"][1][key]["number"] for key in ("shares_normalized", "effective_usage", "recovers"))
    span = 7 * 86400 * math.log2(used / (1 - used) * (1 - share) / share)
    check(abs(at - time.time() - span) < 600, "students recover in %d s, not in %d", at - time.time(), span)
    text = c.run("sshare", "--explain", carol).ok().out
    check("Account students has 1.9 % of the shares" in text and "it recovers at" in text, "the text is %s", text)
    c.run("sshare", "--explain", "nosuch").refused("User nosuch has no association")
    c.run("scancel", 2, 4).ok()
