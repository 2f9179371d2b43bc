"""The Debian packages: their contents, and their life under systemd in a guest. They are never installed on the host."""
import glob
import os
import pathlib
import re
import shutil
import subprocess

import debs
import guest
from harness import TOP, check, equal, test
from lint import hardening

FILES = {
    "muster-client": "usr/bin/sbatch usr/sbin/sackd usr/share/man/man5/slurm.conf.5.gz usr/share/man/man8/sackd.8.gz "
                     "usr/include/muster/slurm/spank.h usr/libexec/muster/cli-filter-lua5.1.module "
                     "usr/share/bash-completion/completions/sbatch lib/systemd/system/sackd.service etc/muster/keys etc/slurm",
    "muster-controller": "usr/sbin/slurmctld usr/libexec/muster/muster-filter "
                         "usr/libexec/muster/muster-history usr/share/man/man8/slurmctld.8.gz "
                         "lib/systemd/system/slurmctld.service etc/logrotate.d/muster-controller "
                         "usr/share/doc/muster-controller/libraft.notice.gz",
    "muster-node": "usr/sbin/slurmd usr/libexec/muster/muster-shepherd usr/libexec/muster/muster-pmix usr/share/man/man8/slurmd.8.gz "
                   "lib/systemd/system/slurmd.service etc/logrotate.d/muster-node usr/libexec/muster/muster-pam "
                   "usr/libexec/muster/muster-spank "
                   "usr/lib/*/libnss_slurm.so.2 "
                   "usr/libexec/muster/muster-x11 lib/*/security/pam_slurm_adopt.so usr/share/man/man8/pam_slurm_adopt.8.gz",
    "muster-web": "usr/sbin/muster-web usr/share/man/man8/muster-web.8.gz lib/systemd/system/muster-web.service "
                  "usr/share/muster/web/index.html",
}
LIBRARIES = {"muster-client": [], "muster-controller": ["libnng", "librocksdb"], "muster-node": ["libnng"],
             "muster-web": ["libnng"]}
SLURM_PACKAGES = {"muster-client": "slurm-client", "muster-controller": "slurmctld", "muster-node": "slurmd"}


def run(*command, **more):
    ran = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **more)
    check(ran.returncode == 0, "%s: exit code %d\n%s", " ".join(command), ran.returncode, ran.stdout[-3000:])
    return ran.stdout


