# A smoke test on every push, and every scenario in four shards each night.
# A pull request is compared with its base branch.
# For your own project, `faultline init` writes a workflow that tests your scenarios and suites.
name: chaos

on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  smoke:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 2 }
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      # Go runs actionlint, and builds Toxiproxy if it cannot be downloaded.
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - run: go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 .github/workflows/chaos.yml
      - run: npm ci
      # One small summary for each earlier build.
      - uses: actions/cache/restore@v5
        with:
          path: results/history
          key: faultline-smoke-history-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: faultline-smoke-history-
      # The job tests a merge commit, whose first parent can be newer than the event's base.sha.
      - id: parent
        if: github.event_name == 'pull_request'
        run: echo "sha=$(git rev-parse HEAD^1)" >> "$GITHUB_OUTPUT"
      # The summary of the base commit, or else the base branch's latest. Without one, the run says so.
      - if: github.event_name == 'pull_request'
        uses: actions/cache/restore@v5
        with:
          path: results/base
          key: faultline-smoke-base-${{ github.base_ref }}:${{ steps.parent.outputs.sha }}
          restore-keys: "faultline-smoke-base-${{ github.base_ref }}:"
      - run: mkdir -p results/base
      - run: >-
          npx --no-install faultline run 'level?/kill-active' split/with-quorum
          --max-downtime 2s --out results
          ${GITHUB_BASE_REF:+--baseline results/base}
          --reporter github --reporter junit --reporter html
          --reporter history:results/history/${{ github.run_id }}.json
      # What a push measured is the baseline of the pull requests into its branch.
      - id: base
        if: ${{ !cancelled() && github.event_name == 'push' }}
        run: cp results/summary.json results/base/
      - if: ${{ !cancelled() && steps.base.outcome == 'success' }}
        uses: actions/cache/save@v5
        with:
          path: results/base
          key: faultline-smoke-base-${{ github.ref_name }}:${{ github.sha }}-${{ github.run_attempt }}
      - if: ${{ !cancelled() }}
        uses: actions/cache/save@v5
        with:
          path: results/history
          key: faultline-smoke-history-${{ github.run_id }}-${{ github.run_attempt }}
      # A damaged summary of an earlier build must not fail this one.
      - if: ${{ !cancelled() }}
        continue-on-error: true
        run: npx --no-install faultline report results/history --output results/history.html
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v6
        with:
          name: smoke-report
          # runs/latest is a link to a run that is uploaded already.
          # Disks are sparse files of up to 16 GiB, which an artifact would store in full.
          path: |
            results
            !results/**/runs/latest
            !results/**/runs/*/disks

  nightly:
    if: github.event_name != 'push' && github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - run: npm ci
      # The summary of the last night that passed. The first night has none.
      - uses: actions/cache/restore@v5
        with:
          path: report/summary.json
          key: faultline-baseline-${{ github.run_id }}
          restore-keys: faultline-baseline-
      - run: mkdir -p report
      - run: >-
          npx --no-install faultline run --all --seeds 1..3 --out results
          --shard ${{ matrix.shard }}/${{ strategy.job-total }}
          --baseline report
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v6
        with:
          name: shard-${{ matrix.shard }}
          overwrite: true
          retention-days: 7
          path: |
            results
            !results/runs/latest
            !results/runs/*/disks

  report:
    needs: nightly
    if: ${{ !cancelled() && github.event_name != 'push' && github.event_name != 'pull_request' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - run: npm ci
      - uses: actions/download-artifact@v7
        with: { pattern: shard-*, path: shards }
      # One small summary for each earlier build.
      - uses: actions/cache/restore@v5
        with:
          path: report/history
          key: faultline-nightly-history-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: faultline-nightly-history-
      - run: >-
          npx --no-install faultline merge shards --out report
          --reporter github --reporter junit --reporter html
          --reporter history:report/history/${{ github.run_id }}.json
      - uses: actions/cache/save@v5
        with:
          path: report/summary.json
          key: faultline-baseline-${{ github.run_id }}
      - if: ${{ !cancelled() }}
        uses: actions/cache/save@v5
        with:
          path: report/history
          key: faultline-nightly-history-${{ github.run_id }}-${{ github.run_attempt }}
      # A damaged summary of an earlier build must not fail this one.
      - if: ${{ !cancelled() }}
        continue-on-error: true
        run: npx --no-install faultline report report/history --output report/history.html
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v6
        with: { name: nightly-report, path: report, overwrite: true }
