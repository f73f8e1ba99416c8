# Host a crashes. Its Level 3 VM continues from memory and its Level 2 VM reboots.
# The VMs on host b only lose their standby.
name: level3/mixed-levels
title: VMs at both levels and on both hosts survive a crash
level: 3
beds: [local, sim]
topology:
  vms:
    - { level: 3, preferred: a }
    - { level: 2, preferred: a }
    - { level: 3, preferred: b }
    - { level: 2, preferred: b }
workload: short
steps:
  - atMs: { from: 0, to: 300 }
    fault: restart-host
    on: a
    forMs: { from: 800, to: 1500 }
converge: duplex
expect:
  alone: 1
  vms:
    vm1: { boots: 0, resets: 0, unserved: 0 }
    vm2: { boots: 1 }
    vm3: { boots: 0, resets: 0, unserved: 0 }
    vm4: { boots: 0, resets: 0, unserved: 0 }
