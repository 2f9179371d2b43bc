# Generated sites in virtual time. The checks are part of the scenario runner, or in properties/.
python_site = find_program('python3')
test('site simulation', seeded, args: ['python3', '-B', files('run'), '--program', scenario, '--jobs', '1', '--seed', 'SEED'],
  suite: ['sim', 'seeds', 'costly'], timeout: 3600)
test('site shortcuts, limits and claims', seeded,
  args: ['python3', '-B', files('run'), '--program', scenario, '--small', '--jobs', '1', '--seed', 'SEED'], suite: ['sim', 'seeds'], timeout: 3600)
test('site promises', seeded,
  args: ['python3', '-B', files('run'), '--program', scenario, '--small', '--checks', 'promises', '--jobs', '1', '--seed', 'SEED'],
  suite: ['sim', 'slow'], timeout: 3600)
test('site properties', seeded, args: ['python3', '-B', files('properties/run'), '--program', scenario, '--jobs', '1', '--seed', 'SEED'],
  suite: ['sim', 'seeds'], timeout: 3600)
test('site quotas', seeded, args: ['python3', '-B', files('properties/run'), '--quotas', '--program', scenario, '--jobs', '1', '--seed', 'SEED'],
  suite: ['sim', 'seeds'], timeout: 3600)
test('site homes', seeded, args: ['python3', '-B', files('properties/run'), '--homes', '--program', scenario, '--jobs', '1', '--seed', 'SEED'],
  suite: ['sim', 'slow'], timeout: 3600)
test('site long queues', seeded, args: ['python3', '-B', files('long_queues.py'), scenario, '--seed', 'SEED'], suite: ['sim', 'slow'], timeout: 3600)
test('site slow ends', seeded, args: ['python3', '-B', files('slow_ends.py'), scenario, '--seed', 'SEED'], suite: ['sim', 'slow'], timeout: 3600)
test('site faults', seeded, args: ['python3', '-B', files('run_faults'), '--program', scenario, '--jobs', '1', '--seed', 'SEED'], suite: ['sim', 'plain'], timeout: 600)
test('site why', seeded, args: ['python3', '-B', files('why_causes.py'), scenario, '--sites', '0', '--seed', 'SEED'], suite: ['sim', 'plain'], timeout: 600)
test('site shrinking', python_site, args: ['-B', files('test_shrink.py'), scenario], suite: ['sim', 'plain'], timeout: 300)
