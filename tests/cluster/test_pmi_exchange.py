"""PMIx and PMI between nodes, with libpmix's and MPICH's own clients: what is fetched on demand, large and partial fences, and failures."""
import subprocess

from harness import USER, check, equal, test
from test_containers import bundle, nothing_left, oci, runtime
from test_mpi import WIRE

# Runs its argument as Python, with functions that wrap the PMIx client library.
PMIX = """#!/usr/bin/python3
import ctypes as C, random, sys
lib = C.CDLL("libpmix.so.2", C.RTLD_GLOBAL)
BOOL, BYTE_OBJECT, GLOBAL, INFO_BYTES = 1, 27, 3, 1024
class Proc(C.Structure):
    _fields_ = [("nspace", C.c_char * 256), ("rank", C.c_uint32)]
class Value(C.Structure):
    _fields_ = [("type", C.c_uint16), ("bytes", C.c_void_p), ("size", C.c_size_t), ("rest", C.c_char * 64)]
def name(status):
    # The numbers are standard; the texts of PMIx_Error_string differ between versions.
    return {0: "SUCCESS", -25: "UNREACHABLE", -46: "NOT-FOUND", -47: "NOT-SUPPORTED"}.get(status, str(status))
def put(key, data):
    value = Value(BYTE_OBJECT, C.cast(data, C.c_void_p), len(data))
    assert lib.PMIx_Put(GLOBAL, key.encode(), C.byref(value)) == 0 and lib.PMIx_Commit() == 0
def get(of, key):
    value = C.POINTER(Value)()
    status = lib.PMIx_Get(C.byref(Proc(me.nspace, of)), key.encode(), None, C.c_size_t(0), C.byref(value))
    return name(status) if status else C.string_at(value[0].bytes, value[0].size)
def fence(ranks=(), collect=False):
    info, procs = C.create_string_buffer(INFO_BYTES), (Proc * len(ranks))(*(Proc(me.nspace, r) for r in ranks))
    lib.PMIx_Info_load(info, b"pmix.collect", C.byref(C.c_bool(collect)), BOOL)
    return name(lib.PMIx_Fence(procs if ranks else None, C.c_size_t(len(ranks)), info, C.c_size_t(1)))
def say(*words):
    sys.stdout.write(" ".join(map(str, (rank,) + words)) + "\\n")
    sys.stdout.flush()
me = Proc()
status = lib.PMIx_Init(C.byref(me), None, C.c_size_t(0))
assert status == 0, name(status)
rank = me.rank
exec(sys.argv[1])
lib.PMIx_Finalize(None, C.c_size_t(0))
"""
ON_DEMAND = "put('k', b'of %d' % rank); fence(); say(get((rank + 2) % 4, 'k').decode()); fence()"
ON_DEMAND_SAYS = ["0 of 2", "1 of 3", "2 of 0", "3 of 1"]
# The fields of the ring and the name service are those that Debian's libpmi2 sends and reads.
PMI2 = WIRE[:WIRE.index('assert ask("cmd=kvs-put')] + """
for turn in "ab":
    ring = ask("cmd=ring;ring-count=1;ring-left={0}{1};ring-right={0}{1};".format(turn, rank))
    assert ring["ring-count"] == str(rank), ring
    assert (ring["ring-left"], ring["ring-right"]) == (turn + str((rank - 1) % size), turn + str((rank + 1) % size)), ring
if rank == 0:
    assert ask("cmd=name-publish;name=service;port=a;;b;infokeycount=0;")["rc"] == "0"
    assert ask("cmd=name-publish;name=service;port=again;infokeycount=0;")["rc"] != "0"
    assert ask("cmd=spawn;ncmds=1;preputcount=0;subcmd=true;maxprocs=1;argc=0;")["rc"] != "0"
ask("cmd=kvs-fence;")
assert ask("cmd=name-lookup;name=service;infokeycount=0;")["value"] == "a\\0b"
ask("cmd=kvs-fence;")
if rank == size - 1:
    assert ask("cmd=name-unpublish;name=service;infokeycount=0;")["rc"] == "0"
for k in range(50):  # 12 MB in all
    assert ask("cmd=kvs-put;key=big-%d-%d;value=%s;" % (rank, k, str(rank) * 60000))["rc"] == "0"
ask("cmd=kvs-fence;")
assert ask("cmd=kvs-get;key=big-%d-49;" % ((rank + 2) % size))["value"] == str((rank + 2) % size) * 60000
assert ask("cmd=name-lookup;name=service;infokeycount=0;")["rc"] != "0"
print(rank, "done", flush=True)
"""
MPICH = """#!/usr/bin/python3
import ctypes as C, os
lib = C.CDLL("libmpich.so.12", C.RTLD_GLOBAL)
WORLD, SELF, INFO_NULL, ERRORS_RETURN = 0x44000000, 0x44000001, 0x1c000000, 0x54000001
lib.MPI_Init(None, None)
for comm in WORLD, SELF:
    lib.MPI_Comm_set_errhandler(comm, ERRORS_RETURN)
first, port = os.environ["PMI_RANK"] == "0", C.create_string_buffer(256)
assert not first or lib.MPI_Publish_name(b"service", INFO_NULL, b"the-port") == 0
lib.MPI_Barrier(WORLD)
if not first:
    print(lib.MPI_Lookup_name(b"service", INFO_NULL, port), port.value.decode(),
          lib.MPI_Lookup_name(b"other", INFO_NULL, port) != 0, flush=True)
lib.MPI_Barrier(WORLD)
assert not first or lib.MPI_Unpublish_name(b"service", INFO_NULL, b"the-port") == 0
lib.MPI_Finalize()
"""
# A PMI-1 request to spawn two programs, and a command after it.
SPAWN = """#!/bin/bash
ask() { printf "$1" >&$PMI_FD; read -r -u $PMI_FD line; echo "$line"; }
ask 'cmd=init pmi_version=1 pmi_subversion=1\\n' >/dev/null
block='mcmd=spawn\\nnprocs=1\\nexecname=true\\ntotspawns=2\\nspawnssofar=N\\nargcnt=0\\npreput_num=0\\ninfo_num=0\\nendcmd\\n'
ask "${block/N/1}${block/N/2}"
ask 'cmd=get_appnum\\n'
"""
FOUR = ("-N2", "-n4", "--ntasks-per-node=2")


