# The daemons' systemd units and manual pages, and the names under which Slurm installs them.
unit_dir = get_option('prefix') / get_option('systemd_unit_dir')
unit_paths = {
  'BINDIR': get_option('prefix') / get_option('bindir'),
  'LIBEXECDIR': get_option('prefix') / get_option('libexecdir'),
  'SBINDIR': get_option('prefix') / get_option('sbindir'),
  'SYSCONFDIR': get_option('prefix') / get_option('sysconfdir'),
}
man8_dir = get_option('mandir') / 'man8'

units = ['sackd.service']
slurm_names = {}
if with_controller
  units += ['musterd.service', 'muster-follower.service', 'muster-web.service', 'muster-backup.service', 'muster-backup.timer',
    'muster-jwks.service', 'muster-jwks.timer']
  slurm_names += {'slurmctld': 'musterd'}
endif
if with_node
  units += 'muster-agent.service'
  slurm_names += {'slurmd': 'muster-agent'}
  install_man('../cli/man/nss_slurm.8', '../cli/man/pam_slurm_adopt.8')
  install_data('systemd/logind-muster.conf', rename: '50-muster.conf', install_dir: 'lib/systemd/logind.conf.d')
endif

foreach unit : units
  configure_file(input: 'systemd' / unit + '.in', output: unit, configuration: unit_paths, install_dir: unit_dir)
endforeach
foreach name, daemon : slurm_names
  install_man('../cli/man' / daemon + '.8')
  install_symlink(name, install_dir: get_option('sbindir'), pointing_to: daemon)
  install_symlink(name + '.8', install_dir: man8_dir, pointing_to: daemon + '.8')
  install_symlink(name + '.service', install_dir: unit_dir, pointing_to: daemon + '.service')
endforeach

if with_controller
  install_man('../cli/man/muster-web.8')
  install_data('keep-auditor', 'rotate-backups', install_dir: get_option('libexecdir') / 'muster', install_mode: 'rwxr-xr-x')
  if not meson.is_cross_build()
    meson.add_install_script('keep-auditor', get_option('prefix') / get_option('libexecdir') / 'muster')
  endif
endif

install_data('check-upgrade', 'create-account', install_dir: get_option('libexecdir') / 'muster', install_mode: 'rwxr-xr-x')

# A relative link also works below DESTDIR.
bin_from_sbin = run_command('realpath', '--canonicalize-missing', '--no-symlinks', '--relative-to', unit_paths['SBINDIR'],
  get_option('prefix') / get_option('bindir'), check: true).stdout().strip()
install_symlink('sackd', install_dir: get_option('sbindir'), pointing_to: bin_from_sbin / 'muster')
install_man('../cli/man/sackd.8', '../cli/man/cli_filter.lua.5', '../cli/man/job_submit.lua.5')
if meson.can_run_host_binaries()
  install_symlink('slurm.conf.5', install_dir: get_option('mandir') / 'man5', pointing_to: 'muster.conf.5')
endif
