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
    timeout-minutes: 200
    strategy:
      fail-fast: false
      matrix:
        part:
          - adapters # third-party servers
          - campaigns # searches for planted bugs, and workers on a queue
          - clusters # live clusters of each guest and system, commands, the console, signals
          - combinations # `run` of each guest and system, with each level, bed and workload
          - debian # PostgreSQL on Debian at Level 3
          - experiments # those combinations for `limits` and `compare`
          - gallery # the slow rows of docs/guides/bugs-found.md
          - images # small VM images
          - incidents # a live cluster's incidents against an outside client, under every fault
          - limits # `limits` on real servers, and `--ssh`
          - machine # failovers in an emulated Debian with systemd, cgroup v2, AppArmor and KVM
          - protected # the application around a protected service, and a whole stack's cluster
          - random # those combinations for random plans
          - scenarios # every scenario on real processes, and its agreement with the simulator
          - services # compose services as guests, writable layers and upgrades
          - simulated # soak tests and more seeds
          - stacks # users' compose files: clients, replicated servers, jobs, workflow and guide
          - tables # whole tables of a compose file, and the slow columns
          - mutants
          - applications # real applications, and generated stacks against plain Compose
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
