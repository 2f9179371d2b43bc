# Generated sites in virtual time. The checks are part of the scenario runner, or in properties/.
python_site = find_program('python3')
test('site simulation', python_site, args: ['-B', files('run'), '--program', scenario, '--seed', '1', '--jobs', '1'],
  suite: ['sim', 'seeds'], timeout: 3600)
test('site shortcuts, limits and claims', python_site,
  args: ['-B', files('run'), '--program', scenario, '--small', '--seed', '1', '--jobs', '1'], suite: ['sim', 'seeds'], timeout: 3600)
test('site promises', python_site,
  args: ['-B', files('run'), '--program', scenario, '--small', '--checks', 'promises', '--seed', '1', '--jobs', '1'],
  suite: ['sim', 'slow'], timeout: 3600)
test('site properties', python_site, args: ['-B', files('properties/run'), '--program', scenario, '--seed', '1', '--jobs', '1'],
  suite: ['sim', 'seeds'], timeout: 3600)
test('site quotas', python_site, args: ['-B', files('properties/run'), '--quotas', '--program', scenario, '--jobs', '1'],
  suite: ['sim', 'seeds'], timeout: 3600)
test('site guarantee', python_site, args: ['-B', files('properties/run'), '--guarantee', '--program', scenario, '--jobs', '1'],
  suite: ['sim', 'seeds'], timeout: 3600)
test('site faults', python_site, args: ['-B', files('run_faults'), '--program', scenario, '--jobs', '1'], suite: ['sim', 'plain'], timeout: 600)
test('site why', python_site, args: ['-B', files('why_causes.py'), scenario, '--sites', '0'], suite: ['sim', 'plain'], timeout: 600)
test('site shrinking', python_site, args: ['-B', files('test_shrink.py'), scenario], suite: ['sim', 'plain'], timeout: 300)
