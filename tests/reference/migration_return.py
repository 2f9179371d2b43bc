"""The return from the pilot and from the switch, with Muster's controller dead and the package mirror gone."""
from harness import check, equal
from migration_site import MUSTER

BROKEN = "GPU 0 has ECC errors"


def lose_controller_and_mirror(site):
    site.output("systemctl mask --runtime musterd; systemctl kill --signal=KILL musterd; systemctl stop musterd")
    site.run(MUSTER + "scontrol ping", "root", login=False).refused()
    site.remove_mirror()


def check_slurm_works(site):
    site.check_nodes_are_as_they_were()
    site.wait_for_nodes()
    ran = site.run("type -P srun; srun -Q -N2 hostname | sort", "bob").ok()
    equal(ran.out.split(), ["/usr/bin/srun", *site.nodes], "a job in a new shell")


def from_pilot(site):
    site.stop_neighbors(["n1"])
    site.step("pilot")
    site.step("node", host="n1")
    equal(site.output("dpkg-query -Wf '${db:Status-Status}' site-health", host="n1"), "installed", "the site's package under Muster")
    site.step("hand-over")
    site.run("sbatch --wrap 'touch started; until [ -e finish ]; do sleep 3; done; touch finished'", "bob").ok()
    site.wait_for("ls started", "started", "bob", "n1")
    site.output(MUSTER + "scontrol update NodeName=n1 State=DRAIN Reason='%s'" % BROKEN)
    site.wait_for("grep -rlF '%s' /var/spool/muster >/dev/null && echo known" % BROKEN, "known", host="n1")
    lose_controller_and_mirror(site)

    site.step("hand-back")
    site.refused_step("node-back", "still has jobs in Muster", "n1")
    site.output("touch finish", "bob", "n1")
    site.wait_for("ls finished", "finished", "bob", "n1")
    site.wait_for("muster-agent --list-jobs /var/spool/muster/n1 | grep -c busy", "0", host="n1")
    site.step("node-back", host="n1")
    equal(site.output("sinfo -hN -p batch -t drain -o '%N %E'"), "n1 " + BROKEN, "the drained nodes in Slurm")
    site.output("scontrol update NodeName=n1 State=RESUME")
    site.check_neighbor("n2")
    check_slurm_works(site)


def from_switch(site):
    site.connect_mirror()
    site.output("systemctl unmask --runtime musterd; systemctl start musterd")
    site.stop_neighbors(["n2"])
    site.step("everybody")
    site.switch_nodes("node", site.nodes)
    ran, waiting = site.output("sbatch --parsable --wrap 'echo ran >>runs'; sbatch --parsable -b now+1day --wrap 'echo waited >>runs'",
                               "carol").split()
    site.step("close", login=True)
    site.step("finish", login=True)
    site.wait_for(MUSTER + "sacct -nXP -o State -j " + ran, "COMPLETED")
    lose_controller_and_mirror(site)

    site.start_slurm()
    site.step("hand-back")
    report = site.step("return-alone")
    site.switch_nodes("node-back", site.nodes)
    # The homes are on NFS with root_squash.
    check("Job %s: returned held (carol): it may have run" % ran in report, "the job that has run is not named: %s", report)
    site.step("remove")
    site.output("scontrol update JobId={0} StartTime=now; scontrol release {0}".format(waiting), "carol")
    site.wait_for("squeue -h -o '%i %r'", ran + " JobHeldUser")
    equal(site.output("cat runs", "carol").split(), ["ran", "waited"], "the runs of the moved jobs")
    check_slurm_works(site)


STAGES = (from_pilot, from_switch)
