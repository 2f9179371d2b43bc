# Runs the README's test command. This workflow passes actionlint, but has not run on a forge.
name: tests
"on":
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  quick:
    strategy:
      fail-fast: false
      matrix:
        debian: ["12", "13"]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    # Without further rights, tests/run names and leaves out the tests that need namespaces or cgroups.
    container:
      image: debian:${{ matrix.debian }}
      options: --init
    steps:
      - name: Install git for the checkout
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: tests/run
