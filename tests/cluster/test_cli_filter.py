"""What tests/compat/cases/cli-filter.txt cannot compare with Slurm: other hosts, Lua 5.4, and the check of the script."""
import pathlib

from harness import USER, check, equal, test
from plain_hosts import Site
from test_configless import CACHE, ENABLED
from test_first_start import HEAD, N1

SCRIPT = """function slurm_cli_setup_defaults(options) options.comment = _VERSION; options.time = 14 / 2; return slurm.SUCCESS end
function slurm_cli_pre_submit(options) print(options.type, options.comment, options.time); return slurm.SUCCESS end
function slurm_cli_post_submit() return slurm.SUCCESS end
"""


@test()
def test_cli_filter_configless(t):
    site = Site(t)
    head, login, node = (site.host(name) for name in ("head", "login", "n1"))
    head.configure(*HEAD, N1, ENABLED, "CliFilterPlugins=lua")
    head.run("slurmctld").ok()
    node.run("slurmd --conf-server localhost").ok()
    login.run("SLURM_CONF_SERVER=localhost sbatch --wrap true", user=USER).refused("cli_filter.lua", "scontrol reconfigure")
    head.run("cat >/etc/slurm/cli_filter.lua <<'END'\n%sEND\nscontrol reconfigure" % SCRIPT).ok()
    node.wait_output("cat %scli_filter.lua" % CACHE, "slurm_cli_pre_submit")
    equal(login.run("SLURM_CONF_SERVER=localhost salloc -Q true", user=USER).ok().out,
          "salloc\tLua 5.1\t00:07:00\n", "a host without files")
    equal(node.run("srun true", user=USER).ok().out, "srun\tLua 5.1\t00:07:00\n", "a host with a cache")


@test(prolog=False)
def test_cli_filter_settings(t):
    c = t.cluster(controllers=1, nodes=1)
    conf, script = pathlib.Path(c.dir, "muster.conf"), pathlib.Path(c.dir, "elsewhere.lua")
    settings = "CliFilterPlugins=lua\nMusterLuaVersion=5.4\nCliFilterParameters=cli_filter_lua_path=%s\n" % script
    conf.write_text(conf.read_text() + settings)
    script.write_text("x x\n")
    check("elsewhere.lua:1" in c.run("musterd", "-t").ok().err, "musterd -t does not name the line")
    c.run("srun", "true").refused("elsewhere.lua:1")
    script.write_text(SCRIPT)
    check("CliFilter" not in c.run("musterd", "-t").ok().err, "musterd -t warns of a good script")
    equal(c.run("srun", "true", user=USER).ok().out, "srun\tLua 5.4\t00:07:00\n", "the script's output")
