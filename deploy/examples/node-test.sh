#!/bin/sh
# A MusterNodeTest for GPU nodes. It runs dcgmi diag and nccl-tests where they are installed, and fails a node whose
# bandwidth is well below that of its peers: the nodes with the same GPUs that have passed in the last week.
# The figures are kept in the AdminComment of the test's job, where sacct finds them. See muster-repair(7).
DIAG_LEVEL=2       # dcgmi diag -r
LEAST_PERCENT=90   # of the peers' median
LEAST_PEERS=3      # with fewer, any figure passes
SIZES="-b 512M -e 2G -f 2"
PATH=/opt/muster/bin:$PATH # where the tar file's commands are, if you use it

note() {
    echo "$1"
    scontrol update jobid="$SLURM_JOB_ID" AdminComment="$1"
}

fail() {
    note "$1"
    exit 1
}

# Exit code 126 says that the test could not run, which causes no repair.
cannot_run() {
    note "$1"
    exit 126
}

# check_status STATUS WHAT: a program that lacks a library exits with 127.
check_status() {
    case $1 in
    0) ;;
    126 | 127) cannot_run "$2 could not be started (exit code $1)" ;;
    *) fail "$2 exited with $1" ;;
    esac
}

installed() {
    command -v "$1" >/dev/null
}

# Prints the median of figure $1 over the peers, each with its latest test. Prints nothing if there are too few.
peer_median() {
    passed=$(sacct -X -n -P --user=root --name=node-test --state=COMPLETED -S now-7days -E now -o AdminComment) || return
    printf '%s\n' "$passed" |
        awk -v node="$MUSTER_TEST_NODE" -v kind="$kind" -v name="$1" '
            $1 != node && $2 == kind { for (i = 3; i < NF; i += 2) if ($i == name) latest[$1] = $(i + 1) }
            END { for (peer in latest) print latest[peer] }' |
        sort -n | awk -v least="$LEAST_PEERS" '{ value[NR] = $1 } END { if (NR >= least) print value[int((NR + 1) / 2)] }'
}

# measure NAME COMMAND...: runs a program of nccl-tests, and judges its bus bandwidth in GB/s.
measure() {
    name=$1
    shift
    output=$("$@" 2>&1)
    status=$?
    echo "$output"
    check_status "$status" "the $name all-reduce"
    figure=$(echo "$output" | sed -n 's/.*Avg bus bandwidth *: *\([0-9.]*\).*/\1/p' | head -n 1)
    [ -n "$figure" ] || fail "the $name all-reduce printed no bandwidth"
    median=$(peer_median "$name") || cannot_run "sacct could not list the tests of the peers"
    if awk -v figure="$figure" -v median="$median" -v least="$LEAST_PERCENT" \
        'BEGIN { exit !(100 * figure < least * median) }'; then
        fail "the $name all-reduce reached $figure GB/s, and $median GB/s on its peers"
    fi
    figures="$figures $name $figure"
}

gpus=${SLURM_GPUS_ON_NODE:-0}
if [ "$gpus" = 0 ]; then
    echo "$MUSTER_TEST_NODE has no GPUs to test"
    exit 0
fi
# Slurm's commands would find no peers, and note() would change one of Slurm's jobs.
if [ "$(sacct -X -n -P -j "$SLURM_JOB_ID" -o JobName)" != "$SLURM_JOB_NAME" ]; then
    echo "sacct does not find job $SLURM_JOB_ID. Put Muster's commands first in the PATH of $0."
    exit 126
fi
kind="${gpus}x$(nvidia-smi --query-gpu=name --format=csv,noheader 2>/dev/null | head -n 1 | tr ' ' _)"
figures=

if installed dcgmi; then
    dcgmi group -l >/dev/null || cannot_run "dcgmi cannot reach nv-hostengine; start the service nvidia-dcgm"
    dcgmi diag -r "$DIAG_LEVEL"
    check_status $? "dcgmi diag -r $DIAG_LEVEL"
fi
# shellcheck disable=SC2086
if installed all_reduce_perf && [ "$gpus" -gt 1 ]; then
    measure local all_reduce_perf $SIZES -g "$gpus"
fi
# This is nccl-tests built with MPI=1 NAME_SUFFIX=_mpi.
# shellcheck disable=SC2086
if installed all_reduce_perf_mpi && [ -n "$MUSTER_TEST_PARTNER" ]; then
    measure two-node srun --mpi=pmix --nodes=2 --ntasks-per-node=1 --whole all_reduce_perf_mpi $SIZES -g "$gpus"
fi
note "$MUSTER_TEST_NODE $kind$figures"
exit 0
