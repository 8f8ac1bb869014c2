# Runs what takes too long for every change.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: node:22-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/machine
      - run: npm run test:soak

  simulation:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        options:
          - --whole 1000
          - --whole 1000 --from 1001
          - --sweep 1000
          - --queues 1000
          - --bad-member --sweep 500
          - --hours 168 --nodes 1
          - --hours 24
          - --mutants
    steps:
      - uses: actions/checkout@v4
      - run: npm run sim -- ${{ matrix.options }}
