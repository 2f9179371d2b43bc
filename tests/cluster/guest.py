#!/usr/bin/env python3
"""guest.py COMMAND [ARGUMENT ...]: runs a command where cgroup v2 is all there is. Exit code: its own; 77 where no guest can be had.

Debian's cloud kernel is booted in qemu without KVM. The guest reads this machine's files through virtiofs and writes
to a disk of its own that lies over them: it has the same programs and builds, no network, and nothing of it outlives it.
lines() can also boot it into systemd."""
import contextlib
import fcntl
import glob
import lzma
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading

sys.dont_write_bytecode = True
from harness import TOP, Skip, wait_until  # noqa: E402

# Debian 13 has the rewritten virtiofsd, and Debian 12 the one that came with QEMU. An overlay cannot cross submounts.
VIRTIOFSD = ["/usr/libexec/virtiofsd", "--shared-dir=/", "--cache=always", "--sandbox=none", "--no-announce-submounts"]
if not os.path.exists(VIRTIOFSD[0]):
    VIRTIOFSD = ["/usr/lib/qemu/virtiofsd", "-o", "source=/,cache=always,sandbox=chroot"]
MODULES = ("virtio_ring", "virtio", "virtio_pci_modern_dev", "virtio_pci_legacy_dev", "virtio_pci", "virtio_blk", "fuse", "virtiofs", "overlay", "veth",
           "loop", "tun", "autofs4", "vsock")  # The devices of these stand in for GPUs.
HANDED_ON = ("MUSTER_", "ASAN_", "UBSAN_")
STARTED = "guest: kernel "
ENDED = "guest: exit code "
REBOOTING = "guest: rebooting"
FILES = "/guest-files"
BOOT_SEC = 600
# QEMU does not see virtiofsd write to memory. Clearing each new page makes it drop the code that it had translated from there.
# On a busy host, timer interrupts can come too late for the kernel's check of the timer.
KERNEL_OPTIONS = ("console=ttyS0 earlyprintk=serial panic=-1 reboot=t cgroup_no_v1=all mitigations=off norandmaps init_on_alloc=1 "
                  "tsc=reliable no_timer_check")
# With a thread for each CPU, one CPU can hang on an instruction that the kernel is patching on the other.
QEMU = ["qemu-system-x86_64", "-M", "q35", "-cpu", "qemu64", "-accel", "tcg,thread=single", "-smp", "2", "-m", "3G", "-nographic", "-no-reboot", "-nic", "none",
        "-initrd", "initrd", "-drive", "file=disk,format=raw,if=virtio,cache=unsafe", "-chardev", "socket,id=files,path=files",
        "-device", "vhost-user-fs-pci,chardev=files,tag=host", "-object", "memory-backend-memfd,id=ram,size=3G,share=on", "-numa", "node,memdev=ram"]
