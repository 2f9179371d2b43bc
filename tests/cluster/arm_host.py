"""A host of hosts.py that is an emulated Arm machine: Debian 13 with systemd, cgroup v2 and pages of 16 KiB.

Its network card is a port of the site's bridge. It shares the site's /home, and commands reach it through SSH."""
import pathlib
import shlex
import shutil
import subprocess

import guest
import hosts
from harness import TOP, check, wait_until
from portable import cached, run

CPUS = 2
PAGE_BYTES = 16384
PACKAGES = ("?essential mawk systemd-sysv dbus openssh-server procps passwd mount munge libgnutls30t64 busybox-static "
            "linux-image-arm64-16k").split()
MODULES = ("virtio_mmio virtio_blk failover net_failover virtio_net crc16 crc32c_generic mbcache jbd2 ext4 netfs 9pnet 9pnet_virtio 9p "
           "tun loop").split()
# Configuring Debian under emulation is slow. Its packages are only unpacked, and this does what the guest needs of their scripts.
CONFIGURE = """set -e
cd "$1"
mkdir -p var/lib/dpkg/info var/lib/dpkg/updates srv
echo 1 >var/lib/dpkg/info/format
mv var/cache/apt/archives/munge_*.deb root/munge.deb
rm -r etc/default/munge etc/init.d/munge etc/logrotate.d/munge
for package in var/cache/apt/archives/*.deb; do
    dpkg-deb --field "$package"
    printf 'Status: install ok installed\\n\\n'
done >var/lib/dpkg/status
dpkg-query --admindir=var/lib/dpkg -W -f 'var/lib/dpkg/info/${binary:Package}.list var/lib/dpkg/info/${Package}.list\\n' | xargs touch
cp usr/share/base-passwd/passwd.master etc/passwd
cp usr/share/base-passwd/group.master etc/group
cp usr/share/libc-bin/nsswitch.conf etc
ln -s mawk usr/bin/awk
for kind in auth account password session; do echo $kind required pam_unix.so >etc/pam.d/common-$kind; done
mkdir -p etc/systemd/system/multi-user.target.wants
ln -s /usr/lib/systemd/system/ssh.service etc/systemd/system/multi-user.target.wants
rm -rf var/cache/apt/archives/*.deb usr/share/locale usr/lib/systemd/system-generators
find usr/lib/systemd/system -name '*udev*' -prune -exec rm -r {} +
for unit in getty.target timers.target systemd-firstboot.service systemd-udevd.service systemd-udev-trigger.service \\
    systemd-hwdb-update.service systemd-journal-catalog-update.service systemd-logind.service; do
    ln -s /dev/null etc/systemd/system/$unit
done
"""
INIT = """#!/busybox sh
set -e
/busybox mkdir -p /bin /dev /new
/busybox --install -s /bin
export PATH=/bin
mount -t devtmpfs dev /dev
for module in {modules}; do insmod /$module.ko; done
mount -t ext4 /dev/vda /new
cp -a /etc /new
for share in home srv; do mount -t 9p -o trans=virtio,msize=512000 $share /new/$share; done
ip link set eth0 up
ip address add {address}/24 dev eth0
exec switch_root /new /lib/systemd/systemd
"""
# The test and the guest use the same key.
SSHD_CONFIG = "HostKey /etc/ssh/key\nAuthorizedKeysFile /etc/ssh/key.pub\nLoginGraceTime 0\n"
SSH_OPTIONS = ["StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "KexAlgorithms=curve25519-sha256", "IdentityAgent=none",
               "BatchMode=yes", "ControlMaster=auto", "ControlPersist=yes"]
KERNEL_OPTIONS = ("console=ttyAMA0 panic=-1 quiet mitigations=off norandmaps nokaslr nowatchdog audit=0 apparmor=0 cryptomgr.notests "
                  "systemd.unit=multi-user.target systemd.default_timeout_start_sec=%d" % guest.BOOT_SEC)
QEMU = ["qemu-system-aarch64", "-M", "virt,gic-version=3", "-cpu", "neoverse-n1", "-accel", "tcg,thread=single", "-smp", str(CPUS),
        "-m", "3G", "-nographic", "-no-reboot", "-initrd", "initrd", "-append", KERNEL_OPTIONS,
        "-device", "virtio-blk-device,drive=root", "-device", "virtio-net-device,netdev=site"]


