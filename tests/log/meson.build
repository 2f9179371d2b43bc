# tests of log
test('wire', executable('test_wire', 'net/wire_basic.c', dependencies: wire_server_dep, include_directories: root_inc), suite: 'log')
test('auth', executable('test_auth', 'auth/auth_table.c', dependencies: auth_jwt_dep, include_directories: root_inc), suite: 'log')
test('previous protocol', executable('test_auth_previous', 'auth/previous.c', dependencies: [auth_jwt_dep, criterion_dep]),
  args: ['--tap'], protocol: 'tap', suite: 'log')
test('line', executable('test_line', 'ctld/line.c', '../../log/ctld/runtime/line.c', dependencies: [proto_dep, criterion_dep]),
  args: ['--tap'], protocol: 'tap', suite: 'log')
test('quota', executable('test_quota', 'ctld/quota.c', '../../log/ctld/runtime/quota.c', dependencies: [proto_dep, wire_dep, criterion_dep]),
  args: ['--tap'], protocol: 'tap', suite: 'log')
test('time rule', executable('test_time_rule', 'ctld/time_rule.c', '../../log/ctld/watch/time_rule.c',
  include_directories: root_inc, dependencies: criterion_dep), suite: 'log')
test('stamp', executable('test_stamp', 'ctld/stamp.c', '../../log/ctld/runtime/stamp.c', include_directories: root_inc), suite: 'log')
test('stream', executable('test_stream', 'net/stream_table.c', dependencies: wire_dep, include_directories: root_inc), suite: 'log', timeout: 120)
test('tls', executable('test_tls', 'net/tls.c', dependencies: [wire_dep, criterion_dep]), suite: 'log')
test('tls at exit', executable('test_tls_at_exit', 'net/tls_at_exit.c', dependencies: [wire_dep]), suite: 'log')
test('cipher', executable('test_cipher', 'net/cipher_table.c', dependencies: [wire_dep, criterion_dep]), suite: 'log')
test('x11-link', executable('test_x11_link', 'net/x11_link.c', dependencies: [wire_dep, criterion_dep]), suite: 'log')
test('wire-page', executable('test_wire_page', 'net/wire_page.c', '../../log/net/metrics_server.c',
  dependencies: [wire_dep, threads_dep, microhttpd_dep], include_directories: root_inc), suite: 'log')
test('wire-nng', executable('test_wire_nng', 'net/wire_nng.c', dependencies: [wire_server_dep, nng_dep], include_directories: root_inc), suite: 'log')
test('req-client', executable('test_req_client', 'net/req_client.c', dependencies: [req_client_dep, wire_server_dep, criterion_dep]),
  args: ['--tap'], protocol: 'tap', suite: 'log', timeout: 300)
test('wire-stress', executable('test_wire_stress', 'net/wire_stress.c', dependencies: wire_server_dep, include_directories: root_inc), suite: 'log')
# The same under the thread sanitizer, from the sources: a library that is not instrumented would hide what it does.
if get_option('b_sanitize') == 'none'
  test('wire-stress-tsan', executable('test_wire_stress_tsan', 'net/wire_stress.c',
      files('../../log/net/wire.c', '../../log/net/wire_server.c', '../../log/net/stream.c',
        '../../log/net/tls.c', '../../log/net/tls_library.c', '../../log/net/cipher.c', '../../log/net/secure.c', '../../log/os/clock.c', '../../log/os/diag.c', '../../log/os/log_queue.c', '../../log/os/fds.c', '../../log/os/thread.c', '../../log/os/safe_open.c',
        '../../proto/base/buf.c', '../../proto/base/err.c', '../../proto/base/seed.c', '../../proto/base/hash.c'),
      c_args: '-fsanitize=thread', link_args: '-fsanitize=thread', dependencies: [threads_dep, sodium_dep], include_directories: root_inc),
    suite: ['log', 'plain'], env: ['TSAN_OPTIONS=halt_on_error=1'])
endif
test('wire-hostile', executable('test_wire_hostile', 'net/wire_hostile.c', dependencies: wire_server_dep, include_directories: root_inc), suite: 'log', timeout: 120)
executable('bench_agents', '../bench/agents.c', '../bench/gpu_node.c', dependencies: [chorus_dep, client_dep, exec_dep], include_directories: root_inc)
executable('bench_wire', '../bench/wire.c', dependencies: wire_server_dep, include_directories: root_inc)

