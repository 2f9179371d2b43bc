"""MusterLuaVersion: the same script under Lua 5.1 and 5.4, and what musterd -t says about it."""
import pathlib
import pwd
import re

from harness import USER, check, equal, local, test
from test_submit_filter import configure, filtered_cluster, sbatch, shown, write_script

SCRIPT = """\
function slurm_job_submit(d, parts, uid) -- if not os.execute(x) in a comment
    if d.name == "execute" and not os.execute("false") then return slurm.ESLURM_ACCESS_DENIED end
    if d.name == "pipe" and not io.popen("false"):close() then return slurm.ESLURM_ACCESS_DENIED end
    if d.name == "new" then d.comment = table.unpack{require("part")} .. " " .. uid .. " " .. d.time_limit end
    if d.name == "old" then d.comment = unpack{_VERSION} end
    os.execute([[true | true
        true & ]] .. "wait # // \\" goto x")
    return slurm.SUCCESS
end
function slurm_job_modify() return slurm.SUCCESS end
"""
PART = "for i = 1, 3 do if i < 3 then goto skip end\ndo return i // 2 | 4 end ::skip:: end\nreturn 1 & slurm.MEM_PER_CPU\n"


@test(prolog=False)
def test_lua_versions(t):
    c = filtered_cluster(t)

    def warned():
        report = c.run(local.find_program(c.c["build"], "musterd"), "-t", "-f", c.dir + "/muster.conf").ok().err
        check("a Lua error refuses the job" in report, "the check: %s", report)
        return sorted(re.findall(r"(\w+)\.lua line (\d+)", report))

    configure(c, "MusterLuaVersion=5.4")
    sbatch(c, "memory").refused("512 MiB")
    for folder in (c.dir, c.home):
        pathlib.Path(folder, "part.lua").write_text(PART)
    check(shown(c, sbatch(c, "modules").ok().out, "%k") == '[5,"gpu"]', "a C module did not load")
    write_script(c, SCRIPT)
    for name in ("execute", "pipe"):
        sbatch(c, name).refused("permission denied")
    equal(shown(c, sbatch(c, "new", "-t7").ok().out, "%k"), f"5 {pwd.getpwnam(USER).pw_uid} 7", "whole numbers as text")
    sbatch(c, "old").refused("unpack")
    equal(warned(), [("job_submit", "2"), ("job_submit", "5"), ("part", "3")], "warnings for 5.4")

    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().replace("MusterLuaVersion=5.4\n", ""))
    configure(c)
    equal(shown(c, sbatch(c, "old").ok().out, "%k"), "Lua 5.1", "the default version")
    sbatch(c, "execute").ok()
    equal(warned(), [("job_submit", line) for line in "234"] + [("part", line) for line in "123"], "warnings for 5.1")
