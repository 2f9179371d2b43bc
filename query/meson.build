# query: the view in RocksDB, its filters, history. zstd and LZ4 come with RocksDB, which compresses each family by itself.
query_lib = static_library('mu_query', files(
    'store/apply.c', 'store/archive.c', 'store/backup.c', 'store/base.c', 'store/batch.c', 'store/blob.c',
    'store/ckpt.c', 'store/completions.c', 'store/cut.c', 'store/frames.c', 'store/hist.c', 'store/reduced_record.c', 'store/image.c', 'store/job_states.c', 'store/keep.c',
    'store/imported.c', 'store/deleted.c', 'store/dirty_rows.c', 'store/entry_rows.c', 'store/live.c', 'store/live_view.c', 'store/recent_rows.c', 'store/tree.c', 'store/write.c',
    'store/longest_job.c', 'store/lost_records.c', 'store/moment_index.c', 'store/past.c', 'store/pick.c', 'store/rollup.c', 'store/scan.c', 'store/store.c', 'store/view.c',
    'read/acct.c', 'read/answer.c', 'read/job_entries.c', 'read/job_walk.c', 'read/members.c', 'read/moment.c', 'read/past_rows.c', 'read/plan.c', 'read/private.c', 'read/rows.c',
    'read/wait_event.c', 'read/wait_shares.c', 'read/starts.c', 'store/forecast_cache.c', 'read/wait_origin.c', 'read/wait_story.c',
    'read/filter.c', 'read/redact.c', 'read/rights.c', 'read/shares.c', 'read/source.c', 'read/usage.c', 'read/device_use.c', 'read/reserved_cpus.c', 'read/reserved_idle.c', 'read/why.c',
    'read/gpus.c', 'read/queue_excerpt.c',
    'read/rollup_builder.c', 'read/rollup_codec.c', 'read/rollup_walk.c',
    'read/admin_level.c', 'read/dependency.c', 'read/assoc_subset.c', 'read/partial_state.c', 'read/quota_usage.c', 'read/usage_reservations.c', 'read/node_billing.c', 'read/usage_row.c', 'read/phase_nodes.c', 'read/quotas.c', 'read/recurring.c', 'read/events.c',
    'read/shown.c', 'read/trace.c',
    'check/check.c', 'check/compact.c', 'check/rescue.c',
    'audit/audit.c', 'audit/dump.c', 'audit/history.c',
  ),
  dependencies: [base_dep, pb_dep, proto_dep, rocksdb_dep, zstd_dep, threads_dep], include_directories: root_inc)
query_dep = declare_dependency(link_with: query_lib, dependencies: [base_dep, pb_dep, proto_dep, rocksdb_dep, zstd_dep, threads_dep])
