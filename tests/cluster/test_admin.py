"""An administrator's words do what they say and no more, or are refused."""
import os

from harness import USER, check, equal, test
from test_whatif import last


@test(build="plain")
def test_admin_reservations(t):
    c = t.cluster(controllers=1, nodes=1)
    part = c.run("sinfo", "-h", "-o", "%R").ok().out.split()[0]
    create = ["scontrol", "create", "reservation=r", "StartTime=2099-01-01", "Duration=60", "PartitionName=" + part]
    c.run(*create, "Users=root,-daemon").refused("daemon is not among those let in")
    c.run(*create, "Groups=-root").refused("not kept out")
    c.run(*create, "Users-=daemon,bin", "Flags=MAINT,DAILY").ok()
    update = ["scontrol", "update", "reservation=r"]
    for words, piece in ((["Users+=bin", "Users-=sys"], "Users=-daemon,-sys "), (["Flags=OVERLAP"], "Flags=MAINT,OVERLAP,DAILY "),
                         (["Flags=-DAILY,+LICENSE_ONLY"], "Flags=MAINT,OVERLAP,ANY_NODES ")):
        c.run(*update, *words).ok()
        shown = c.run("scontrol", "-o", "show", "reservation").ok().out
        check(piece in shown, "after %s: %s", words, shown)
    c.run(*update, "Duration-=90").refused("nothing would be left")
    c.run(*update, "NodeCnt+=1").refused("takes =")
    done = c.run("sbatch", "--test-only", "--reservation=r", "-t5", "--wrap", "true").ok()
    check("2099-01-01T00:00:00" in done.err + done.out, "when it would start: %s", done.err)
    c.run("sbatch", "--test-only", "--reservation=r", "-t90", "--wrap", "true").refused("ends before the job")
    c.run("scontrol", "delete", "reservation=r").ok()
    c.run("muster", "undo", last(c, "reservation_changed"), "--apply").ok()
    check("Users=-daemon,-sys " in c.run("scontrol", "show", "reservation").ok().out, "it is not made again")
