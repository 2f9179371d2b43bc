"""A stand-in for Ubuntu 22.04, made of Debian 12's packages, because the tests have no Ubuntu mirror.

It has Ubuntu's os-release, none of the build's libraries, and a keyring without the keys of Debian 12. Its only apt source
has Ubuntu's label, too old a meson, and neither Debian's directories nor libraft."""
import pathlib

from harness import TOP
from portable import cached, run

OS_RELEASE = 'PRETTY_NAME="Ubuntu 22.04 LTS"\nNAME="Ubuntu"\nVERSION_ID="22.04"\nVERSION_CODENAME=jammy\nID=ubuntu\nID_LIKE=debian\n'
INSTALLED = "systemd,dbus,openssh-server,python3,python3-apt,iproute2,procps"
MESON = "Package: meson\nVersion: 0.61.2-1\nArchitecture: all\nMaintainer: none\nDescription: too old a meson\n"
DOWNLOAD = """mkdir -p "$1/mirror/partial" &&
chroot "$1" apt-get install -y -d --no-install-recommends -o Dir::Cache::Archives=/mirror -o Dir::State::Status=/dev/null %s"""
DISGUISE = """dpkg-deb --build tmp/meson mirror
rm etc/debian_version etc/apt/trusted.gpg.d/* usr/share/keyrings/*
: >usr/share/keyrings/debian-archive-keyring.gpg
echo 'deb [trusted=yes] file:/mirror ./' >etc/apt/sources.list
cd mirror
apt-ftparchive packages . >Packages
apt-ftparchive -o APT::FTPArchive::Release::Origin=Ubuntu -o APT::FTPArchive::Release::Label=Ubuntu release . >../tmp/Release
mv ../tmp/Release ."""


def root():
    rows = [line.split() for line in pathlib.Path(TOP, "deploy/packages").read_text().splitlines() if line]
    offered = " ".join(["logrotate"] + [row[1] for row in rows if row[0] in ("portable", "run", "demo")])
    with cached("ubuntu-root", OS_RELEASE + INSTALLED + MESON + DISGUISE + offered) as (path, stale):
        if stale:
            run("unshare", "--mount", "mmdebstrap", "--variant=apt", "--include=" + INSTALLED, "--dpkgopt=force-unsafe-io",
                "--customize-hook=" + DOWNLOAD % offered, "bookworm", path, run(TOP + "/deploy/debian-mirrors").split()[0])
            (path / "usr/lib/os-release").write_text(OS_RELEASE)
            (path / "tmp/meson/DEBIAN").mkdir(parents=True)
            (path / "tmp/meson/DEBIAN/control").write_text(MESON)
            run("sh", "-ec", DISGUISE, cwd=path)
    return path