def lines(ran):
    return sorted(ran.ok().out.splitlines())


@test(sizes="ci full")
def test_pmix_exchange(t):
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    client = c.script(PMIX, "client")

    def run(code):
        return c.run("srun", "--mpi=pmix", *FOUR, client, code, user=USER)

    equal(lines(run(ON_DEMAND)), ON_DEMAND_SAYS, "values of another node after a fence that collects nothing")
    equal(lines(run("put('k', b'x'); fence(collect=True); say(get((rank + 2) % 4, 'absent')); fence()")),
          ["%d NOT-FOUND" % r for r in range(4)], "a key that was never put")
    pairs = "put('k', b'of %d' % rank); say(fence([rank % 2, rank % 2 + 2], True), get(rank ^ 2, 'k').decode()); fence()"
    equal(lines(run(pairs)), [line.replace(" ", " SUCCESS ", 1) for line in ON_DEMAND_SAYS], "two fences of two tasks each")
    large = "data = lambda r: random.Random(r).randbytes(5 << 20); put('k', data(rank))\n"
    large += "say(fence(collect=True), get(rank ^ 2, 'k') == data(rank ^ 2)); fence()"
    equal(lines(run(large)), ["%d SUCCESS True" % r for r in range(4)], "a fence of 20 MiB")
    spawn = "say(name(lib.PMIx_Spawn(None, C.c_size_t(0), None, C.c_size_t(0), None)))"
    equal(lines(run(spawn)), ["%d NOT-SUPPORTED" % r for r in range(4)], "spawn")
    # The tasks of the second node end without doing their part.
    equal(lines(run("rank == 0 and say(fence([0, 2]), get(3, 'k'))")), ["0 UNREACHABLE NOT-FOUND"], "requests to tasks that have ended")
    run("rank < 2 and fence()").refused("tasks wait in a PMI fence, but those on n2 have already ended")


@test()
def test_pmi_ring_and_names(t):
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    ran = c.run("srun", "--mpi=pmi2", *FOUR, c.script(PMI2, "pmi2"), user=USER)
    equal(lines(ran), ["%d done" % r for r in range(4)], "ring, name service and a large fence")
    check("task 0 asked to spawn processes" in ran.err, "no message about spawn: %r", ran.err)
    equal(c.run("srun", "--mpi=pmi2", c.script(SPAWN, "spawn"), user=USER).ok().out.splitlines(),
          ["cmd=spawn_result rc=-1 msg=not_supported", "cmd=appnum appnum=0"], "the replies to a PMI-1 spawn and the next command")
    equal(lines(c.run("srun", "--mpi=pmi2", "-N2", c.script(MPICH, "mpich"), user=USER)), ["0 the-port True"], "MPICH's name service")
    wire = c.script(WIRE, "wire")
    ran = c.run("srun", "--mpi=pmi2", "-N1", "-n2", "sh", "-c", "[ $PMI_RANK = 1 ] || exec " + wire, user=USER)
    ran.refused("task 1 has already ended")


@test(sizes="ci full")
def test_pmi_in_containers(t):
    path = bundle(t)
    begin = runtime(t, path)
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    subprocess.run(["cp", c.script(WIRE, "wire"), c.script(PMIX, "client"), path + "/rootfs/inside"], check=True)
    wire_says = ["%d (vector,(0,2,2)) %d" % (k, k | 1) for k in range(4)]

    def run(mpi, *words):
        return lines(c.run("srun", "--mpi=" + mpi, *FOUR, "--container=" + path, *words, user=USER))

    for whole in True, False:
        kept = oci(c, t, begin, whole=whole)
        equal(run("pmi2", "/inside/wire"), wire_says, "PMI-2 with " + ("run" if whole else "create and start"))
        equal(run("pmix", "/inside/client", ON_DEMAND), ON_DEMAND_SAYS, "PMIx with " + ("run" if whole else "create and start"))
    oci(c, t, begin, more='RunTimeRun="%s--root=%s/%%U run --preserve-fds=%%f -b %%b %%n.%%u.%%j.%%s.%%t; exit"\n' % (begin, kept))
    equal(run("pmi2", "/inside/wire"), wire_says, "PMI-2 with a list of commands")
    equal(run("none", "sh", "-c", "[ -e /dev/fd/3 ] || echo closed"), ["closed"] * 4, "descriptor 3 without PMI")
    nothing_left(c, kept)
