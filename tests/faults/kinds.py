"""The table of faults."""
import typing

from . import limits
from .injectors import data, gpus, hosts, jobs, launches, network, nodes, procedures, site


class Alarm(typing.NamedTuple):
    doctor: str  # pattern for a fault or warning; TARGET stands for any of the fault's targets
    ready: str = ""  # pattern for the 503 of a target's /readyz
    anywhere: bool = False  # or of any controller's
    fails: bool = True  # doctor's exit code is not 0
    after_sec: float = limits.LASTING


class Kind(typing.NamedTuple):
    name: str
    inject: typing.Callable
    target: str  # see schedule.choose_targets
    claims: str  # parts that no other fault may use at the same time or, with "!", in the same round; "@" is each target
    needs: int = 1  # controllers
    tolerated_by: float = float("inf")  # with this many controllers, new jobs must run during the fault
    alarm: typing.Optional[Alarm] = None
    harms: typing.Optional[typing.Callable] = None  # adds to the Excuses; without it, no job and no node may suffer
    weight: float = 1
    is_slow: bool = False  # the recovery may take minutes, so a short campaign leaves it out


def loses_runs(excuses, targets, _seconds):
    excuses.lost.update(targets)


def breaks_node(excuses, targets, _seconds):
    excuses.broken.update(targets)


def fails_launches(excuses, targets, _seconds):
    excuses.failing.update(targets)


def delays_gpus(excuses, targets, seconds):
    if seconds >= limits.GPU_GRACE - 1:
        excuses.broken.update(targets)


def outlasts_hold(excuses, targets, seconds):
    if seconds + limits.HEARTBEAT + 2 >= limits.OUTAGE_HOLD:
        excuses.lost.update(targets)


def silences(excuses, targets, seconds):
    if limits.may_time_out(seconds, limits.NODE_TIMEOUT + (limits.OUTAGE_HOLD if len(targets) > 1 else 0)):
        excuses.lost.update(targets)


ABSENT = Alarm("TARGET")
NO_LEADER = Alarm("TARGET.*(leader|quorum)|(leader|quorum).*TARGET", "leader|quorum")
NO_QUORUM = Alarm("quorum|no leader", "quorum|no leader", anywhere=True)
STALLED = Alarm("TARGET.*(disk|stall|writ|thread)", "disk|stall|writ|thread")
NO_SPACE = Alarm("TARGET.*(space|free|full)", "space|free|full")
WRONG_CLOCK = Alarm("clock")
NODE_AWAY = Alarm(r"nodes.*(TARGET|n\[)", fails=False, after_sec=limits.NODE_TIMEOUT)
NODES_AWAY = Alarm("node", "node", anywhere=True, after_sec=limits.NODE_TIMEOUT)
PROCEDURE = "@ @.link @.clock jobs data!"
ALL_NODES = "".join(" n%d!" % number for number in range(1, limits.MOST_NODES + 1))
# For a fault that the nodes must be able to report together.
ALL_CONTROLLERS = "".join(" c{0}! c{0}.link! c{0}.clock!".format(number) for number in range(1, 6))

