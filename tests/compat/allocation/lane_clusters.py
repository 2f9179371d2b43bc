"""The clusters of tests/compat/clusters.py, divided into lanes, and the run of allocation cases on them."""
import collections
import ctypes
import os
import struct
import types
from multiprocessing import Pipe

import clusters
import execute
import harness
import observe

BATCH = 250  # cases between two reads of the accounting


def directives(lanes):
    given = collections.defaultdict(list, accounts=["none"])
    for lane in lanes:
        nodes, memory, topology = observe.HARDWARE[lane.hardware]
        given["nodes"].append("%d Sockets=%d CoresPerSocket=%d ThreadsPerCore=%d RealMemory=%d Gres=gpu:a:4" % (nodes, *topology, memory))
        given["conf"].append(f"PartitionName={lane.name} Nodes={','.join(lane.nodes)} MaxTime=INFINITE State=UP")
    given["conf"] += ["TaskPlugin=task/affinity", "AccountingStorageEnforce=", "JobAcctGatherType=", "PriorityType=priority/basic"]
    given["slurm-conf"] += ["ProctrackType=proctrack/pgid", "MinJobAge=30"]
    return given


def skip_affinity_calls():
    """Makes sched_setaffinity() succeed without effect in this process and its children: slurmd binds tasks to CPUs that the host lacks."""
    number = {"x86_64": 203, "aarch64": 122}[os.uname().machine]
    load_number, jump_if_equal, give, errno_0, allow = 0x20, 0x15, 0x06, 0x50000, 0x7fff0000
    program = [(load_number, 0, 0, 0), (jump_if_equal, 0, 1, number), (give, 0, 0, errno_0), (give, 0, 0, allow)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *row) for row in program))
    set_seccomp, filter_mode = 22, 2
    result = ctypes.CDLL(None).prctl(set_seccomp, filter_mode, struct.pack("HP", len(program), ctypes.addressof(code)), 0, 0)
    harness.check(result == 0, "cannot install a seccomp filter")


class Lanes:
    """Each node has four GPUs. On nodes with SMT gres.conf places two at each socket; on the others it does not say where they are."""

    def __init__(self, lanes):
        super().__init__(directives(lanes))
        self.lanes = lanes
        self.topology = {node: observe.HARDWARE[lane.hardware].topology for lane in lanes for node in lane.nodes}

    def gres_conf(self):
        lines = []
        for node, (sockets, cores, threads) in self.topology.items():
            harness.check(len(harness.local.stand_in_devices(clusters.DIR, node, 4)) == 4, "this kernel has too few devices for 4 GPUs")
            files = f"NodeName={node} Name=gpu Type=a File={clusters.DIR}/dev/{node}-gpu"
            placed = [f"{files}[{2 * s}-{2 * s + 1}] Cores={s * cores}-{(s + 1) * cores - 1}\n" for s in range(sockets)]
            lines += placed if threads > 1 else [files + "[0-3]\n"]
        return "".join(lines)


class Slurm(Lanes, clusters.Slurm):
    lane_count = 12  # It schedules once a second.

    def launch(self, program, *words):
        if program == "slurmd":
            self.environment["HWLOC_SYNTHETIC"] = "pack:%d numa:1 core:%d pu:%d" % self.topology[words[-1]]
        super().launch(program, *words)
        self.environment.pop("HWLOC_SYNTHETIC", None)

    def start_daemons(self):
        skip_affinity_calls()
        super().start_daemons()


class Muster(Lanes, clusters.Muster):
    lane_count = 6


def run_cases(cluster, cases):
    """({case: observation}, whether the cluster stayed healthy)"""
    from_child, to_parent = Pipe(duplex=False)

    def send_all(_):
        env = dict(cluster.environment, **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")})
        for first in range(0, len(cases), BATCH):
            to_parent.send(observe.observe_all(env, cluster.lanes, cases[first:first + BATCH]))

    no_file = types.SimpleNamespace(name="allocation", directives=cluster.directives, number=lambda _, default: default)
    child = execute.serve(cluster, no_file, send_all)
    to_parent.close()
    results = {}
    with from_child:
        try:
            while len(results) < len(cases):
                results.update(from_child.recv())
        except EOFError:
            pass
    return results, os.waitpid(child, 0)[1] == 0
