# Your service's tests on GitHub Actions. Copy it to .github/workflows/test.yml.
#
# go.mod pins Driftlock, so go fetches it like any other module. If its repository is private,
# set GOPRIVATE as on your own machine, and let git sign in to it before the tests.
name: test
on: [push, pull_request]
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        id: go
        with:
          go-version-file: go.mod
          cache: false # it would be saved only after a pass, and only when go.sum changes
      - uses: actions/cache/restore@v5
        id: cache
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/driftlock
            ~/go/pkg/mod
          key: go-${{ runner.os }}-${{ steps.go.outputs.go-version }}-${{ github.sha }}
          restore-keys: go-${{ runner.os }}-${{ steps.go.outputs.go-version }}-
      # Without -count=1, go would repeat a cached pass instead of trying new scenarios.
      # Without -v, it would hide the warnings of a package that passes.
      # The tests import driftlock/sim/simtest/full. Its first build counts towards -timeout, and each search
      # gets a share of the time that is left.
      - name: Test
        shell: bash # with pipefail
        run: go test -v -count=1 -timeout 30m ./... 2>&1 | tee test.log
      - uses: actions/cache/save@v5
        if: ${{ !cancelled() && steps.cache.outputs.cache-hit != 'true' }}
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/driftlock
            ~/go/pkg/mod
          key: ${{ steps.cache.outputs.cache-primary-key }}
      # Unpack it in your checkout of the same commit, and the log's command Replay works.
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: failures
          path: |
            test.log
            **/testdata/driftlock/
            **/testdata/rapid/