test('log-entry', seeded, args: [executable('test_log_entry', 'entry/replica_entry.c', dependencies: replica_dep)], suite: 'log')
replica_node = executable('replica_node', 'raft/replica_node.c', dependencies: replica_dep)
test('log-replica-kills', seeded, args: [files('raft/replica_cluster.py'), replica_node, 'one_alone', 'rows_ahead', 'founding', 'kills'],
  timeout: 1800, is_parallel: false, suite: 'log')
test('log-replica-members', find_program('raft/replica_cluster.py'),
  args: [replica_node, 'replaced', 'membership', 'early_election'], timeout: 600, is_parallel: false, suite: 'log')
test('log-replica-strangers', find_program('raft/replica_cluster.py'),
  args: [replica_node, 'recovery', 'strangers'], timeout: 600, is_parallel: false, suite: 'log')
test('log-replica-protocol', seeded, args: [executable('test_log_replica_proto', 'raft/replica_proto.c', dependencies: replica_dep)], suite: 'log')
test('log-channel', executable('test_log_channel', 'raft/channel.c', dependencies: [replica_dep, criterion_dep]), suite: 'log')
# A simulated crash abandons a server's memory by design: leaks are no finding there.
crashes_env = environment({'ASAN_OPTIONS': 'detect_leaks=0'})
# The guard's judges: random schedules with it, without it (which must fail, and does so by the test's own word), and two by hand.
fuzz_exe = executable('test_log_fuzz', 'raft/fuzz.c', 'raft/world.c', 'raft/world_reads.c', 'raft/sim_io.c', dependencies: replica_dep)
test('log-fuzz', seeded, args: [fuzz_exe], timeout: 1800, suite: 'log')
test('log-fuzz-unguarded-fails', fuzz_exe, args: ['off'], timeout: 1800, suite: ['log', 'slow'])
test('log-lease-reads-stale', fuzz_exe, args: ['lease'], timeout: 600, suite: 'log')
test('log-flapping-link', fuzz_exe, args: ['flapping'], timeout: 600, suite: 'log')
test('log-failover', fuzz_exe, args: ['failover'], timeout: 600, suite: ['log', 'costly'])
test('log-votes', fuzz_exe, args: ['votes'], env: crashes_env, suite: 'log')
test('stranger limit', executable('test_stranger_limit', 'raft/stranger_limit.c', dependencies: [replica_dep, criterion_dep]), suite: 'log')
test('log-figure-8', executable('test_log_fig8', 'raft/fig8.c', dependencies: replica_dep), suite: 'log')
test('log-steady-writes', executable('test_log_steady_writes', 'raft/steady_writes.c', dependencies: [replica_dep, criterion_dep]), suite: 'log')
# The whole: the real State on the real guard, with clients and nodes.
vopr_exe = executable('test_vopr', 'raft/vopr.c', 'raft/vopr_agents.c', 'raft/world.c', 'raft/world_reads.c', 'raft/sim_io.c', dependencies: [replica_dep, sched_dep])
test('vopr', seeded, args: [vopr_exe], env: crashes_env, timeout: 1800, suite: ['log', 'seeds'])
test('vopr-careless-nodes-fail', vopr_exe, args: ['careless'], env: crashes_env, timeout: 1800, suite: ['log', 'slow'])
test('ctld post', executable('test_ctld_post', 'ctld/post.c', 'ctld/busy_replica.c', '../../log/ctld/runtime/post.c', '../../log/os/clock.c',
  dependencies: [proto_dep, uv_dep, threads_dep, criterion_dep]), suite: 'log')
test('ctld program', executable('test_ctld_program', 'ctld/program.c', '../../log/ctld/site/program.c',
  dependencies: [program_dep, proto_dep, uv_dep, threads_dep, criterion_dep]), depends: program_exe, suite: 'log')
foreach name : ['files', 'line_reader', 'offload', 'spawn']
  test('os ' + name, executable('test_os_' + name, 'os' / name + '.c', dependencies: [wire_dep, threads_dep, criterion_dep]), suite: 'log')
endforeach
