# A search on GitHub Actions: a matrix of four jobs, a shard each, and a job that
# merges what they found. Copy it to .github/workflows/search.yml.
#
# A job fails if an invariant is violated; its record is kept all the same.
# The merge fails too, and also if a shard is missing or did not finish.
name: search
on:
  schedule:
    - cron: "0 3 * * *"
  workflow_dispatch:
jobs:
  search:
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
          mkdir -p records
          go tool replay search --space faulty --bugs --seeds 1M \
            --shard ${{ matrix.shard }}/4 \
            --records records/shard-${{ matrix.shard }}.jsonl
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: records-${{ matrix.shard }}
          path: records
  merge:
    needs: search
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
          go tool replay merge records/shard-*.jsonl --out records/all.jsonl
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: records
          path: records
