name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    container: golang:1.27-bookworm # the scripts install Debian's packages
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # internal/testkit/stored builds the lock of earlier commits
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/cache@v5
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
            ~/.cache/staticcheck
          key: go-${{ hashFiles('**/go.sum') }}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/run

  long-steps:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        shell: bash
        run: |
          steps=$(bash .ci/long --list | jq -Rcn '[inputs]')
          echo "steps=$steps" >>"$GITHUB_OUTPUT"

  # Each week. The step untested_go tries the release candidate of the next Go.
  long:
    needs: long-steps
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.long-steps.outputs.steps) }}
    runs-on: ubuntu-latest
    container: golang:1.27-bookworm
    timeout-minutes: 200
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/cache/restore@v5
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
            ~/.cache/staticcheck
          key: go-${{ hashFiles('**/go.sum') }}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash .ci/long "$STEP"
        env:
          STEP: ${{ matrix.step }}
