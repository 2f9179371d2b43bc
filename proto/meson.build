# proto/base: pure building blocks. proto: the vocabulary.
base_lib = static_library('mu_base', files(
    'base/arena.c', 'base/bits.c', 'base/buf.c', 'base/credential.c', 'base/err.c', 'base/fixed.c', 'base/hash.c', 'base/map.c',
    'base/pool.c', 'base/seed.c', 'base/text_file.c',
  ),
  # Headers only, because the shepherd links libsodium statically.
  dependencies: sodium_dep.partial_dependency(compile_args: true), include_directories: root_inc)
base_dep = declare_dependency(link_with: base_lib, dependencies: sodium_dep, include_directories: root_inc)

subdir('schema')

proto_lib = static_library('mu_proto', schema_src, files(
    'value/array.c', 'value/cron.c', 'value/date.c', 'value/depend.c', 'value/depend_forms.c', 'value/export_list.c', 'value/export_mask.c',
    'value/freeze_rule.c', 'value/het.c', 'value/hostlist.c', 'value/moment.c',
    'value/mpi_launchers.c', 'value/trace.c',
    'value/demo_gpus.c', 'value/gpu_usage.c', 'value/job_path.c', 'value/original_array.c', 'value/pattern.c', 'value/sharing.c', 'value/sluid.c',
    'value/condition.c', 'value/inherit.c', 'value/json.c', 'value/multiprog.c', 'value/options.c', 'value/run_cause.c', 'value/states.c',
    'value/limit_fields.c', 'value/run_xids.c', 'value/service.c', 'value/reservation_assoc.c',
    'schema/assign.c',
    'value/bare_gres.c',
    'value/repair.c', 'config/conf_repair.c', 'config/repair_settings.c',
    'value/spec_hints.c', 'value/tasks.c', 'value/tres.c', 'value/units.c', 'value/usage.c', 'value/why.c',
    'value/gpu_drain.c', 'value/handover.c',
    'value/quota_use.c', 'value/why_factor.c', 'value/why_order.c', 'value/why_idle.c', 'value/why_obstacle.c', 'value/why_phrases.c', 'value/why_quota.c',
    'value/why_event.c', 'value/why_share.c', 'value/why_stall.c',
    'config/conf.c', 'config/conf_cgroup.c', 'config/conf_conditions.c', 'config/conf_effect.c', 'config/new_settings.c', 'config/conf_fold.c', 'config/conf_gres.c', 'config/conf_key.c', 'config/conf_nearest.c', 'config/conf_node.c', 'config/conf_power.c',
    'config/conf_print.c', 'config/conf_text.c', 'config/conf_topology.c', 'config/conf_value.c', 'config/conf_write.c',
    'config/conf_net.c', 'config/conf_shares.c', 'config/keep.c', 'config/rate_limit.c', 'config/partition_nodes.c', 'config/preempt.c',
    'config/adopt_options.c', 'config/billing.c', 'config/job_defaults.c', 'config/keys.c', 'config/extra_keys.c', 'config/program_timeout.c',
    'config/conf_fields.c', 'config/cpu_bind.c', 'config/imex.c', 'config/jobcomp.c', 'config/line_keys.c', 'config/node_figures.c',
    'config/submit_plugins.c', 'config/conf_yaml.c', 'config/topology.c', 'config/node_topology.c',
    'layout/bind.c', 'layout/distribution_name.c', 'layout/layout.c', 'layout/near.c',
    'layout/job_env.c', 'layout/released_request.c', 'layout/request.c', 'layout/gres_totals.c', 'layout/step_cpus.c', 'layout/step_gres.c', 'layout/step_memory.c',
  ),
  dependencies: [base_dep, pb_dep, yaml_dep], include_directories: root_inc)
proto_dep = declare_dependency(link_with: proto_lib, dependencies: [base_dep, pb_dep])
