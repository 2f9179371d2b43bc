"""The size and the time-outs of the clusters under test, and the durations that lie around them, in seconds."""
MOST_NODES = 8
HEARTBEAT = 2
NODE_TIMEOUT = 16
OUTAGE_HOLD = 24
GPU_TIMEOUT = 10
GPU_GRACE = 3 * GPU_TIMEOUT
REQUEUE_DELAY = 4
MAX_BATCH_REQUEUE = 5
# Duration and weight. Between them lie an election (0.5 to 1), a stalled write (4), MessageTimeout (10), NODE_TIMEOUT, the end of
# OUTAGE_HOLD (40), and the limits of site programs and of fetching a script (60).
DURATIONS = {0.2: 22, 2: 26, 6: 20, 12: 12, 22: 16, 46: 1.2, 66: 0.5}
# A fault of this length must be reported, and must not block work if the cluster can tolerate it.
LASTING = 12
# How long a check waits for what must happen. A loaded machine only makes a run slower.
PATIENCE = 75
# How long an agent keeps an allocation for which no srun or salloc has asked (AGENT_CLAIM_USEC).
UNCLAIMED = 60
# How long after a repair a job may wait beside an idle node.
AFTER_REPAIR = 300


def may_time_out(silence, timeout):
    """Whether a silence can reach TIMEOUT. It starts at the last heartbeat, and TCP's back-off or a new connection prolongs it."""
    return HEARTBEAT + silence + min(silence, 10) + 1 >= timeout
