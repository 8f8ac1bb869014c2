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
    timeout-minutes: 180
    container:
      image: node:26-bookworm
      # Kubernetes needs a cgroup beside the container's own.
      options: --privileged --init --cgroupns=host
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/machine
      - run: npm run install:programs -- --soak
      - run: npm run test:soak

  faults:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3]
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/machine
      - run: node_modules/.bin/node test/e2e/operations/several-machines/main.ts --faults . --part ${{ matrix.part }}/3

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
