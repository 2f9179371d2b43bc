# lint.py has the project's own rules, layers.py the order of the folders, linters.py the standard linters.
# They run once, on the build without sanitizers.
if get_option('b_sanitize') != 'none'
  subdir_done()
endif
python = find_program('python3')
build_root = meson.project_build_root()
lint_options = {'suite': ['lint', 'plain'], 'timeout': 300}
foreach rule : ['banned', 'messages', 'words', 'length', 'rows', 'archives', 'programs', 'self-test']
  test('lint ' + rule, python, args: ['-B', files('lint.py'), rule, '--build', build_root], kwargs: lint_options)
endforeach
foreach check : [['includes'], ['calls', build_root], ['self-test']]
  test('lint layers ' + check[0], python, args: ['-B', files('layers.py'), check], kwargs: lint_options)
endforeach
foreach linter : ['clang-format', 'clang-tidy', 'shellcheck', 'flake8', 'yamllint', 'mypy', 'tsc', 'eslint']
  test('lint ' + linter, python, args: ['-B', files('linters.py'), build_root, linter], kwargs: lint_options)
endforeach
# tests/run also fails on the warnings of its own build, but sees them only when a file is compiled. So the checks run this
# too, unless the build directory is new.
test('lint werror', python, args: ['-B', files('linters.py'), build_root, 'werror'], suite: ['lint', 'plain', 'full'], timeout: 300)
test('lint hardening', python, args: ['-B', files('hardening.py'), build_root], kwargs: lint_options)
test('lint config keys', python, args: ['-B', files('config_keys.py')], kwargs: lint_options)
test('lint rules', python, args: ['-B', files('rules.py')], kwargs: lint_options)
test('lint docs', python, args: ['-B', files('../../deploy/update-docs'), '--check'], kwargs: lint_options)
test('lint site', python, args: ['-B', files('../../deploy/build-site'), build_root], depends: muster_exe, kwargs: lint_options)