KINDS = [
    Kind("cut_peers", network.cut, "majority", "@.link", needs=3, tolerated_by=3, weight=2),
    Kind("one_way_loss", network.one_way, "majority", "@.link", needs=3, tolerated_by=3),
    Kind("flapping_link", network.flap, "majority", "@.link", needs=3, tolerated_by=3),
    Kind("closed_peer_port", network.close_peer_port, "controller", "@.link", needs=3, tolerated_by=3),
    Kind("isolate_controller", network.cut_from_peers, "controller", "@.link", needs=3, tolerated_by=3, alarm=NO_LEADER, weight=2),
    Kind("unplug_controller", network.unplug, "controller", "@.link", needs=3, tolerated_by=3, alarm=ABSENT),
    Kind("isolate_two", network.cut_from_peers, "two", "@.link", needs=5, tolerated_by=5, alarm=NO_LEADER, weight=2),
    Kind("cut_node_link", network.cut, "node link", "@!", needs=3, tolerated_by=3),
    Kind("cut_node", network.unplug, "node", "@!", tolerated_by=1, alarm=NODE_AWAY, harms=silences),
    Kind("cut_all_nodes", network.cut_from_controllers, "nodes", "@!", alarm=NODES_AWAY, harms=silences),

    Kind("kill_controller", hosts.kill, "controller", "@", tolerated_by=3, alarm=ABSENT, weight=2),
    Kind("kill_two", hosts.kill, "two", "@", needs=5, tolerated_by=5, alarm=ABSENT, weight=3),
    Kind("kill_majority", hosts.kill, "majority", "@", needs=3, alarm=NO_QUORUM),
    Kind("kill_all", hosts.kill, "controllers", "@", needs=3, alarm=ABSENT),
    Kind("stop_controller", hosts.stop, "controller", "@", tolerated_by=3, alarm=ABSENT),
    Kind("pause_controller", hosts.pause, "controller", "@", tolerated_by=3, alarm=ABSENT, weight=2),
    Kind("pause_two", hosts.pause, "two", "@", needs=5, tolerated_by=5, alarm=ABSENT, weight=2),
    Kind("pause_all", hosts.pause, "controllers", "@", needs=3, alarm=ABSENT),
    Kind("clock_controller", hosts.step_clock, "controller", "@.clock", tolerated_by=1, alarm=WRONG_CLOCK),
    Kind("clock_majority", hosts.step_clock, "majority", "@.clock", needs=3, tolerated_by=1, alarm=WRONG_CLOCK),
    Kind("clock_all", hosts.step_clock, "controllers", "@.clock", needs=3, tolerated_by=1, alarm=WRONG_CLOCK),
    Kind("clock_node", hosts.step_clock, "node", "node.clock", tolerated_by=1),
    Kind("stalled_disk", hosts.stall_disk, "controller", "@", tolerated_by=3, alarm=STALLED, weight=3),
    Kind("stalled_two", hosts.stall_disk, "two", "@", needs=5, tolerated_by=5, alarm=STALLED, weight=2),
    Kind("stalled_disks", hosts.stall_disk, "controllers", "@", needs=3, alarm=STALLED),
    Kind("slow_disk", hosts.slow_disk, "controller", "@", tolerated_by=1),
    Kind("low_disk", hosts.nearly_fill_disk, "controller", "@", tolerated_by=3, alarm=NO_SPACE),
    Kind("low_disks", hosts.nearly_fill_disk, "controllers", "@", needs=3, alarm=NO_SPACE),
    Kind("full_disk", hosts.fill_disk, "controller", "@", tolerated_by=3, alarm=ABSENT),

    Kind("damaged_log", data.flip_log_bit, "controller", "@ data!"),
    Kind("damaged_log_lagging", data.flip_log_bit_while_one_lags, "controllers", PROCEDURE, needs=3),
    Kind("damaged_table", data.flip_table_bit, "controller", "@ data!", needs=3),
    Kind("missing_files", data.remove_files, "controller", "@ data!", needs=3),
    Kind("power_cut", data.tear_database_log, "controllers", "@ data!"),
    Kind("late_mount", data.start_without_state, "controllers", PROCEDURE, weight=0.5),
    Kind("old_copy", data.revert, "controllers", PROCEDURE, needs=3),

    Kind("backup", procedures.backup_to_slow_disk, "site", "data!", tolerated_by=1, weight=0.5),
    Kind("restore", procedures.restore, "controllers", PROCEDURE),
    Kind("recover", procedures.recover, "controllers", PROCEDURE, needs=3),
    Kind("replace_controller", procedures.replace, "controllers", PROCEDURE, needs=3),
    Kind("replace_two", procedures.replace_two, "controllers", PROCEDURE, needs=5, tolerated_by=5, weight=3),
    Kind("transfer", procedures.transfer, "controllers", PROCEDURE, needs=3),
    Kind("rotate_key", procedures.rotate_key, "controllers", PROCEDURE, weight=0.5),
    Kind("crash_loop", procedures.crash_loop, "controllers", PROCEDURE, weight=0.5),
    Kind("crash_scheduler", procedures.crash_scheduler, "controllers", PROCEDURE + ALL_NODES, weight=0.5),
    Kind("purge_on_low_disks", procedures.purge_on_low_disks, "controllers", PROCEDURE, weight=0.5),

    Kind("kill_agent", hosts.kill, "node", "@!", tolerated_by=1, alarm=NODE_AWAY, harms=silences, weight=0.5),
    Kind("kill_in_burst", nodes.kill_in_burst, "node", "@! jobs", tolerated_by=1, harms=loses_runs, weight=0.5),
    Kind("stop_agent", hosts.stop, "node", "@!", tolerated_by=1, alarm=NODE_AWAY, harms=silences, weight=0.5),
    Kind("pause_agent", hosts.pause, "node", "@!", tolerated_by=1, alarm=NODE_AWAY, harms=silences),
    Kind("crash_node", nodes.crash, "node", "@!", tolerated_by=1, alarm=NODE_AWAY, harms=loses_runs, weight=0.5),
    Kind("shut_down_node", nodes.shut_down, "node", "@!", tolerated_by=1, alarm=NODE_AWAY, harms=loses_runs, weight=0.5),
    Kind("unhealthy_boot", nodes.boot_unhealthy, "node", "@! files jobs", tolerated_by=1, harms=loses_runs, weight=0.5),
    Kind("lost_spool", nodes.lose_spool, "node", "@!", harms=loses_runs, weight=0.5),
    Kind("full_spool", nodes.fill_spool, "node", "@!", tolerated_by=1, harms=breaks_node, weight=0.5),
    Kind("missing_mount", nodes.hide_users_files, "node", "@!", tolerated_by=1, harms=breaks_node, weight=0.5),

    Kind("hung_gpu_driver", gpus.hang_driver, "node", "@!", tolerated_by=1, weight=0.5),
    Kind("gpu_driver_upgrade", gpus.upgrade_driver, "node", "@!", tolerated_by=1, weight=0.3),
    Kind("gpu_driver_upgrades", gpus.upgrade_driver, "nodes", "@! jobs", weight=0.3),
    Kind("gpu_fabric_restart", gpus.restart_fabric_manager, "node", "@!", tolerated_by=1, harms=delays_gpus, weight=0.3),
    Kind("gpu_fabric_restarts", gpus.restart_fabric_manager, "nodes", "@! jobs", weight=0.3),
    Kind("gpu_reset", gpus.reset, "node", "@!", tolerated_by=1, weight=0.3),
    Kind("gpu_mig_change", gpus.change_mig_mode, "node", "@!", tolerated_by=1, harms=delays_gpus, weight=0.3),
    Kind("gpu_row_remap", gpus.remap_row, "node", "@!", tolerated_by=1, harms=delays_gpus, weight=0.3),
    Kind("gpu_persistence_off", gpus.end_persistence, "nodes", "@!", tolerated_by=1, weight=0.3),
    Kind("gpu_common_fault", gpus.require_resets, "nodes", "@! jobs" + ALL_CONTROLLERS, harms=outlasts_hold, weight=0.3),

    Kind("launch_directory", launches.lock_directory, "site", "jobs" + ALL_NODES, weight=0.5, is_slow=True),
    Kind("launch_prologs", launches.fail_prologs, "nodes", "@! jobs", harms=fails_launches, weight=0.5, is_slow=True),
    Kind("launch_epilogs", launches.fail_epilogs, "nodes", "@! jobs", weight=0.5, is_slow=True),
    Kind("launch_scripts", launches.fail_scripts, "node", "jobs" + ALL_NODES, harms=fails_launches, weight=0.5, is_slow=True),

    Kind("munge_outage", site.break_munge, "site", "munge", alarm=Alarm("munge")),
    Kind("munge_key", site.change_munge_key, "site", "munge", tolerated_by=1, weight=0.5),
    Kind("directory_outage", site.break_directory, "site", "directory!"),
    Kind("hung_file_server", site.hang_file_server, "site", "files"),

    Kind("bad_jobs", jobs.submit_bad_array, "site", "jobs", tolerated_by=1),
    Kind("hung_output", jobs.hang_output, "site", "jobs files", weight=0.5),
    Kind("no_cloud_capacity", jobs.lack_capacity, "site", "jobs", tolerated_by=1, weight=0.5),
    Kind("runaway_user", jobs.repeat_commands, "site", "jobs", tolerated_by=1, weight=2),
    Kind("mass_cancellation", jobs.cancel_workflow, "site", "jobs", tolerated_by=1),
    Kind("requeue_loop", jobs.requeue_for_ever, "site", "jobs", tolerated_by=1, weight=0.5),
]
