# Each push gets the gate, and the README's commands on three systems. Each night gets the tests of a release, with new seeds.
name: Checks
on:
  push:
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  debian:
    name: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 'gate' || 'nightly' }}
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      # Tests create namespaces, and wait until killed processes are reaped.
      options: --privileged --init
    timeout-minutes: 180
    env:
      IS_NIGHTLY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      # The upgrade tests build earlier releases from the history.
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run
        if: env.IS_NIGHTLY == 'false'
      - run: .ci/install
        if: env.IS_NIGHTLY == 'true'
      - run: npm run test:release -- --seed "$GITHUB_RUN_NUMBER"
        if: env.IS_NIGHTLY == 'true'
      - run: npm run explore -- 30
        if: env.IS_NIGHTLY == 'true' && !cancelled()
      # The newest outside tools can fail without a change of ours.
      - run: npm run test:latest
        if: env.IS_NIGHTLY == 'true' && !cancelled()
        continue-on-error: true
  readme:
    if: github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm ci
      # `npm start` runs until Ctrl-C, so a script starts it, writes through its proxy, and ends it.
      - name: npm start
        run: node scripts/try-start.ts
      - run: npm test
        if: ${{ !cancelled() }}
