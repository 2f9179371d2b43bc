"""The guest of the reference site, and the SSH connection to it. That connection uses a serial port: the guest has no network card."""
import contextlib
import os
import socket
import subprocess
import threading

import guest
from harness import check, wait_until

MODULES = "virtio_console cpuid llc stp bridge sunrpc grace lockd nfs_acl auth_rpcgss nfsd netfs fscache nfs dns_resolver nfsv4".split()
# These make the emulation cheaper. The other CPUs come online after the installation.
KERNEL_OPTIONS = "maxcpus=1 quiet psi=0 nowatchdog audit=0 apparmor=0 hardened_usercopy=off randomize_kstack_offset=off cryptomgr.notests"
READY = "site: ready"
LIFETIME_SEC = 12 * 3600
MASTER_OPTIONS = ["ProxyCommand=sh -c 'cat port.out & exec cat >port.in'", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null",
                  "KexAlgorithms=curve25519-sha256", "IdentityAgent=none", "BatchMode=yes"]


def ssh(directory, *options):
    """The words before a command for the guest. Without the shared connection, ssh fails instead of looking for a host."""
    return ["ssh", "-q", "-F", "none", "-e", "none", "-S", str(directory / "control"), *options, "-o", "ProxyCommand=false", "root@storage"]


def log_console(directory, root):
    options = ["-smp", "4,sockets=1,cores=4", "-monitor", "unix:%s/monitor,server,nowait" % directory, "-device", "virtio-serial-pci",
               "-chardev", "pipe,id=port,path=%s/port" % directory, "-device", "virtserialport,chardev=port",
               "-drive", "file=%s,format=raw,if=virtio,readonly=on" % root, "-append", guest.kernel_options() + " " + KERNEL_OPTIONS]
    command = ["unshare", "--mount", guest.FILES + "/site/boot"]
    with open(directory / "console", "a") as log:
        for line in guest.lines(command, LIFETIME_SEC, files=directory / "files", modules=MODULES, options=options):
            print(line, file=log, flush=True)


def power_off(directory):
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as monitor:
        monitor.connect(str(directory / "monitor"))
        monitor.sendall(b"quit\n")
        monitor.makefile("rb").read()


@contextlib.contextmanager
def running(directory, root):
    """Boots the host "storage" from ROOT and DIRECTORY/files."""
    for name in ("port.in", "port.out"):
        os.mkfifo(directory / name)
    console = directory / "console"
    console.touch()
    thread = threading.Thread(target=log_console, args=(directory, root))
    thread.start()
    master = None
    try:
        wait_until("the boot of the guest", guest.BOOT_SEC, lambda: READY in console.read_text() or not thread.is_alive())
        check(thread.is_alive(), "the guest stopped:\n%s", console.read_text()[-3000:])
        master = subprocess.Popen(ssh(directory, "-MN", "-i", "files/site/key", *("-o" + option for option in MASTER_OPTIONS)),
                                  cwd=directory, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_until("the connection to the guest", 300, lambda: (directory / "control").exists() or master.poll() is not None)
        check(master.poll() is None, "cannot connect to the guest:\n%s", console.read_text()[-3000:])
        yield
    finally:
        if master:
            master.terminate()
            master.wait()
        while thread.is_alive():
            power_off(directory)
            thread.join(1)
