"""Line and branch coverage of a run, with clang's source-based coverage.

Each process maps its counters from a file, so they count even if it is killed, changes its user or leaves through _exit. gcov would
lose those processes, and with them most of the tests of faults."""
import collections
import glob
import json
import os
import shutil
import struct
import subprocess

from . import meson
from .settings import TOP

BUILD = os.path.join(TOP, "build-coverage")
COUNTERS = os.path.join(BUILD, "counters")
PAGES = os.path.join(BUILD, "html")
FOLDERS = ("proto", "log", "sched", "exec", "query", "cli")
# llvm-cov names a source file BUILD/../PATH, and a generated one BUILD/PATH.
NOT_PRODUCT = r"^/usr/include/|/\.\./tests/|/%s/[^.]" % os.path.basename(BUILD)
MEASURES = ("lines", "branches", "functions")
# %m gives each program one file, which its processes share. %c maps that file.
PROFILE = "-fprofile-instr-generate=%s/%%m%%c.profraw" % COUNTERS
COMPILE = [PROFILE, "-fcoverage-mapping", "-fprofile-update=atomic", "-mllvm", "-runtime-counter-relocation"]
ACL_VERSION, ACL_USER_OBJ, ACL_GROUP_OBJ, ACL_OTHER = 2, 0x01, 0x04, 0x20


def configure():
    """Returns the instrumented tree."""
    options = ["-Doptimization=0", "-Ddebug=false", "-Dc_args=%r" % COMPILE, "-Dc_link_args=%r" % [PROFILE]]
    return meson.Tree(BUILD, options, {"CC": "clang"})


def reset_counters():
    """The default ACL lets every user of the tests write to a file of counters, whatever the umask of its creator."""
    shutil.rmtree(COUNTERS, ignore_errors=True)
    os.mkdir(COUNTERS)
    os.chmod(COUNTERS, 0o777)
    entries = b"".join(struct.pack("<HHi", tag, 0o6, -1) for tag in (ACL_USER_OBJ, ACL_GROUP_OBJ, ACL_OTHER))
    os.setxattr(COUNTERS, "system.posix_acl_default", struct.pack("<I", ACL_VERSION) + entries)


def run_tool(*command):
    return subprocess.run(command, check=True, text=True, capture_output=True).stdout


def format_table(files):
    """FILES is the list of that name in the output of llvm-cov export."""
    covered, total = collections.Counter(), collections.Counter()
    for file in files:
        folder = os.path.relpath(file["filename"], os.path.realpath(TOP)).split(os.sep)[0]
        for measure in MEASURES if folder in FOLDERS else ():
            for row in (folder, "all"):
                covered[row, measure] += file["summary"][measure]["covered"]
                total[row, measure] += file["summary"][measure]["count"]
    lines = ["coverage" + "".join("%20s" % measure for measure in MEASURES)]
    for row in (*FOLDERS, "all"):
        cells = ["%.1f %% of %6d" % (100 * covered[row, m] / max(total[row, m], 1), total[row, m]) for m in MEASURES]
        lines.append("%-8s" % row + "".join("%20s" % cell for cell in cells))
    return "\n".join(lines)


def report(tree, results):
    """Prints the coverage of each top-level folder, and writes a page for each source file."""
    os.chmod(COUNTERS, 0o700)
    merged = os.path.join(BUILD, "merged.profdata")
    built = [target["filename"][0] for target in tree.targets.values()
             if target["type"] in ("executable", "shared library", "shared module") and os.path.exists(target["filename"][0])]
    subject = ["-instr-profile", merged, *built[:1], *("-object=" + path for path in built[1:]),
               "-ignore-filename-regex", NOT_PRODUCT]
    shutil.rmtree(PAGES, ignore_errors=True)
    try:
        run_tool("llvm-profdata", "merge", "-o", merged, *glob.glob(os.path.join(glob.escape(COUNTERS), "*.profraw")))
        summary = json.loads(run_tool("llvm-cov", "export", "-summary-only", *subject))
        run_tool("llvm-cov", "show", "-format=html", "-output-dir", PAGES, *subject)
    except subprocess.CalledProcessError as failure:
        results.add("coverage report", "FAIL", output=failure.stderr)
        return
    print(format_table(summary["data"][0]["files"]))
    print("the lines of each file: %s/index.html" % PAGES)
