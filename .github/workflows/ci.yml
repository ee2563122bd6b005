name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# .ci/run installs the Debian packages that a stage needs.
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 70
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the stage lint needs the history
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: .ci/run
        env:
          CI_SKIP: fuzz # which has its own job

  # Fuzzing needs only Go, so a failed download of another tool or a broker can't keep it from running.
  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - run: .ci/run fuzz
      - name: Keep failing inputs
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz/"

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
      - run: go run ./cmd/kafkawire
      - run: go test ./...