def system():
    """A cached directory with the kernel, the programs of the initramfs and the disk image. Making it needs the network."""
    with cached("arm-system", repr([PACKAGES, MODULES, CONFIGURE])) as (path, stale):
        if stale:
            root, initramfs = path / "root", path / "initramfs"
            initramfs.mkdir(parents=True)
            run("unshare", "--mount", "mmdebstrap", "--variant=extract", "--arch=arm64", *("--include=" + name for name in PACKAGES),
                "--extract-hook=" + CONFIGURE, "trixie", root, run(TOP + "/deploy/debian-mirrors").split()[0])
            shutil.move(next(root.glob("boot/vmlinuz-*")), path / "kernel")
            shutil.copy(root / "usr/bin/busybox", initramfs)
            for name in MODULES:
                guest.copy_module(root / "usr/lib/modules", name, initramfs)
            shutil.rmtree(root / "usr/lib/modules")
            run("mkfs.ext4", "-q", "-d", root, path / "disk", "4G")
            shutil.rmtree(root)
    return path


class Host:
    """Boots SYSTEM as a further host of SITE, with the site's users and MUNGE key. The directory FILES is its /srv."""
    run = hosts.Host.run

    def __init__(self, site, name, system, files):
        self.site, self.name, self.dir = site, name, site.dir / name
        self.env = {"PATH": hosts.PATH}
        self.address = site.addresses[name] = hosts.NETWORK + "100"
        for other in site.hosts.values():
            other.run("echo %s %s >>/etc/hosts" % (self.address, name)).ok()
        self.make_initramfs(system)
        self.boot(system, files)
        self.run("dpkg -i /root/munge.deb && cp /etc/site-munge.key /etc/munge/munge.key && systemctl restart munge", timeout=600).ok()
        for user, uid in hosts.USERS.items():
            self.run("groupadd --gid {1} {0} && useradd --uid {1} --gid {1} --no-log-init {0}".format(user, uid)).ok()

    def make_initramfs(self, system):
        root = pathlib.Path(shutil.copytree(system / "initramfs", self.dir / "initramfs"))
        (root / "etc/ssh").mkdir(parents=True)
        modules = [name for name in MODULES if (root / (name + ".ko")).exists()]
        addresses = "".join("%s %s\n" % (address, name) for name, address in self.site.addresses.items())
        texts = {"init": INIT.format(modules=" ".join(modules), address=self.address),
                 "etc/ssh/sshd_config": SSHD_CONFIG, "etc/hostname": self.name + "\n", "etc/machine-id": "",
                 "etc/hosts": "127.0.0.1 localhost\n" + addresses}
        for name, text in texts.items():
            (root / name).write_text(text)
        (root / "init").chmod(0o755)
        shutil.copy(next(iter(self.site.hosts.values())).path("/etc/munge/munge.key"), root / "etc/site-munge.key")
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", root / "etc/ssh/key")
        run("sh", "-c", "find . | cpio -o -H newc --quiet >../initrd", cwd=root)

    def boot(self, system, files):
        run("ip", "tuntap", "add", self.name, "mode", "tap")
        run("ip", "link", "set", self.name, "master", "site", "up")
        run("ip", "address", "replace", hosts.NETWORK + "1/24", "dev", "site")
        options = ["-kernel", system / "kernel", "-drive", "id=root,if=none,format=raw,snapshot=on,file=%s/disk" % system,
                   "-netdev", "tap,id=site,script=no,downscript=no,ifname=" + self.name]
        for tag, path in (("home", self.site.dir / "home"), ("srv", files)):
            options += ["-fsdev", "local,security_model=passthrough,id=%s,path=%s" % (tag, path),
                        "-device", "virtio-9p-device,fsdev={0},mount_tag={0}".format(tag)]
        with open(self.dir / "console", "w") as console:
            self.qemu = subprocess.Popen(QEMU + options, cwd=self.dir, stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        self.site.hosts[self.name] = self
        wait_until("the boot of " + self.name, guest.BOOT_SEC, lambda: self.qemu.poll() is not None or self.run("true").code == 0, 2)
        check(self.qemu.poll() is None, "QEMU has stopped")

    def ssh(self, *options):
        return ["ssh", "-q", "-F", "none", "-S", str(self.dir / "control"), "-i", str(self.dir / "initramfs/etc/ssh/key"),
                *("-o" + option for option in SSH_OPTIONS), *options, "root@" + self.address]

    def entry(self):
        """SSH joins its arguments, so they are quoted first."""
        return ["bash", "-c", 'exec %s "exec env HOME=$HOME ${*@Q}"' % shlex.join(self.ssh()), "ssh"]

    def logs(self):
        if self.qemu.poll() is None:
            self.run("cat /var/log/slurm/*.log >/home/%s.log" % self.name)
        paths = [self.dir / "console", self.site.dir / "home" / (self.name + ".log")]
        return {"%s:%s" % (self.name, path.name): path.read_text(errors="replace") for path in paths if path.exists()}

    def power_off(self):
        self.logs()  # The site searches them for crashes afterwards.
        subprocess.run(self.ssh("-O", "exit"), capture_output=True)
        self.qemu.kill()
        self.qemu.wait()
