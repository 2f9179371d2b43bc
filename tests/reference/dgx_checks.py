"""Checks of the reference site's DGX profile, in the form of those in site_checks.py."""
import shlex

import dgx_settings
from harness import check, equal

CHANNELS = "ls /dev/nvidia-caps-imex-channels"
TASK = "echo $(python3 -Sc %s) $CUDA_VISIBLE_DEVICES $(ulimit -l) $(%s)" % (shlex.quote(dgx_settings.PMIX_CLIENT), CHANNELS)
BORROWER = """#!/bin/sh
exec srun /site/container sh -c 'echo checkpoint >>$MUSTER_PROGRESS; exec sleep 9000'
"""


def containers(site):
    """Containers on two nodes meet through PMIx. The neighbors have the first two channels. The quota is one home node."""
    out = site.output("ulimit -S -l 16; srun --borrow=yes -N2 --gpus-per-node=2 /site/container sh -c " + shlex.quote(TASK),
                      "alice")
    equal(out.splitlines(), ["0 0 0 0,1 unlimited channel3"] * 2, "PMIx, GPUs, locked memory and channels")
    equal(site.output(CHANNELS, host="n1"), "", "the host's channels")
    check(site.output("ssh n1 " + CHANNELS, "neighbor") in ("channel1", "channel2"), "an adopted login lacks its job's channel")


def reclaim_after_failover(site):
    """A borrower reports a checkpoint from its container. The leader stops, and the next one reclaims the GPUs."""
    job = site.output("sbatch --parsable -N2 --gpus-per-node=4", "carol", input=BORROWER)
    site.wait_for("muster why %s | grep -c 'since its last checkpoint'" % job, "1")
    rows = [line.split() for line in site.output("muster controller list").splitlines()[1:]]
    equal([row[3] for row in rows], ["yes"] * 3, "the controllers' votes")
    leader, = (row[0] for row in rows if row[2] == "leader")
    site.output("systemctl stop slurmctld", host=leader)
    try:
        equal(site.output("srun -Q -N1 -G4 printenv SLURM_GPUS_ON_NODE", "bob"), "4", "the GPUs of the quota's owner")
        site.wait_for("sacct -nPXD -o State -j %s | head -n 1" % job, "PREEMPTED")
    finally:
        site.output("systemctl start slurmctld", host=leader)
    site.output("scancel " + job)


CHECKS = {function.__name__: function for function in (containers, reclaim_after_failover)}
