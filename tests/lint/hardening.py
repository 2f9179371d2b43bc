"""Reads the hardening of meson.build from every program and library that a build installs.

    hardening.py BUILD

Each property is first taken away from a sample, where the check must miss it."""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

FORTIFIED = "_FORTIFY_SOURCE"
# Property: (what readelf prints for it, the flag that gives it to the sample, the flag that takes it away).
PROPERTIES = {
    "position independence": (r"Type: +DYN", "-pie", "-no-pie"),
    "RELRO": (r"GNU_RELRO", "-Wl,-z,relro", "-Wl,-z,norelro"),
    "immediate binding": (r"\(FLAGS_1\) .* NOW\b", "-Wl,-z,now", "-Wl,-z,lazy"),
    "a stack that is not executable": (r"GNU_STACK .* RW +0x", "-Wl,-z,noexecstack", "-Wl,-z,execstack"),
    "the stack protector": (r" __stack_chk_fail\b", "-fstack-protector-strong", "-fno-stack-protector"),
    FORTIFIED: (r" __\w*printf_chk\b", "-D_FORTIFY_SOURCE=2", "-U_FORTIFY_SOURCE"),
    "stack clash protection": (None, "-fstack-clash-protection", "-fno-stack-clash-protection"),
}
# Other calls stay as they are where the compiler can prove them safe, so a small program may have no checked call.
ALWAYS_FORTIFIED = r" v?[fd]?printf\b"
SHOWN_BY_SYMBOLS = {"the stack protector", FORTIFIED}
SAMPLE = '#include <stdio.h>\nint main(int n, char **v) { char s[64]; snprintf(s, (size_t)n, "%d", n); return printf("%s%d", s, n); }\n'


def readelf(path, *options):
    return subprocess.run(["readelf", "--wide", *options, path], check=True, text=True, errors="replace", capture_output=True,
                          env=dict(os.environ, LC_ALL="C")).stdout


def missing(path):
    """The properties that the ELF file PATH lacks.

    One object is enough to bring a symbol, so the flags that gcc records with the debug information of each count too.
    The objects of libgcc are the compiler's own, and no flag of the build reaches them."""
    description = readelf(path, "--file-header", "--program-headers", "--dynamic", "--symbols")
    recorded = [line.split() for line in re.findall(r"GNU C\d+ .*", readelf(path, "--string-dump=.debug_str"))]
    recorded = [flags for flags in recorded if "-fbuilding-libgcc" not in flags]
    lacking = []
    for name, (pattern, flag, _) in PROPERTIES.items():
        leaves_no_trace = pattern is None or (name == FORTIFIED and not re.search(ALWAYS_FORTIFIED, description))
        is_shown = leaves_no_trace or re.search(pattern, description)
        is_recorded = not flag.startswith("-f") or all(flag in flags for flags in recorded)
        if not is_shown or not is_recorded:
            lacking.append(name)
    return lacking


def check_samples():
    with tempfile.TemporaryDirectory() as directory:
        for left_out in PROPERTIES:
            flags = [off if name == left_out else on for name, (_, on, off) in PROPERTIES.items()]
            subprocess.run(["gcc", "-O2", "-g1", "-fPIE", *flags, "-xc", "-"], input=SAMPLE, text=True, cwd=directory, check=True)
            found = missing(directory + "/a.out")
            if found != [left_out]:
                yield "a sample without %s is said to lack %s" % (left_out, found)


def introspect(build, what):
    return json.loads(pathlib.Path(build, "meson-info/intro-%s.json" % what).read_text())


def check_build(build):
    is_optimized = any(option["name"] == "optimization" and option["value"] != "0" for option in introspect(build, "buildoptions"))
    installed = [target["filename"][0] for target in introspect(build, "targets")
                 if target["installed"] and target["type"] in ("executable", "shared library", "shared module")]
    print("%d programs and libraries" % len(installed))
    if not installed:
        yield "%s installs no program" % build
    for path in installed:
        for name in missing(path):
            if is_optimized or name != FORTIFIED:
                yield "%s lacks %s; let its target take the flags of the top meson.build" % (os.path.relpath(path, build), name)


if __name__ == "__main__":
    if len(sys.argv) != 2 or not os.path.isdir(sys.argv[1] + "/meson-info"):
        sys.exit("usage: hardening.py BUILD, where BUILD is a build directory of Meson")
    sys.exit("\n".join([*check_samples(), *check_build(sys.argv[1])]) or None)
