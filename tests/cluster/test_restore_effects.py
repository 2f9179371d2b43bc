"""A restore harms neither the results of the jobs that it forgets nor the other users of its host."""
from harness import equal, test
from test_dynamic import start_head
from test_first_start import HEAD, N1


@test(prolog=False)
def test_restore_changes_no_mode(t):
    """A directory's ctime shows even a change that was undone."""
    _, head = start_head(t, *HEAD, N1, "StateSaveLocation=/var/lib/state")
    head.run("cd /etc/slurm && mkdir -p 'site[1]/kept' && mkdir -m 751 'site[1]/kept/lost' && echo text >'site[1]/kept/lost/file'").ok()
    head.run("muster backup /var/lib/backup --keys").ok()
    head.stop("slurmctld")
    head.run("rm -r /etc/slurm/site*/kept/lost /var/lib/state && mkdir -m 750 /var/lib/state").ok()
    describe = "stat -c '%n %a %z' /etc /etc/muster /etc/slurm/site* && stat -c %a /var/lib/state"
    before = head.run(describe).ok().out
    head.run("muster restore /var/lib/backup --keys && muster restore /var/lib/backup /var/lib/state --name head").ok()
    equal(head.run(describe).ok().out, before, "the directories that existed")
    equal(head.run("cd /etc/slurm/site*/kept/lost && stat -c %a . && cat file").ok().out, "751\ntext\n", "the restored directory")
