# Makes the release files for a tag, and attaches them to a draft. This workflow passes actionlint, but has not run on a forge.
name: release
"on":
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  release:
    # Not in a container, because the build makes a Debian 12 root of its own.
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Build
        run: sudo deploy/build-release --tag "$GITHUB_REF_NAME" "$RUNNER_TEMP/release"
      - name: Attach the files to a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See release-changes.md." "$RUNNER_TEMP"/release/*
