# Your service's tests on four machines of GitHub Actions, and a job that judges them
# from the records of all. Copy it to .github/workflows/sharded-tests.yml.
#
# A job fails if one of its own runs does. The merge fails too, and also if a margin is
# too small, if a test is inconclusive, or if a shard is missing.
name: sharded-tests
on:
  schedule:
    - cron: "0 3 * * *"
  workflow_dispatch:
jobs:
  test:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: |
          DRIFTLOCK_SHARD=${{ matrix.shard }}/4 DRIFTLOCK_RECORDS="$RUNNER_TEMP/records" \
            go tool replay test -buildvcs=true -count=1 -timeout 1h ./...
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: records-${{ matrix.shard }}
          path: ${{ runner.temp }}/records
  merge:
    needs: test
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: actions/download-artifact@v8
        with:
          pattern: records-*
          path: records
          merge-multiple: true
      - run: |
          go tool replay merge records/*.jsonl --out failures
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failures
          path: failures
