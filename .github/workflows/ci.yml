name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# .ci/run installs the packages that a stage needs.
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the stages lint and install need the history
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17"
      - run: .ci/run
        env:
          CI_SKIP: avx512 # the next job
      - name: Keep failing inputs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz/"

  avx512:
    runs-on: ubuntu-latest
    container: golang:1.26-bookworm # the emulator needs Debian; this image has Go and git
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run avx512
