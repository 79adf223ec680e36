# The workflow tests.yml uses fixed seeds. This job looks for new failures, and blocks no commit.
name: Long tests with new seeds

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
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
          NEW_SEEDS: '1'
          CHROMIUM: /usr/bin/google-chrome
