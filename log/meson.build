subdir('auth')

# The byte format of an entry: the replica makes entries, the commands print and check them.
entry_lib = static_library('mu_entry', files('entry/entry.c'), dependencies: base_dep, include_directories: root_inc)
entry_dep = declare_dependency(link_with: entry_lib, dependencies: base_dep, include_directories: root_inc)

# So that muster-web links only the functions that it calls.
separable = ['-ffunction-sections', '-fdata-sections']
# Request and reply, streams, credentials, and what programs say about themselves. The client half links neither threads nor loops.
wire_lib = static_library('mu_wire',
  files(
    'os/clock.c', 'os/diag.c', 'os/file_user.c', 'os/line_reader.c', 'os/path_refresh.c', 'os/pidfile.c', 'os/rmtree.c', 'os/safe_open.c',
    'net/cipher.c', 'net/metrics.c', 'net/secure.c', 'net/stream.c', 'net/stream_secure.c', 'net/tls.c', 'net/tls_library.c',
    'net/wire.c', 'net/x11_link.c',
    'os/daemon.c', 'os/files.c', 'os/fd_limit.c', 'os/fds.c', 'os/log_queue.c', 'os/nss.c', 'os/offload.c', 'os/spawn.c', 'os/thread.c', 'os/trusted_path.c',
    'auth/auth_discover.c', 'auth/auth_rotation.c', 'auth/auth_store.c', 'auth/auth_box.c', 'auth/user_cache.c',
    'auth/auth.c', 'auth/auth_join.c', 'auth/auth_keys.c', 'auth/auth_munge.c', 'auth/auth_token.c', 'auth/auth_user.c', 'auth/envelope.c',
    'previous/key_request.c', 'previous/sealed_box.c', 'previous/sealed_client.c', 'previous/sealed_server.c', 'previous/sealed_token.c',
  ),
  dependencies: [base_dep, pb_dep, sodium_dep, munge_dep], include_directories: root_inc, c_args: separable)
wire_dep = declare_dependency(link_with: wire_lib, dependencies: [base_dep, pb_dep, sodium_dep, munge_dep],
  include_directories: root_inc)
# Enrollment and configless operation, for the agent, the commands and the controller.
client_lib = static_library('mu_client', files('client/client.c', 'client/conf_fetch.c', 'client/discover.c', 'client/conf_files.c', 'client/key_archive.c', 'client/node_line.c', 'client/output_path.c', 'client/srv.c',
    'client/output_ticket.c', 'client/progress.c', 'client/restore.c', 'client/filter_program.c', 'client/plugin_file.c', 'client/plugstack.c',
    'client/agent_check.c', 'client/job_container.c', 'client/unread_files.c'),
  dependencies: [proto_dep, wire_dep, elf_dep, resolv_dep], include_directories: root_inc,
  c_args: separable + '-DMU_ARCH_LIBDIR="/usr/lib/@0@-linux-gnu"'.format(host_machine.cpu_family()))
client_dep = declare_dependency(link_with: client_lib, dependencies: [proto_dep, wire_dep])
# The tree of sbcast, for the command and the nodes.
broadcast_lib = static_library('mu_broadcast', files('broadcast/link.c', 'broadcast/offer.c', 'broadcast/tree.c'),
  dependencies: [proto_dep, wire_dep, lz4_dep, threads_dep])
broadcast_dep = declare_dependency(link_with: broadcast_lib)
# Loads SPANK plugins, which find their interface among the program's symbols. Only the commands and muster-spank link it.
spank_inc = include_directories('spank')
spank_lib = static_library('mu_spank', files('spank/api.c', 'spank/env_list.c', 'spank/items.c', 'spank/plugins.c'),
  dependencies: client_dep, include_directories: spank_inc)
spank_dep = declare_dependency(link_whole: spank_lib, dependencies: client_dep, include_directories: spank_inc,
  link_args: ['-Wl,--export-dynamic-symbol=spank_*', '-Wl,--export-dynamic-symbol=slurm_*', '-Wl,--export-dynamic-symbol=error'])
# Not in include/slurm, where they would conflict with Slurm's own.
install_headers('spank/slurm/slurm.h', 'spank/slurm/slurm_errno.h', 'spank/slurm/slurm_version.h', 'spank/slurm/spank.h',
  subdir: 'muster/slurm')
wire_server_lib = static_library('mu_wire_server', files('net/wire_server.c'),
  dependencies: [wire_dep, threads_dep], include_directories: root_inc)
wire_server_dep = declare_dependency(link_with: wire_server_lib, dependencies: [wire_dep, threads_dep])

if with_controller or with_node
  subdir('program')
endif

# The daemons' client. It is a library of its own, so that commands and the step daemon do not link nng.
if with_controller or with_node
  req_client_lib = static_library('mu_req_client', files('net/nng_engine.c', 'net/req_client.c'), dependencies: [wire_dep, nng_dep, threads_dep])
  req_client_dep = declare_dependency(link_with: req_client_lib, dependencies: [wire_dep, nng_dep, threads_dep])
  # musterd is both a server and, as a history server, a client.
  wire_server_dep = declare_dependency(dependencies: [wire_server_dep, req_client_dep])
endif

# One replica of the log: consensus behind the guard, its directory, the encrypted transport between controllers.
if with_controller
  replica_lib = static_library('mu_replica',
    files(
      'raft/generation.c', 'raft/guard.c', 'raft/guard_check.c', 'raft/guard_conf.c', 'raft/identity.c', 'raft/replica.c',
      'raft/replica_common.c', 'raft/replica_found.c', 'raft/replica_member.c',
      'previous/peer_channel.c', 'raft/channel.c', 'raft/peer_identity.c',
      'raft/guard_commit.c', 'raft/guard_election.c', 'raft/guard_read.c', 'raft/guard_state.c', 'raft/replica_read.c',
      'raft/guard_log.c', 'raft/guard_repair.c', 'raft/log_create.c', 'raft/log_scan.c',
      'raft/replica_peers.c', 'raft/rpc.c', 'raft/stranger_limit.c', 'raft/transport.c',
    ),
    dependencies: [entry_dep, wire_dep, raft_dep, uv_dep, sodium_dep], include_directories: root_inc)
  replica_dep = declare_dependency(link_with: replica_lib, dependencies: [entry_dep, wire_dep, raft_dep, uv_dep, sodium_dep],
    include_directories: root_inc)
endif

# Users' tokens. It is a library of its own, so that only the controller is linked with GnuTLS.
if with_controller
  auth_jwt_lib = static_library('mu_jwt', files('auth/auth_jwt.c', 'auth/auth_provider.c'), dependencies: [wire_dep, gnutls_dep, jansson_dep])
  auth_jwt_dep = declare_dependency(link_with: auth_jwt_lib, dependencies: [wire_dep, gnutls_dep, jansson_dep])
endif
