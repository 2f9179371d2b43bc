"""Signals that are sent faster than a node fetches its orders."""
import inject
from harness import equal, test, wait_until

# Real-time signals are queued, so the task sees a repeated one twice.
LISTEN = """#!/usr/bin/python3
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, range(40, 44))
print("ready", flush=True)
while True:
    print(signal.sigwaitinfo(range(40, 44)).si_signo, flush=True)
"""


@test()
def test_each_signal_reaches_the_task(t):
    c = t.cluster(nodes=1)
    job = c.sbatch("-o", "got", "--wrap", "srun /usr/bin/python3 " + c.script(LISTEN))

    def received():
        return c.run("cat", "got").out.split()

    wait_until("the task", 30, received)
    with inject.paused(c, "n1"):
        # In another order, STOP and CONT would leave the task stopped.
        for name in ("40", "41", "STOP", "41", "CONT", "42"):
            c.run("scancel", "-s", name, job).ok()
    wait_until("the last signal", 30, lambda: "42" in received())
    c.run("scancel", "-s", "43", job).ok()
    wait_until("a later signal", 30, lambda: "43" in received())
    equal(received(), ["ready", "40", "41", "41", "42", "43"], "the task's signals")
