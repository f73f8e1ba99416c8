# Faultline's own long tests, the search for mutants, the real applications, and the other tiers at
# full size. Projects that use Faultline need only chaos.yml.
name: nightly

on:
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part:
          - adapters
          - campaigns
          - clusters
          - combinations
          - debian
          - experiments
          - gallery
          - images
          - incidents
          - limits
          - machine
          - protected
          - random
          - scenarios
          - services
          - simulated
          - stacks
          - tables
          - mutants
          - applications
          - sim
          - hosts
          - servers
          - docker
          - package
    env:
      FAULTLINE_TEST_SIZE: full
    # .ci/run needs root on Debian 12. It starts a Docker engine, whose data in /tmp cannot be on
    # the container's overlay file system.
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
