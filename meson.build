# Muster: one static library per room, each with only the dependencies its room may use.
# gnu2x is C23, by the name that Debian 12's GCC and Meson know.
project('muster', 'c',
  version: '0.8.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0',
  default_options: ['c_std=gnu2x', 'warning_level=2', 'b_ndebug=false', 'b_pie=true', 'buildtype=debugoptimized', 'werror=false'])

add_project_arguments('-D_GNU_SOURCE', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wshadow',
  '-Wno-unused-parameter', '-Wvla', '-Werror=implicit-function-declaration', '-fno-strict-aliasing',
  '-include', meson.current_source_dir() / 'proto/base/banned.h', language: 'c')

# The static libraries are position-independent. Without this, gcc inlines none of their global functions.
add_project_arguments('-fno-semantic-interposition', language: 'c')

# Hardening of every build, together with b_pie above. tests/lint/hardening.py reads it from the programs.
add_project_arguments('-fstack-protector-strong', '-fstack-clash-protection', language: 'c')
add_project_link_arguments('-Wl,-z,relro,-z,now,-z,noexecstack', language: 'c')
# glibc's checked functions need optimization, and would hide their calls from the sanitizers.
is_fortified = get_option('optimization') != '0' and get_option('b_sanitize') == 'none'
if is_fortified
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
endif

cc = meson.get_compiler('c')
# Debian 13's gcc 14.2 at -O2 inverts the condition of `r == 0 || r == 25 ? r : 14` when it uses the bt instruction.
if cc.get_id() == 'gcc' and cc.version().version_compare('>=13') and host_machine.cpu_family() == 'x86_64'
  add_project_arguments('-mtune-ctrl=^use_bt', language: 'c')
endif
# Controllers on different processors must compute the same. By default Arm has an unsigned char, and rounds a * b + c only once.
if host_machine.cpu_family() != 'x86_64'
  add_project_arguments('-fsigned-char', '-ffp-contract=off', language: 'c')
endif
root_inc = include_directories('.')
# In the portable build, what runs outside the installation needs none of its shared libraries: the PAM module in sshd, and
# the copies of muster-history that outlive an upgrade.
portable = get_option('portable')

# protobuf-c: the vocabulary's wire form; otherwise we would write and fuzz our own encoding.
pbc_dep = dependency('libprotobuf-c', version: '>=1.4', static: portable)
protoc_c = find_program('protoc-c')
# libsodium: BLAKE2b, Ed25519 identities of nodes and cluster, encryption of steps' streams.
sodium_dep = dependency('libsodium', static: portable)
# libyaml: reads topology.yaml.
yaml_dep = dependency('yaml-0.1', static: portable)
# GnuTLS: TLS 1.3 between all hosts, loaded at its first use (log/net/tls_library.h). The controller is linked with it, for the RSA
# signatures of identity providers' tokens.
gnutls_dep = dependency('gnutls', version: '>=3.7')
# munge: the credential that sites already run; proves a user's identity across hosts.
munge_dep = dependency('munge')
# lz4: sbcast --compress.
lz4_dep = dependency('liblz4', static: portable)
# libelf: lists the symbols of a SPANK plugin before it is loaded.
elf_dep = dependency('libelf', static: portable)
# libresolv, of the C library: reads the DNS SRV records by which configless hosts find the controllers.
resolv_dep = cc.find_library('resolv')
threads_dep = dependency('threads')

with_controller = get_option('controller')
with_node = get_option('node')
if with_controller
  # libraft: the consensus engine. The guard reads its public structures, so the version is pinned and linked statically.
  raft_archive_dep = dependency('muster-raft', 'raft', version: '0.15.0', static: true,
    not_found_message: 'The controller needs libraft 0.15.0: run deploy/install-packages. To build only the node and the commands, use -Dcontroller=false.')
  # libuv: the core thread's loop, required by libraft's disk layer.
  uv_dep = dependency(portable ? 'libuv-static' : 'libuv')
  # lz4: libraft compresses snapshots with it, but raft.pc does not list it.
  raft_dep = declare_dependency(dependencies: [raft_archive_dep, uv_dep, lz4_dep, threads_dep])
  # rocksdb: rows, archive and checkpoints on disk; otherwise our own ordered store.
  rocksdb_dep = cc.find_library('rocksdb', static: portable)
  # zstd: archives in files; RocksDB brings it anyway.
  zstd_dep = dependency('libzstd', static: portable)
  if portable
    # Debian 12's C++ runtime needs two functions that glibc 2.34 lacks. libsodium has the equal of arc4random, and gcc 11's
    # unwinder does without _dl_find_object.
    gcc_dir = '/usr/lib/gcc/@0@-linux-gnu'.format(host_machine.cpu_family())
    rocksdb_deps = [rocksdb_dep, zstd_dep, dependency('liblz4', static: true), sodium_dep, cc.find_library('m')]
    foreach name : ['snappy', 'z', 'bz2']
      rocksdb_deps += cc.find_library(name, static: true)
    endforeach
    rocksdb_dep = declare_dependency(dependencies: rocksdb_deps,
      link_args: ['-Wl,--defsym=arc4random=randombytes_random', gcc_dir / '12/libstdc++.a', gcc_dir / '11/libgcc_eh.a'])
  endif
  # libmicrohttpd: HTTP and TLS for clients that are not trusted.
  microhttpd_dep = dependency('libmicrohttpd', version: '>=0.9.71')
endif
# Lua 5.1 and 5.4: run job_submit.lua and cli_filter.lua, each version in a program and a module of its own.
lua_dep = dependency('lua5.1', 'lua-5.1', required: with_controller)
lua54_dep = dependency('lua5.4', 'lua-5.4', required: with_controller)
if with_node
  # hwloc: sockets, cores and NUMA of every kind of node.
  hwloc_dep = dependency('hwloc')
endif
if with_controller or with_node
  # jansson: reads the JSON of OCI containers, of REST requests and of JWKS files.
  jansson_dep = dependency('jansson', version: with_controller ? '>=2.14' : '>=2.11')
  # nng: the REQ sockets of the agent, the history server and muster-web. It has no pkg-config file.
  nng_dep = cc.find_library('nng', has_headers: 'nng/nng.h')
endif
tests_option = get_option('tests').require(with_controller and with_node, error_message: 'the tests need the controller and the node')
with_tests = dependency('criterion', required: tests_option).found()

subdir('proto')
subdir('log')
if with_controller
  subdir('sched')
  subdir('query')
endif
if with_node
  subdir('exec')
endif
subdir('cli')
subdir('cli/drmaa')
subdir('log/filter')
if with_controller
  subdir('log/ctld')
  subdir('cli/web')
endif
if with_tests
  subdir('tests')
endif
subdir('deploy')

summary({'controller': with_controller, 'node': with_node, 'tests': with_tests}, bool_yn: true)
