"""Completes muster.spec.in. Descriptions, files and directories are those of the Debian packages."""
import pathlib
import re
import textwrap
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
DEBIAN = HERE.parent / "debian"


def files(package: str, stage: pathlib.Path) -> Iterator[str]:
    """A package owns only the directories that are Muster's."""
    for line in (DEBIAN / f"{package}.install").read_text().splitlines():
        pattern = re.sub("^lib", "usr/lib", line.replace("lib/*/security", "lib64/security"))
        for top in stage.glob(pattern) if pattern.startswith("usr/") else ():
            for path in sorted([top, *top.rglob("*")]):
                name = path.relative_to(stage)
                if not path.is_dir():
                    yield f"/{name}"
                elif "muster" in name.parts:
                    yield f"%dir /{name}"
    if (stage / "etc/logrotate.d" / package).exists():
        yield f"%config(noreplace) /etc/logrotate.d/{package}"


def text(version: str, stage: pathlib.Path) -> str:
    values = {"VERSION": version, "STAGE": str(stage)}
    stanzas = re.findall(r"^Package: (\S+)\n(?:.+\n)*?Description: (.*)\n((?: .*\n)+)", (DEBIAN / "control").read_text(), re.M)
    for package, summary, description in stanzas:
        description = textwrap.dedent(description).replace("\n.\n", "\n\n")
        values[package] = (f"Summary: {summary}\nAutoReqProv: no\n%description -n {package}\n{description}\n"
                           f"%files -n {package}\n" + "\n".join(files(package, stage)))
    for listed in DEBIAN.glob("*.dirs"):
        values[listed.name] = " ".join("/" + name for name in listed.read_text().split())
    return re.sub(r"@([\w.-]+)@", lambda match: values[match[1]], (HERE / "muster.spec.in").read_text())
