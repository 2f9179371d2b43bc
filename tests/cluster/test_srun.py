"""srun as an ordinary user's scripts call it, on two nodes."""
import re

from harness import USER, check, equal, test, wait_until


def sh(c, line):
    return c.run("sh", "-ec", line, user=USER)


def said(c, line):
    return sorted(sh(c, line).ok().out.splitlines())


@test()
def test_srun_files(t):
    """One file for all nodes loses nothing; labels in files; one task's output; /dev/stdout; a full disk."""
    c = t.cluster(controllers=1, nodes=2)
    both = "sh -c 'echo out; echo err >&2'"
    equal(said(c, "echo old >one; srun -Q -N2 -n4 -l -o one %s; cat one" % both), ["%d: %s" % (k, w) for k in range(4) for w in ("err", "out")], "one file")
    equal(said(c, "srun -Q -N2 -l -J x -o t%%t -e %%x.%%s %s; grep . t0 t1 x.0" % both), ["t0:0: out", "t1:1: out", "x.0:0: err", "x.0:1: err"], "files")
    equal(said(c, "echo a >in; echo b >more; srun -N2 -i in -o more --open-mode=append cat; cat more"), ["a", "a", "b"], "from a file to another's end")
    equal(said(c, "srun -N2 -n3 -o 1 printenv SLURM_PROCID"), ["1"], "one task's output")
    equal(said(c, "echo a | srun sh -c 'cat /dev/stdin >/dev/stdout'"), ["a"], "streams by their names")
    sh(c, "srun -o /no/such true").refused("Could not open stdout file")
    sh(c, "srun -o /dev/full echo a").refused("No space left")
