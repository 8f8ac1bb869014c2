# Runs the same checks as .ci/run, divided among jobs.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm test
      - run: npm run docs:build

  long:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4]
    # The long tests install Debian's packages, and make network namespaces and small disks.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests of upgrades take earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/machine
      - run: npm run test:long -- --part ${{ matrix.part }}/${{ strategy.job-total }}

  advisories:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - run: node bin/setup.js
      - run: node_modules/.bin/node test/advisories/main.ts
