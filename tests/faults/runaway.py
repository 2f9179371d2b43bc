"""An ordinary user who repeats a command as fast as possible. The campaign and a benchmark share these loops."""
import contextlib
import os
import pwd
import signal
import subprocess
import tempfile

from harness import local

USER = "games"
SUBMIT = "sbatch -J fault -o /dev/null"
# $job is a held job of the user's, $text has 14 KB, and $i counts the rounds. One scontrol serves a hundred lines, which is faster than
# a process for each.
COMMANDS = {
    "update": 'seq 100 | sed "s/.*/update jobid=$job comment=$i-&-$text/" | scontrol',
    "hold": 'seq 50 | sed "s/.*/release $job\\\\nuhold $job/" | scontrol',
    "denied": 'yes "update nodename=n1 state=drain reason=x" | head -n 100 | scontrol',
    "submit": SUBMIT + ' --begin=now+1hour --wrap "true $i $text"',
    "submit large": '{ echo "#!/bin/sh"; head -c 2000000 /dev/urandom | base64; } | %s -H' % SUBMIT,
    "submit many": "muster bench submit -c 16 -n 2000",
    "submit and cancel": SUBMIT + " -H --array=0-999 --wrap true; scancel --me --name=fault",
    "dependency": 'job=$(%s --parsable -d afterany:$job --wrap true || echo $job)' % SUBMIT,
    "test only": SUBMIT + " --test-only -N2 --wrap true",
    "short jobs": "srun -J fault --mem=16 true",
    "wait": 'for k in 1 2 3 4 5 6 7 8; do timeout 3 muster wait $job & done; wait',
    "queue": "squeue -a -t all; sprio; sshare -a",
    "history": "sacct -a -S 1970-01-01 -o ALL; squeue --at now-1; muster why $job",
}
LOOP = """text=$(head -c 7000 /dev/urandom | od -An -tx1 -v | tr -d ' \\n')
i=0
while :; do
    if { %s; } >/dev/null 2>&1; then printf +; else printf -; fi
    i=$((i + 1))
done"""


@contextlib.contextmanager
def repeating(cluster, names, job):
    """Runs one loop for each of NAMES. Gives a function that returns a + for each round that has succeeded, and a - for each other."""
    become = ["setpriv", "--reuid", USER, "--regid", str(pwd.getpwnam(USER).pw_gid), "--clear-groups"]
    with tempfile.TemporaryFile("a+b") as rounds:
        loops = [subprocess.Popen([*become, "sh", "-c", LOOP % COMMANDS[name]], env=dict(local.environment(cluster.c), job=str(job)),
                                  cwd=cluster.home, stdin=subprocess.DEVNULL, stdout=rounds, start_new_session=True) for name in names]
        try:
            yield lambda: os.pread(rounds.fileno(), os.fstat(rounds.fileno()).st_size, 0).decode()
        finally:
            for loop in loops:
                os.killpg(loop.pid, signal.SIGKILL)
                loop.wait()
