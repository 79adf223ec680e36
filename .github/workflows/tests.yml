name: Tests

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  check:
    name: Style and types
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run lint
      - run: npm run check-types

  test:
    name: Node ${{ matrix.node }} on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        node: [20, 22, 24, 26]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm ci
      - run: npm test

  long:
    name: Long tests
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - name: Allow the network namespaces in which tests imitate machines
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install WebKit; the runner has Chrome and Firefox
        run: sudo apt-get update && sudo apt-get install -y webkit2gtk-driver xvfb
      - run: npm run test:long
        env:
          CHROMIUM: /usr/bin/google-chrome