INIT = """#!/busybox sh
set -e
/busybox mkdir -p /bin /dev /host /disk /new
/busybox --install -s /bin
export PATH=/bin
mount -t devtmpfs dev /dev
for module in {modules}; do insmod /$module.ko; done
mount -t virtiofs -o ro host /host
mount -t ext4 /dev/vda /disk
mkdir -p /disk/upper /disk/work
mkdir -p -m 1777 /disk/tmp
mount -t overlay -o lowerdir=/host,upperdir=/disk/upper,workdir=/disk/work root /new
mount --bind /disk/tmp /new/tmp
for folder in {folders}; do mkdir -p "/new$folder"; mount --bind "/host$folder" "/new$folder"; done
mount --move /dev /new/dev
mkdir -p /new/dev/shm /new/dev/pts
ln -s /proc/self/fd /new/dev/fd
ln -s fd/0 /new/dev/stdin; ln -s fd/1 /new/dev/stdout; ln -s fd/2 /new/dev/stderr
mount -t devpts pts /new/dev/pts
mount -t tmpfs shm /new/dev/shm
mount -t tmpfs -o mode=755 run /new/run
mount -t proc proc /new/proc
mount -t sysfs sys /new/sys
mount -t cgroup2 cgroup2 /new/sys/fs/cgroup
ip link set lo up
hostname localhost
cp /work /new/run/work
{start}
"""
START_SHELL = "exec switch_root /new /bin/bash /run/work"
# The first boot drops this machine's identity, services and container settings. Every boot runs the command as a service.
START_SYSTEMD = """cd /new
if [ ! -e etc/systemd/system/guest-work.service ]; then
  rm -rf etc/systemd/system etc/systemd/system-generators etc/rc?.d/* etc/fstab etc/slurm etc/muster etc/default/slurm* var/log/journal \\
    .dockerenv usr/sbin/policy-rc.d etc/apt/apt.conf.d/*packagekit var/lib/man-db/auto-update
  mkdir -p etc/systemd/system/multi-user.target.wants etc/systemd/system-generators var/log/journal
  for unit in getty.target timers.target systemd-firstboot.service systemd-binfmt.service; do
    ln -s /dev/null etc/systemd/system/$unit
  done
  ln -s /dev/null etc/systemd/system-generators/systemd-getty-generator
  tr -d - <proc/sys/kernel/random/uuid >etc/machine-id
  echo guest >etc/hostname
  printf '127.0.0.1 localhost\\n127.0.1.1 guest\\n' >etc/hosts
  printf '[Unit]\\nAfter=multi-user.target\\n[Service]\\nExecStart=/bin/bash /run/work\\nStandardOutput=tty\\nTTYPath=/dev/console\\n' \\
    >etc/systemd/system/guest-work.service
  ln -s ../guest-work.service etc/systemd/system/multi-user.target.wants/
fi
cd /
exec switch_root /new /lib/systemd/systemd --unit=multi-user.target --show-status=no"""
WORK = """export {variables}
cd {top}
echo 3 >/proc/sys/kernel/printk
echo; echo "{started}$(uname -r), controllers $(cat /sys/fs/cgroup/cgroup.controllers)"
{command} </dev/null 2>&1 | cat
echo "{ended}$PIPESTATUS"
sleep infinity
"""


