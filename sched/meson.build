# sched: the deterministic core. General registers only, so that no floating point can slip in.
sched_src = files(
    'account.c', 'account_change.c', 'admit.c', 'answers.c', 'array.c', 'choose.c', 'cluster.c', 'company.c', 'decide.c', 'demand.c', 'depend.c', 'digest.c', 'due.c', 'errand.c', 'evolve.c', 'evolve_attempt.c', 'evolve_cluster.c',
    'evolve_decided.c', 'evolve_job.c', 'evolve_node.c', 'evolve_resv.c', 'evolve_update.c', 'explain.c', 'factor.c', 'fairshare.c', 'features.c', 'fence.c', 'filter.c', 'fold.c', 'gpus.c', 'help.c', 'het.c', 'intern.c', 'inventory.c', 'licence.c', 'limit.c', 'load.c', 'merge.c', 'orders.c',
    'pass.c', 'pass_preempt.c', 'place.c', 'plan.c', 'precedence.c', 'preempt.c', 'priority.c', 'promise.c', 'queue.c', 'resolve.c', 'resv.c', 'room.c', 'rows.c', 'rows_job.c', 'shape.c', 'share.c', 'shrink.c', 'state.c', 'suspend.c', 'tally.c', 'test_only.c',
    'timeline.c', 'together.c', 'top.c', 'topology.c', 'veil.c', 'wait.c', 'whatif.c')
sched_lib = static_library('mu_sched', sched_src,
  c_args: cc.get_supported_arguments('-mgeneral-regs-only'),
  dependencies: [base_dep, pb_dep, proto_dep], include_directories: root_inc)
sched_dep = declare_dependency(link_with: sched_lib, dependencies: [base_dep, pb_dep, proto_dep], include_directories: root_inc)
# Virtual time around it. A library of its own: musterd has no use for it.
sim_lib = static_library('mu_sim', files('sim/sim.c', 'sim/parents.c', 'sim/model.c', 'sim/year.c', 'sim/whatif.c', 'sim/whatif_learn.c', 'sim/whatif_moved.c', 'sim/whatif_tell.c', 'sim/capture.c', 'sim/capture_names.c'),
  c_args: cc.get_supported_arguments('-mgeneral-regs-only'),
  dependencies: [base_dep, pb_dep, proto_dep], include_directories: root_inc)
sim_dep = declare_dependency(link_with: sim_lib, dependencies: [sched_dep])
