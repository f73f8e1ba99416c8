# The VM has served clients from one host. It is protected without a reboot, and the crash that
# follows shows that the new copy holds every acknowledged write.
name: level2/protect-under-load
title: A running VM is protected, then its host crashes
level: 2
beds: [local, sim]
topology:
  vms: [{ protected: false }]
workload: bulky
steps:
  - atMs: { from: 0, to: 500 }
    operator: protect
    on: active
    level: 2
  - when: { after: duplex, plusMs: { from: 300, to: 600 } }
    fault: kill-host
    on: active
expect:
  boots: 1
  resync: full