def kernel(cache):
    """Path of Debian's cloud kernel, downloaded and unpacked below CACHE, never installed."""
    found = glob.glob(os.path.join(cache, "boot/vmlinuz-*"))
    if found:
        return found[0]
    text = subprocess.run(["apt-cache", "depends", "linux-image-cloud-amd64"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout
    names = re.findall(r"Depends: (linux-image-\S+)", text)
    if not names or subprocess.run(["apt-get", "download", names[0]], cwd=cache, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode:
        raise Skip("the kernel package linux-image-cloud-amd64 cannot be downloaded")
    subprocess.run(["dpkg-deb", "-x", glob.glob(os.path.join(cache, "*.deb"))[0], cache], check=True)
    return glob.glob(os.path.join(cache, "boot/vmlinuz-*"))[0]


def copy_module(cache, name, directory):
    """False if the kernel has no such file, because the driver is built in."""
    for path in glob.glob(os.path.join(cache, "**/kernel/**", name + ".ko*"), recursive=True):
        with (lzma.open if path.endswith(".xz") else open)(path, "rb") as source, open("%s/%s.ko" % (directory, name), "wb") as copy:
            shutil.copyfileobj(source, copy)
        return True
    return False


def make_disks(place, cache, command, systemd, files, more_modules):
    """PLACE/initrd, which mounts everything and runs COMMAND, and PLACE/disk, which holds a copy of FILES."""
    os.makedirs(os.path.join(place, "content/upper"))
    if files:
        shutil.copytree(files, os.path.join(place, "content/upper", FILES.lstrip("/")))
    root = os.path.join(place, "root")
    os.mkdir(root)
    shutil.copy(shutil.which("busybox"), root)
    modules = [name for name in (*MODULES, *more_modules) if copy_module(cache, name, root)]
    variables = {name: value for name, value in os.environ.items() if name.startswith(HANDED_ON)}
    variables.update(PATH="/usr/sbin:/usr/bin", HOME="/root", LANG="C.UTF-8", MUSTER_SLOW="8")
    # Its own /tmp must not hide the sources or a build.
    folders = [f for f in [TOP] + [v for name, v in variables.items() if name.startswith("MUSTER_BUILD")] if f.startswith("/tmp/") and os.path.isdir(f)]
    texts = {"init": INIT.format(modules=" ".join(modules), folders=shlex.join(folders), start=START_SYSTEMD if systemd else START_SHELL),
             "work": WORK.format(variables=shlex.join("%s=%s" % item for item in variables.items()), top=shlex.quote(TOP),
                                 command=shlex.join(command), started=STARTED, ended=ENDED)}
    for name, text in texts.items():
        with open(os.path.join(root, name), "w") as f:
            f.write(text)
        os.chmod(f.name, 0o755)
    subprocess.run("find . | cpio -o -H newc --quiet >../initrd && mkfs.ext4 -q -d ../content ../disk 8G >/dev/null", shell=True, cwd=root, check=True)


def kernel_options():
    """The guest reads the host's time stamp counter. If it measured the rate itself on a busy host, its clock could run far too fast.

    On x86, BogoMIPS is twice that rate in MHz."""
    with open("/proc/cpuinfo") as f:
        found = re.search(r"^bogomips\s*: ([0-9.]+)", f.read(), re.M)
    if not found or os.uname().machine != "x86_64":
        return KERNEL_OPTIONS
    return "%s tsc_early_khz=%d" % (KERNEL_OPTIONS, float(found[1]) * 500)


def console_lines(qemu):
    for line in qemu.stdout:
        yield re.sub(r"\x1b(c|\[[?0-9;]*.)", "", line).rstrip()  # The firmware would clear the screen.


def wait_for_start(qemu):
    """Returns the line that starts the command, or all boot messages if that line does not come within BOOT_SEC."""
    deadline = threading.Timer(BOOT_SEC, qemu.terminate)
    deadline.start()
    messages = []
    try:
        for line in console_lines(qemu):
            if line.startswith(STARTED):
                return [line]
            messages.append(line)
    finally:
        deadline.cancel()
    return messages + ["guest: the command did not start: the guest stopped, or did not boot within %d s" % BOOT_SEC]


def boot(place, linux, seconds, options):
    """Yields the lines of the console until the command ends or the guest stops."""
    children = [subprocess.Popen([*VIRTIOFSD, "--socket-path=%s/files" % place], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)]
    try:
        wait_until("virtiofsd", 30, lambda: os.path.exists(place + "/files"))
        children.insert(0, subprocess.Popen(["timeout", str(seconds), *QEMU, "-kernel", linux, "-append", kernel_options(), *options], cwd=place,
                                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                            errors="replace"))
        yield from wait_for_start(children[0])
        for line in console_lines(children[0]):
            yield line
            if line.startswith(ENDED):
                break
    finally:
        for child in children:
            child.terminate()
            child.wait()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(place + "/files")


def lines(command, seconds, systemd=False, files=None, modules=(), options=()):
    """Boots the guest and yields the lines of its console. The last is ENDED and COMMAND's exit code, if that came within SECONDS.

    The directory FILES appears as guest.FILES. If COMMAND prints REBOOTING and the guest then stops, it boots again from the same disk.
    MODULES are further kernel modules, in the order of loading, and OPTIONS further options of QEMU."""
    for program in ["qemu-system-x86_64", "cpio", "busybox", "mkfs.ext4", VIRTIOFSD[0]] + ["/lib/systemd/systemd"] * systemd:
        if not shutil.which(program):
            raise Skip("no %s on this machine" % program)
    cache = os.path.join(TOP, "build-guest")
    os.makedirs(cache, exist_ok=True)
    with open(os.path.join(cache, "lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Two guests may start at once.
        linux = kernel(cache)
    with tempfile.TemporaryDirectory(prefix="muster-guest-") as place:
        make_disks(place, cache, command, systemd, files, modules)
        again = True
        while again:
            again = False
            for line in boot(place, linux, seconds, options):
                again = (again or line == REBOOTING) and not line.startswith(ENDED)
                yield line


def main():
    line = ""
    try:
        for line in lines(sys.argv[1:], 7200):
            print(line, flush=True)
    except Skip as why:
        print("skipped:", why)
        return 77
    return int(line[len(ENDED):]) if line.startswith(ENDED) else 1


if __name__ == "__main__":
    sys.exit(main())
