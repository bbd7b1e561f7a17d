# Everything is in .ci/run, so that the gate is the same on every machine.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  # release.yaml runs the gate on a tag.
  workflow_call:
  # These two run the parts of `test:long`, the gate's variants and the coverage.
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        # The parts of test/runner/parts.ts.
        run: >-
          ${{ fromJSON(contains(fromJSON('["schedule", "workflow_dispatch"]'), github.event_name)
          && '["long backups", "long recovery", "long changes", "long disasters", "long postgres", "long canton", "long chains",
          "long lightning", "long members", "long stores", "long console", "long constructs", "long aws-deployment",
          "long aws-recovery", "long packaging", "long benchmarks", "variants", "coverage"]'
          || '["gate"]') }}
    runs-on: ubuntu-24.04
    # Debian and root, as the gate is developed. Some tests mount file systems and run commands as other users.
    container:
      image: node:26-bookworm
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined --security-opt seccomp=unconfined
    timeout-minutes: ${{ matrix.run == 'gate' && 120 || 240 }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The long run builds the previous release from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      # For scripts/install-conda-servers.sh.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ~/.cache/ledgerhold
          # The parts need more programs than the gate, and a saved cache is never added to.
          key: tools-${{ runner.arch }}-${{ startsWith(matrix.run, 'long') && 'long' || 'gate' }}-${{ hashFiles('scripts/install-*.sh', 'python/*') }}
          restore-keys: tools-${{ runner.arch }}-
      # Each night has a new seed, five times the seeded runs, and the variants that only such a run has.
      - if: matrix.run != 'gate' && matrix.run != 'coverage'
        run: |
          echo "LEDGERHOLD_SEED=$(shuf -i 1-1000000000 -n 1)" | tee -a "$GITHUB_ENV"
          echo LEDGERHOLD_TIMES=5 | tee -a "$GITHUB_ENV"
      - run: .ci/run ${{ matrix.run }}
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: cpu-seconds-${{ strategy.job-index }}
          path: cpu-seconds.log
      - if: always() && matrix.run == 'coverage'
        uses: actions/upload-artifact@v4
        with:
          name: coverage
          path: coverage

  # What a cloud team and a member run on a laptop. This job has not run yet.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm ci --no-audit --no-fund
      - run: node dist/ledgerhold.js --version
      - run: npm run test:laptop
