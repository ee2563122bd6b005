name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17"
      - run: sudo apt-get update -q && sudo apt-get install -yq haproxy bochs bochs-term bochsbios vgabios isolinux syslinux-common xorriso cpio
      - run: .ci/run fuzz blind testdata 386 vet-windows vet-darwin avx512-all interop-all newest
        env:
          FUZZ_COUNT: "500000"
          FUZZ_BLIND_COUNT: "2000000"
      - name: Keep failing inputs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: "**/testdata/fuzz/"
