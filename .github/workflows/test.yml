# Faultline's own static checks and tests. Projects that use Faultline need only chaos.yml.
name: test

on:
  push:
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # The README's two commands, as an ordinary user.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 20, cache: npm }
      - run: npm ci --ignore-scripts && npm start
      - run: npm test

  # .ci/run only imitates a Mac.
  macos:
    runs-on: macos-15
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - run: npm ci
      - run: npm start
      - run: npm test
      - run: npm test -- suites/e2e/local/macos.test.ts suites/{node/io,harness/local}/*.test.ts

  part:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        part: [check, sim, hosts, servers, docker, package]
    # The same container as in nightly.yml, which gives the reasons.
    container:
      image: golang:bookworm
      options: --privileged --init
      volumes: ["/tmp", "/dev:/dev"]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 20 }
      - run: apt-get update -qq && apt-get install -y -qq bzip2
      - uses: mamba-org/setup-micromamba@v3
        with: { init-shell: none }
      - run: git config --global --add safe.directory "$PWD"
      # Ubuntu's kernel refuses user namespaces to a process without capabilities, as some tests are.
      - run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: .ci/nest-cgroups && .ci/run --part ${{ matrix.part }}
      - if: ${{ failure() }}
        uses: actions/upload-artifact@v6
        with:
          name: tap-output-${{ matrix.part }}
          path: .tap/last-run.tap
          include-hidden-files: true

  # .ci/run replaces every image with a stand-in. This job uses the runner's engine and the real ones.
  real-images:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    env:
      FAULTLINE_REQUIRE_TOOLS: "1"
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - run: npm ci
      - run: for image in node:24-slim postgres:18 redis:7.2-alpine; do docker pull -q "$image"; done
      - run: npm test -- suites/e2e/compose/{service,tour}.test.ts suites/e2e/stacks/{shop,released}.test.ts
