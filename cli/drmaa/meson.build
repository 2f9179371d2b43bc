# libdrmaa.so. It links the commands' own objects, which Meson compiles as position-independent code in any case.
# Like the PMI libraries, it is installed where it cannot conflict with the files of other implementations.
shared_library('drmaa', 'attributes.c', 'control.c', 'date.c', 'errors.c', 'job.c', 'lists.c', 'native.c', 'paths.c', 'queue.c',
  'result.c', 'script.c', 'session.c', 'settings.c', 'submit.c', 'template.c', 'wait.c', 'warning.c',
  soversion: '1', dependencies: [cli_shared_dep, threads_dep],
  link_args: ['-Wl,--version-script=' + meson.current_source_dir() / 'exports.map', '-Wl,--gc-sections'], link_depends: 'exports.map',
  install: true, install_dir: get_option('libexecdir') / 'muster/drmaa')
install_headers('drmaa.h', subdir: 'muster')
