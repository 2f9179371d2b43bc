"""libpmi.so and libpmi2.so. The expected lines are those of the same program with the libraries of Slurm 24.11, whose
libpmi2.so, however, cuts a value at a semicolon and has no key-value store outside a step."""
import os
import pathlib
import shutil
import subprocess

from harness import TOP, USER, check, equal, test, wait_until

FOUR = ("-N2", "-n4", "--ntasks-per-node=2")
SAYS = {
    1: ["%d of 4, universe 4, spawned 0, clique of 2 from %d, absent 4, [a=b; task %d ]" % (r, r & 2, 3 - r) for r in range(4)],
    2: ["%d of 4, size 4, ring %d of 4 between key-%d and key-%d, node key-%d, (vector,(0,2,2)), absent 14, 12 [a=b; task %d ]"
        % (r, r, (r - 1) % 4, (r + 1) % 4, r & 2, 3 - r) for r in range(4)],
}
ALONE = {1: "0 of 1, universe 1, spawned 0, clique of 1 from 0, absent 4, [a=b; task 0 ]",
         2: "0 of 1, size 1, ring 0 of 1 between key-0 and key-0, node key-0, (vector,(0,1,1)), absent 14, 12 [a=b; task 0 ]"}
# Loads the library as Intel MPI does, and uses its name service.
NAMES = """#!/usr/bin/python3
import ctypes as C, os
lib, rank, port = C.CDLL(os.environ["I_MPI_PMI_LIBRARY"]), C.c_int(), C.create_string_buffer(256)
assert lib.PMI_Get_rank(C.byref(rank)) == 1 and lib.PMI_Init(C.byref(rank)) == 0 and lib.PMI_Get_rank(C.byref(rank)) == 0
assert rank.value or lib.PMI_Publish_name(b"service", b"two\\nlines") == 0
lib.PMI_Barrier()
print(rank.value, lib.PMI_Lookup_name(b"service", port), port.value, lib.PMI_Lookup_name(b"other", port), flush=True)
lib.PMI_Barrier()
"""
# Four tasks put 9 MB together, which is more than other messages from srun may have.
LARGE_FENCE = """#!/usr/bin/python3
import ctypes as C, os
lib, store, value = C.CDLL(os.environ["I_MPI_PMI_LIBRARY"]), C.create_string_buffer(256), C.create_string_buffer(16000)
rank = int(os.environ["SLURM_PROCID"])
assert lib.PMI_Init(C.byref(C.c_int())) == 0 and lib.PMI_KVS_Get_my_name(store, 256) == 0
assert not any(lib.PMI_KVS_Put(store, b"%d.%d" % (rank, i), b"x" * 15000) for i in range(150))
print(lib.PMI_Barrier(), lib.PMI_KVS_Get(store, b"%d.149" % (3 - rank), value, 16000), len(value.value))
"""


def compile_probe(version, path, libraries, *more):
    subprocess.run(["cc", "-DPMI=%d" % version, "-I", TOP, "-o", path, TOP + "/tests/cluster/pmi_probe.c",
                    "-L", libraries, "-lpmi2" if version == 2 else "-lpmi", *more], check=True, umask=0o22)
    return path


def lines(ran):
    return sorted(ran.ok().out.splitlines())


@test()
def test_pmi_libraries(t):
    c = t.cluster(controllers=1, nodes=2, cpus=2)
    libraries = os.path.join(c.home, "lib")
    shutil.copytree(os.environ["MUSTER_BUILD"] + "/exec/pmi", libraries, symlinks=True, ignore=shutil.ignore_patterns("*.p"))
    probe = {version: compile_probe(version, "%s/probe%d" % (c.home, version), libraries, "-Wl,-rpath," + libraries) for version in SAYS}

    def srun(*words):
        return c.run("srun", *FOUR, *words, user=USER)

    for mpi in "none", "pmi2", "pmix":
        equal(lines(srun("--mpi=" + mpi, probe[1])), SAYS[1], "libpmi.so with --mpi=" + mpi)
    equal(lines(srun("--mpi=pmi2", probe[2])), SAYS[2], "libpmi2.so")
    for version, mpi in (1, "none"), (2, "pmi2"):
        twice = srun("--mpi=" + mpi, "sh", "-c", "$0 && setsid -w $0", probe[version])
        equal(lines(twice), sorted(SAYS[version] * 2), "two programs in each task")
        equal(lines(c.run(probe[version], user=USER)), [ALONE[version]], "outside a job")
        aborted = srun("--mpi=" + mpi, probe[version], "giving up")
        check(aborted.code and "giving up" in aborted.err and "task 1 aborted the step" in aborted.err, "after an abort: %r", aborted.err)
        equal((aborted.code, "fence" in aborted.err), ({1: 3, 2: 1}[version], False), "the abort's exit code, and a word of a fence")
        busy = srun("--mpi=" + mpi, "sh", "-c", "[ $SLURM_PROCID = 1 ] || exec sleep 1000; exec $0 alone", probe[version])
        equal(busy.code, aborted.code, "an abort while the other tasks compute")
    srun("sh", "-c", "[ $SLURM_PROCID = 1 ] || exec $0", probe[1]).refused("task 1 has already ended")

    inherited = c.run("env", "MUSTER_PMI_SOCKET=gone", "srun", probe[1], user=USER)
    equal(lines(inherited), [ALONE[1]], "a step of one task that was started from another step")
    names = c.run("env", "I_MPI_PMI_LIBRARY=%s/libpmi.so" % libraries, "srun", *FOUR, c.script(NAMES, "names"), user=USER)
    equal(lines(names), ["%d 0 b'two\\nlines' -1" % r for r in range(4)], "the name service")
    large = c.run("env", "I_MPI_PMI_LIBRARY=%s/libpmi.so" % libraries, "srun", *FOUR, c.script(LARGE_FENCE, "large"), user=USER)
    equal(lines(large), ["0 0 15000"] * 4, "a large fence without --mpi")


@test(sizes="ci full")
def test_libpmi_serves_only_tasks(t):
    c = t.cluster(controllers=1, nodes=1, cpus=2)
    libraries = os.environ["MUSTER_BUILD"] + "/exec/pmi"
    probe = compile_probe(1, t.dir + "/probe", libraries, "-Wl,-rpath," + libraries)
    task = "[ $SLURM_PROCID = 1 ] || echo $MUSTER_PMI_SOCKET >name; until [ -e gate ]; do sleep 0.1; done"
    c.run("sbatch", "-n2", "-o", "/dev/null", "--wrap", "srun sh -c '%s'" % task, user=USER).ok()
    path = pathlib.Path(c.home, "name")
    name = wait_until("the name of the socket", 30, lambda: path.exists() and path.read_text().strip())
    c.run("env", "MUSTER_PMI_SOCKET=" + name, probe).refused("the step daemon refused this process")
    pathlib.Path(c.home, "gate").touch()
