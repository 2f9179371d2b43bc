"""Completes muster.spec.in. Descriptions, files and directories are those of the Debian packages."""
import pathlib
import re
import textwrap
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
DEBIAN = HERE.parent / "debian"
# Security scanners know a library by its upstream name, which a few of Debian's source packages do not have.
UPSTREAM_NAMES = {"gcc-11": "gcc", "gcc-12": "gcc", "gnutls28": "gnutls", "libtasn1-6": "libtasn1", "libuv1": "libuv", "libzstd": "zstd",
                  "lua5.1": "lua", "lua5.4": "lua", "xz-utils": "xz"}


def files(package: str, stage: pathlib.Path) -> Iterator[str]:
    """A package owns only the directories that are Muster's."""
    for line in (DEBIAN / f"{package}.install").read_text().splitlines():
        pattern = re.sub("^lib", "usr/lib", line.replace("lib/*/", "lib64/"))
        for top in stage.glob(pattern) if pattern.startswith("usr/") else ():
            for path in sorted([top, *top.rglob("*")]):
                name = path.relative_to(stage)
                if not path.is_dir():
                    yield f"/{name}"
                elif "muster" in name.parts:
                    yield f"%dir /{name}"
    if (stage / "etc/logrotate.d" / package).exists():
        yield f"%config(noreplace) /etc/logrotate.d/{package}"


def provides(source: str, debian_version: str) -> str:
    """Drops Debian's epoch, revision and suffixes such as +dfsg1."""
    version = re.split(r"[-+~]|\.dfsg", debian_version.split(":")[-1])[0]
    return f"Provides: bundled({UPSTREAM_NAMES.get(source, source)}) = {version}"


def text(version: str, stage: pathlib.Path, bundled: set[tuple[str, str]]) -> str:
    """BUNDLED has the names and versions of Debian's source packages."""
    slurm_version = re.findall(r'MU_SLURM_VERSION "(.*?)"', (HERE.parents[1] / "proto/schema/version.h").read_text())[0]
    values: dict[str, str] = {"VERSION": version, "STAGE": str(stage), "SLURM_VERSION": slurm_version,
                              "BUNDLED": "\n".join(sorted({provides(*source) for source in bundled}))}
    stanzas = re.findall(r"^Package: (\S+)\n(?:.+\n)*?Description: (.*)\n((?: .*\n)+)", (DEBIAN / "control").read_text(), re.M)
    for package, summary, description in stanzas:
        description = textwrap.dedent(description).replace("\n.\n", "\n\n")
        values[package] = (f"Summary: {summary}\nAutoReqProv: no\n%description -n {package}\n{description}\n"
                           f"%files -n {package}\n" + "\n".join(files(package, stage)))
    for listed in DEBIAN.glob("*.dirs"):
        values[listed.name] = " ".join("/" + name for name in listed.read_text().split())
    return re.sub(r"@([\w.-]+)@", lambda match: values[match[1]], (HERE / "muster.spec.in").read_text())
