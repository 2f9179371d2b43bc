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
    if d.name == "old" then d.comment = unpack{_VERSION} elseif d.name == "paths" then d.comment = package.cpath end
    os.execute([[true | true
        true & ]] .. "wait # // \\" goto x")
    if os.execute("true") == 0 then d.comment = d.comment end
    return slurm.SUCCESS
end
function slurm_job_modify() return slurm.SUCCESS end
"""
MEMORY = """\
function slurm_job_submit(d)
    local flag, amount = d.pn_min_memory & slurm.MEM_PER_CPU, d.pn_min_memory & ~slurm.MEM_PER_CPU
    d.comment = string.format("%s %s %d", flag ~= 0, d.pn_min_memory >= slurm.MEM_PER_CPU, amount)
    d.pn_min_memory = (amount + 1) | flag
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
    check(";/usr/lib64/lua/5.4/?.so;" in shown(c, sbatch(c, "paths").ok().out, "%k"), "RHEL's modules are not searched")
    sbatch(c, "old").refused("unpack")
    equal(warned(), [("job_submit", "5"), ("job_submit", "8")], "warnings for 5.4")
    write_script(c, MEMORY)
    for option, expected in (("--mem-per-cpu=100", "true true 100 101M"), ("--mem=70", "false false 70 71M")):
        equal(shown(c, sbatch(c, "bits", option).ok().out, "%k %m"), expected, "bitwise operators with " + option)
    write_script(c, SCRIPT)

    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().replace("MusterLuaVersion=5.4\n", ""))
    configure(c)
    equal(shown(c, sbatch(c, "old").ok().out, "%k"), "Lua 5.1", "the default version")
    sbatch(c, "execute").ok()
    equal(warned(), [("job_submit", line) for line in "2348"] + [("part", line) for line in "123"], "warnings for 5.1")
