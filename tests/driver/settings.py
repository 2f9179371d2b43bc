"""The environment that tests run in."""
import os
import subprocess
import sys

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# Variables that a site's Slurm or MPI sets, and that would change what the commands do.
SITE_PREFIXES = ("SLURM", "SBATCH_", "SALLOC_", "SRUN_", "SQUEUE_", "SINFO_", "SCANCEL_", "SCONTROL_", "SACCT", "SDIAG_", "SSHARE_",
                 "SPRIO_", "SSTAT_", "SREPORT_", "SBCAST_", "SATTACH_", "MUSTER_CONF", "PMI", "OMPI_", "HYDRA_", "CUDA_VISIBLE_DEVICES")


def read_text(path):
    """A table in the checkout."""
    try:
        with open(os.path.join(TOP, path), encoding="utf-8-sig") as table:
            return table.read()
    except UnicodeError:
        sys.exit("%s is not in UTF-8; save it in that encoding" % path)
    except OSError as error:
        sys.exit("cannot read %s: %s; restore it from git" % (path, error.strerror))


def read_lines(path):
    """Without comments and empty lines."""
    return [line for line in map(str.strip, read_text(path).splitlines()) if line and not line.startswith("#")]


def sizes(column):
    """The rows of tests/sizes for one column, by name."""
    index = {"fast": 1, "ci": 2, "full": 3, "long": 4}[column]
    rows = [line.split() for line in read_lines("tests/sizes")]
    return {row[0]: int(row[index]) for row in rows}


def read_table(path):
    """The rows of a file in the checkout whose cells are separated by `|`."""
    return [[cell.strip() for cell in line.split("|")] for line in read_lines(path)]


def size_variables(column):
    return {"MUSTER_SIZE_" + name.upper(): str(value) for name, value in sizes(column).items()}


def apply(size, seed, counts=None):
    """Sets this process's environment. COUNTS is the column of tests/sizes, if it is not SIZE."""
    for name in [name for name in os.environ if name.startswith(SITE_PREFIXES)]:
        del os.environ[name]
    for name, default in (("MUSTER_BUILD", "build"), ("MUSTER_BUILD_SAN", "build-san")):
        os.environ[name] = os.path.abspath(os.environ.get(name, os.path.join(TOP, default)))
    os.environ.update(size_variables(counts or size), MUSTER_TEST_SIZE=size, MUSTER_TEST_SEED=str(seed), PYTHONDONTWRITEBYTECODE="1",
                      MUSTER_TEST_COUNTS=counts or size,
                      ASAN_OPTIONS="handle_sigill=1:detect_leaks=1:abort_on_error=0:detect_odr_violation=0",
                      UBSAN_OPTIONS="print_stacktrace=1:halt_on_error=1")


def has_programs(build):
    """BUILD is Meson's build directory, or an installed tree."""
    layouts = (("log/ctld/musterd", "exec/muster-agent", "cli/muster"), ("sbin/musterd",))
    return any(all(os.path.exists(os.path.join(build, program)) for program in layout) for layout in layouts)


def require_build():
    """Ends a runner before its first test if the programs have not been built."""
    build = os.environ.get("MUSTER_BUILD") or os.path.join(TOP, "build")
    if not has_programs(build):
        sys.exit("there is no finished build in %s; tests/run builds one in build, and MUSTER_BUILD selects another" % build)


def needed_directories():
    """What a test must still see if it lies below /tmp: the checkout, its repository, the builds, and Python."""
    git = subprocess.run(["git", "rev-parse", "--git-common-dir"], cwd=TOP, text=True, capture_output=True).stdout.strip()
    named = [value for name, value in os.environ.items() if name.startswith("MUSTER_") and os.path.isabs(value)]
    return [os.path.dirname(TOP), TOP, os.path.join(TOP, git), sys.prefix] + named
