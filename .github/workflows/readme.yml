# The two commands of the README on three systems and three releases of Node. `.ci/run` guards each change, on Linux.
name: README
on: [push, pull_request]
permissions:
  contents: read
jobs:
  commands:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest, windows-latest]
        node: [20, 24, 26]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
      - run: npm ci
      # `npm start` runs until Ctrl-C, so a script starts it, writes through its proxy, and ends it.
      - name: npm start
        run: node scripts/try-start.mjs
      - run: npm test
        if: ${{ !cancelled() }}