def is_elf(path):
    return os.path.isfile(path) and not os.path.islink(path) and pathlib.Path(path).read_bytes().startswith(b"\x7fELF")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_package_contents(t):
    packages = debs.build()
    run("lintian", "--fail-on", "error", *packages.values())
    for name, path in packages.items():
        root = os.path.join(t.dir, name)
        run("dpkg-deb", "-x", path, root)
        if not os.path.exists(root + "/lib"):
            os.symlink("usr/lib", root + "/lib")  # As on the host: Debian 13's packages have only /usr/lib.
        missing = [f for f in FILES[name].split() if not any(map(os.path.exists, glob.glob(os.path.join(root, f))))]
        equal(missing, [], "missing from " + name)
        conflicts = run("dpkg-deb", "-f", path, "Conflicts").replace(",", " ").split()
        check(name == "muster-web" or SLURM_PACKAGES[name] in conflicts, "%s does not conflict with Slurm", name)
        libraries = re.findall("libraft|librocksdb|libnng|libjwt", run("dpkg-deb", "-f", path, "Depends"))
        equal(sorted(libraries), LIBRARIES[name], "the dependencies of " + name)
        # These programs are stripped and may be unoptimized, so only their headers can tell.
        for program in filter(is_elf, glob.glob(root + "/usr/**", recursive=True)):
            equal(set(hardening.missing(program)) - hardening.SHOWN_BY_SYMBOLS, set(), "the hardening that %s lacks" % program)
        for rules in glob.glob(root + "/etc/logrotate.d/*"):
            check("error" not in run("logrotate", "--debug", "--state", "/dev/null", rules), "logrotate rejects %s", rules)
    wrappers = run("dpkg-deb", "-c", *glob.glob(os.path.dirname(packages["muster-client"]) + "/muster-pbs-lsf_*.deb"))
    equal(sorted(re.findall(r"usr/bin/(\w+) -> muster", wrappers)), ["bjobs", "bkill", "bsub", "qdel", "qstat", "qsub"], "muster-pbs-lsf")
    drmaa, = glob.glob(os.path.dirname(packages["muster-client"]) + "/muster-drmaa_*.deb")
    run("lintian", "--fail-on", "error", drmaa)
    run("dpkg-deb", "-x", drmaa, t.dir + "/drmaa")
    with open(t.dir + "/drmaa/etc/ld.so.conf.d/muster-drmaa.conf") as f:
        for name in ("/usr/include/muster/drmaa.h", f.read().strip() + "/libdrmaa.so"):
            check(os.path.exists(t.dir + "/drmaa" + name), "%s is missing from muster-drmaa", name)
            check(not os.path.lexists(t.dir + "/muster-client" + name), "%s is in muster-client too", name)


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_node_only_build(t):
    """Hides the controller's and the tests' libraries, in this test's mount namespace. Size ci only configures."""
    for pattern in ("include/raft*", "include/rocksdb", "include/criterion", "include/uv*",
                    "lib/librocksdb*", "lib/*/librocksdb*", "lib/*/libraft*", "lib/*/libcriterion*",
                    "lib/*/pkgconfig/raft.pc", "lib/*/pkgconfig/criterion.pc", "local/lib/muster-libraft"):
        for path in glob.glob("/usr/" + pattern):
            if not os.path.islink(path):
                run("mount", *(["-t", "tmpfs", "none"] if os.path.isdir(path) else ["--bind", "/dev/null"]), path)
                t.after.append(lambda path=path: run("umount", path))
    source, prefix = os.path.join(t.dir, "source"), os.path.join(t.dir, "prefix")
    for name in debs.sources():
        os.makedirs(os.path.dirname(os.path.join(source, name)), exist_ok=True)
        shutil.copy2(os.path.join(TOP, name), os.path.join(source, name))
    refused = subprocess.run(["meson", "setup", "build"], cwd=source, capture_output=True, text=True)
    check(refused.returncode and "-Dcontroller=false" in refused.stdout, "the default build without libraft: %s", refused.stdout[-1000:])
    run("meson", "setup", "build", "-Dcontroller=false", "--buildtype=plain", "--prefix", prefix, cwd=source)
    if os.environ["MUSTER_TEST_SIZE"] == "full":
        run("meson", "install", "-C", "build", cwd=source)
        shutil.rmtree(source)
        equal(sorted(os.listdir(prefix + "/sbin")), ["muster-agent", "sackd", "slurmd"], "the installed daemons")
        check("NodeName=" in run(prefix + "/sbin/slurmd", "-C"), "slurmd -C does not describe this host")
        check(run(prefix + "/bin/sinfo", "-V").startswith("slurm 24.05"), "sinfo is not Muster's")


def repack(package, scratch, directory):
    """Writes a copy of PACKAGE with a higher version into DIRECTORY."""
    version = run("dpkg-deb", "-f", package, "Version").strip()
    run("dpkg-deb", "--raw-extract", package, scratch)
    run("sed", "-i", "s/%s/&.1/" % version, scratch + "/DEBIAN/control")
    run("dpkg-deb", "-Znone", "--build", scratch, directory)


@test(sizes="full", build="plain", seconds=3600, host="network", prolog=False, own_cpus=1)
def test_packages_under_systemd(t):
    old, new = os.path.join(t.dir, "files/old"), os.path.join(t.dir, "files/new")
    os.makedirs(old)
    os.makedirs(new)
    for name, path in debs.build().items():
        shutil.copy(path, old)
        repack(path, os.path.join(t.dir, name), new)
    seen = []
    for line in guest.lines(["python3", "-B", "tests/cluster/systemd_site.py"], 2400, systemd=True, files=os.path.dirname(old)):
        print("    guest| " + line, flush=True)
        seen.append(line)
    equal(seen[-1], guest.ENDED + "0", "the guest's last line")
    check(guest.REBOOTING in seen, "the guest did not reboot")
    t.say("%d stages passed", sum(line.startswith("PASS ") for line in seen))
