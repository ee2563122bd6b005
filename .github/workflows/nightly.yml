name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# Each stage is a job of its own, so that one failure hides no other.
# .ci/run installs the packages that a stage needs.
jobs:
  stage:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: [fuzz, blind, testdata, "386", vet-windows, vet-darwin, interop-all, newest]
    runs-on: ubuntu-latest
    timeout-minutes: 300 # for the long fuzzing
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17"
      - run: .ci/run ${{ matrix.stage }}
        env:
          FUZZ_COUNT: "500000"
          FUZZ_BLIND_COUNT: "2000000"
      - name: Keep failing inputs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs-${{ matrix.stage }} # names must differ within a run
          path: "**/testdata/fuzz/"

  avx512-all:
    runs-on: ubuntu-latest
    container: golang:1.26-bookworm # the emulator needs Debian; this image has Go and git
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run avx512 # fails within minutes if the guest doesn't boot
      - run: .ci/run avx512-all
