# libpmi.so and libpmi2.so. Users' programs load them, so they need only the C library and get no sanitizer.
# They are installed beside the step daemon, where they cannot conflict with Slurm's files.
foreach name, source : {'pmi': 'pmi1.c', 'pmi2': 'pmi2.c'}
  shared_library(name, source, 'client.c', 'message.c', soversion: '0', dependencies: threads_dep, include_directories: root_inc,
    link_args: '-Wl,--version-script=' + meson.current_source_dir() / 'exports.map', link_depends: 'exports.map',
    override_options: ['b_sanitize=none'], install: true, install_dir: get_option('libexecdir') / 'muster/pmi')
endforeach
install_headers('slurm/pmi.h', 'slurm/pmi2.h', subdir: 'muster/slurm')
