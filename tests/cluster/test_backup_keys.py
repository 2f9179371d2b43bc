"""Backups with keys: on storage that refuses root, and in the metrics."""
import time

from harness import TOP, check, equal, test, wait_until
from plain_hosts import Site
from test_first_start import HEAD, N1
from test_monitoring import series

ROTATE = TOP + "/deploy/rotate-backups "
# Root then has no more rights to other users' files than it has on NFS with root_squash.
SQUASHED = "setpriv --bounding-set -dac_override,-dac_read_search,-chown,-fowner "


def start_controller(t, *lines):
    head = Site(t).host("head")
    head.configure(*HEAD, N1, "SlurmUser=slurm", *lines)
    head.run("slurmctld").ok()
    return head


@test(sizes="ci full", prolog=False)
def test_backup_where_root_is_refused(t):
    head = start_controller(t, "StateSaveLocation=/var/lib/state")
    # On a real host, root can look for the key for tokens there.
    head.run("chmod 755 /var/lib/state").ok()
    for mode in ("1777", "700"):
        export = "/var/lib/export" + mode
        head.run("install -d -o slurm -m %s %s" % (mode, export)).ok()
        head.run("MUSTER_BACKUP_KEYS=no %s%s/head 1" % (SQUASHED + ROTATE, export)).ok()
        head.run(SQUASHED + "ls %s/head" % export).refused("Permission denied")
        head.run("cd %s/head && mv muster-* muster-20200101T000000Z" % export).ok()
        head.run("%s%s/head 1" % (SQUASHED + ROTATE, export)).ok()
        backup, = head.run("ls -d %s/head/*" % export).ok().out.split()
        equal(head.run("stat -c %%U:%%a %s/files.tar.gz" % backup).ok().out, "slurm:600\n", "the owner and mode of the keys")
    head.run(SQUASHED + "muster restore %s /var/lib/restored --name head" % backup).ok()

    secret = head.read("/etc/muster/keys/cluster.secret")
    head.stop("slurmctld")
    head.run("rm /etc/muster/keys/cluster.secret").ok()
    head.run(SQUASHED + "muster restore %s --keys" % backup).refused("another account can write", "--trust-owner")
    head.run(SQUASHED.replace(",-chown,-fowner", "") + "muster restore %s --keys --trust-owner" % backup).ok()
    equal(head.read("/etc/muster/keys/cluster.secret"), secret, "the restored key")


@test(prolog=False)
def test_metric_of_backups_with_keys(t):
    address, metric = 9341, "muster_last_key_backup_timestamp_seconds"
    head, began = start_controller(t, "MusterMetrics=127.0.0.1:%d" % address), int(time.time())
    head.run("truncate -s 65M /etc/slurm/large && " + ROTATE + "/var/lib/backup 2").refused("lacks the keys")
    check(int(series(address)["muster_last_backup_timestamp_seconds"]) >= began, "the state was not saved")
    equal(series(address).get(metric), "0", "the metric after a backup without keys")
    head.run("rm /etc/slurm/large && muster backup /var/lib/backup/whole --keys").ok()
    equal(head.run("stat -c %U:%a /var/lib/backup/whole/files.tar.gz").ok().out, "root:600\n", "the owner and mode of the keys")
    # The controller reuses a page of metrics for a moment.
    wait_until("the backup with keys in the metrics", 30, lambda: int(series(address)[metric]) >= began)
    saved = series(address)[metric]
    head.stop("slurmctld")
    head.run("slurmctld").ok()
    equal(series(address)[metric], saved, "the metric after a restart")
