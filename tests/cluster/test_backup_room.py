"""Backups on the disk of the state, and the metric of the last one."""
import os
import subprocess
import time

from harness import check, equal, local, test, wait_until
from test_monitoring import series

METRIC = "muster_last_backup_timestamp_seconds"


@test(sizes="ci full", build="plain", prolog=False)
def test_backups_cannot_fill_the_disk(t):
    disk, address = t.dir + "/disk", t.dir + "/c1.metrics"
    os.mkdir(disk)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m", "tmpfs", disk], check=True)
    t.after.append(lambda: subprocess.run(["umount", disk], check=True))
    c = t.cluster(controllers=1, nodes=1, start=False, settings={"StateSaveLocation": disk + "/state", "MusterMetrics": address})
    os.makedirs(c.dir + "/state")
    os.mkdir(disk + "/state", 0o700)
    os.symlink(disk + "/state", c.dir + "/state/c1")
    local.up(c.c)
    for _ in range(8):
        c.sbatch("-H", stdin="#!/bin/sh\n#%s\n" % t.draw.randbytes(400000).hex())
    equal(series(address)[METRIC], "0", "the metric before a backup")

    began = int(time.time())
    for number in range(100):
        done = c.run("muster", "backup", "%s/backup%d" % (disk, number))
        if done.code:
            break
    done.refused("is on the disk of StateSaveLocation", "use another disk")
    check(number > 0 and not os.path.exists("%s/backup%d" % (disk, number)), "the disk has %s", os.listdir(disk))
    c.wait_ended(c.sbatch("--wrap", "true"))
    c.run("muster", "doctor", "--json").ok()
    c.run("muster", "backup", t.dir + "/elsewhere").ok()
    c.stop("c1")
    c.start("c1")
    wait_until("the time of the backup after a restart", 30, lambda: began <= int(series(address).get(METRIC, 0)) <= time.time())
