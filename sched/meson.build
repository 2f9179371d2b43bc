# sched: the deterministic core. General registers only, so that no floating point can slip in.
sched_src = files(
    'apply/admit.c', 'apply/answers.c', 'apply/due.c', 'apply/evolve.c', 'apply/evolve_cluster.c',
    'apply/evolve_decided.c', 'apply/evolve_node.c', 'apply/evolve_resv.c', 'apply/fence.c', 'apply/load.c',
    'apply/keep_partitions.c', 'apply/orders.c',
    'backfill/capacity.c', 'backfill/decide.c', 'backfill/fold.c', 'backfill/pass.c', 'backfill/pass_preempt.c',
    'backfill/pass_start.c', 'backfill/promise.c', 'backfill/together.c', 'backfill/expedite.c',
    'explain/blockers.c', 'explain/candidates.c', 'explain/estimate.c',
    'explain/describe.c', 'explain/explain.c', 'explain/filter_context.c', 'explain/help.c', 'explain/node_obstacles.c',
    'explain/obstacles.c', 'explain/test_only.c', 'explain/wait.c', 'explain/whatif.c',
    'fault/drain.c', 'fault/launch.c', 'fault/node_loss.c', 'fault/requeue.c', 'fault/resume.c',
    'gres/gpu_shares.c',
    'import/import.c',
    'job/depend.c', 'job/errand.c', 'job/mail.c', 'job/evolve_attempt.c', 'job/evolve_job.c', 'job/evolve_report.c',
    'job/evolve_update.c', 'job/het.c', 'job/lifetime.c', 'job/preempt.c', 'job/resolve.c', 'job/shrink.c',
    'job/suspend.c', 'job/top.c', 'job/hardware_fault.c', 'job/gpu_idle.c', 'job/imex.c', 'record/gpu_record.c',
    'policy/gpu_idle_check.c',
    'needs/features.c', 'needs/gpus.c', 'needs/shape.c',
    'node/node_set.c', 'node/outage.c', 'node/power.c', 'node/power_programs.c', 'node/power_request.c',
    'node/power_settings.c', 'node/reason.c', 'node/reboot.c', 'node/transition.c',
    'policy/account_change.c', 'policy/account_rows.c', 'policy/catalog.c', 'policy/dynamic_nodes.c', 'policy/enroll.c',
    'policy/factor.c', 'policy/input_check.c', 'policy/jobcomp.c', 'policy/limit.c', 'policy/priority.c',
    'policy/responsive.c',
    'record/answer_table.c', 'record/intern.c', 'record/merge.c', 'record/numbered.c', 'record/state.c',
    'record/recovery_row.c', 'record/timeline_cache.c',
    'recurring/crontab.c', 'recurring/shared_row.c', 'recurring/trigger.c', 'recurring/trigger_watch.c',
    'select/awake.c', 'select/blocks.c', 'select/choose.c', 'select/company.c', 'select/filter.c',
    'select/gpu_select.c', 'select/need.c',
    'select/place.c', 'select/share_timeline.c', 'select/sockets.c', 'select/timeline.c',
    'select/line_search.c', 'select/pack.c', 'select/timeline_update.c', 'select/veil.c',
    'state/account.c', 'state/array.c', 'state/cluster.c', 'state/demand.c', 'state/depend_index.c', 'state/digest.c',
    'state/errand_index.c', 'state/fairshare.c', 'state/het_lookup.c', 'state/job_ids.c',
    'state/inventory.c', 'state/licence.c', 'state/partition.c', 'state/plan.c', 'state/precedence.c', 'state/queue.c',
    'state/recovery.c', 'state/resv.c', 'state/room.c', 'state/rows.c', 'state/rows_job.c', 'state/share.c',
    'state/tally.c', 'state/topology.c', 'state/user_load.c',
  )
sched_lib = static_library('mu_sched', sched_src,
  c_args: cc.get_supported_arguments('-mgeneral-regs-only'),
  dependencies: [base_dep, pb_dep, proto_dep], include_directories: root_inc)
sched_dep = declare_dependency(link_with: sched_lib, dependencies: [base_dep, pb_dep, proto_dep], include_directories: root_inc)
# Virtual time around it. A library of its own: musterd has no use for it.
sim_lib = static_library('mu_sim', files(
    'sim/capture.c', 'sim/capture_names.c', 'sim/model.c', 'sim/parents.c', 'sim/sim.c', 'sim/whatif.c',
    'sim/whatif_common.c', 'sim/whatif_learn.c', 'sim/whatif_lockstep.c', 'sim/whatif_moved.c', 'sim/whatif_tell.c', 'sim/year.c',
    'sim/recorded.c', 'sim/whatif_adopt.c',
  ),
  c_args: cc.get_supported_arguments('-mgeneral-regs-only'),
  dependencies: [base_dep, pb_dep, proto_dep], include_directories: root_inc)
sim_dep = declare_dependency(link_with: sim_lib, dependencies: [sched_dep])
