/**
 * The calls that each fault makes to the in-memory fake cluster. `a>b/alink0` is a replication link
 * that host a opens to host b. The cut `jam` holds a link's bytes until `mend` heals it.
 */
import type { BuiltInFault, FaultSpec } from "../../chaos/faults/registry.ts";
import type { Wrongs } from "./fake-parts.ts";

export interface FaultCase {
  readonly spec: FaultSpec;
  /** The calls made by the injection. */
  readonly injected: readonly string[];
  /** The calls made by the heal. A second heal may only repeat them. */
  readonly healed: readonly string[];
  readonly target: string;
  /** The defect that keeps the fault from taking effect. */
  readonly ineffective: Wrongs;
  readonly why: RegExp;
}

const A_LINKS = ["a>b/alink0", "a>b/alink1", "b>a/mgmt", "a>q1/quorum"].join(" ");
const ALL_OF_A = `${A_LINKS} a>s1/lan`;
export const both = { way: "both" } as const;
const DEAD = { killMisses: true };

/** These need two sites or a pool: wan-faults.test.ts and pool.test.ts cover them. */
export const TOPOLOGY_FAULTS = [
  "isolate-site",
  "cut-site-power",
  "lose-site",
  "kill-storage",
] as const;

/** hardware-faults.test.ts covers these on a simulated cluster. */
export const HARDWARE_FAULTS = [
  "crash-guest",
  "jump-clock",
  "drift-clock",
  "restore-quorum",
  "damage-disk",
] as const;

/** Only for servers: server-faults.test.ts and stacks/cells.test.ts cover these. */
export const SERVER_FAULTS = ["crash-host", "stop-host", "replace-host"] as const;

/**
 * One case for each kind of fault: the calls that it makes to the bed, and when it has no effect.
 */
export const CASES: {
  readonly [Kind in Exclude<
    BuiltInFault["name"],
    (typeof TOPOLOGY_FAULTS | typeof HARDWARE_FAULTS | typeof SERVER_FAULTS)[number]
  >]: FaultCase;
} = {
  "kill-host": {
    spec: { fault: "kill-host", on: "active" },
    injected: ["kill a"],
    healed: [],
    target: "a",
    ineffective: DEAD,
    why: /a is alive after its kill/,
  },
  "restart-host": {
    spec: { fault: "restart-host", on: "standby" },
    injected: ["kill b"],
    healed: ["start b"],
    target: "b",
    ineffective: DEAD,
    why: /b is alive after its kill/,
  },
  "pause-host": {
    spec: { fault: "pause-host", on: "active" },
    injected: ["pause a"],
    healed: ["resume a"],
    target: "a",
    ineffective: { pauseMisses: true },
    why: /a was not seen to pause/,
  },
  "pause-machine": {
    spec: { fault: "pause-machine", on: "active" },
    injected: ["pause machine a"],
    healed: ["resume machine a"],
    target: "a",
    ineffective: { pauseMisses: true },
    why: /a has no machine to pause/,
  },
  "cut-power": {
    spec: { fault: "cut-power", first: "standby", forMs: 100, secondAfterMs: 50 },
    injected: ["kill a b"],
    healed: ["start b", "start a"],
    target: "a and b, b first",
    ineffective: DEAD,
    why: /a is alive after its kill, b is alive after its kill/,
  },
  "kill-quorum": {
    spec: { fault: "kill-quorum", on: "quorum" },
    injected: ["kill q1"],
    healed: ["start q1"],
    target: "q1",
    ineffective: DEAD,
    why: /q1 is alive after its kill/,
  },
  "isolate-host": {
    spec: { fault: "isolate-host", on: "active", cut: "jam" },
    injected: [`cut ${A_LINKS} jam both`],
    healed: [`mend ${A_LINKS}`],
    target: "a",
    ineffective: { leaksOn: "b>a/mgmt" },
    why: /4 links cut, but nothing was stopped on b>a\/mgmt/,
  },
  partition: {
    spec: { fault: "partition", on: "active", groups: "majority", cut: "jam", ...both },
    injected: [`cut ${A_LINKS} jam both`],
    healed: [`mend ${A_LINKS}`],
    target: "a (a | q1 b)",
    ineffective: { leaksOn: "b>a/mgmt" },
    why: /4 links cut, but nothing was stopped on b>a\/mgmt/,
  },
  "flap-link": {
    spec: { fault: "flap-link", on: "a>b/alink0", cut: "refuse", downMs: 50, upMs: 50, forMs: 500 },
    injected: ["cut a>b/alink0 refuse both"],
    healed: ["mend a>b/alink0"],
    target: "a>b/alink0",
    ineffective: { leaksOn: "a>b/alink0" },
    why: /a>b\/alink0/,
  },
  "refuse-link": {
    spec: { fault: "refuse-link", on: "a", channels: ["alink"] },
    injected: ["cut a>b/alink0 a>b/alink1 refuse both"],
    healed: ["mend a>b/alink0 a>b/alink1"],
    target: "a (alink)",
    ineffective: { leaksOn: "a>b/alink1" },
    why: /nothing was stopped on a>b\/alink1/,
  },
  "blackhole-link": {
    spec: { fault: "blackhole-link", on: "active", ...both },
    injected: [`cut ${ALL_OF_A} blackhole both`],
    healed: [`mend ${ALL_OF_A}`],
    target: "a",
    ineffective: { leaksOn: "a>s1/lan" },
    why: /5 links cut, but nothing was stopped on a>s1\/lan/,
  },
  "jam-link": {
    spec: { fault: "jam-link", on: "a>b/alink0", way: "in" },
    injected: ["cut a>b/alink0 jam backward"],
    healed: ["mend a>b/alink0"],
    target: "a>b/alink0",
    ineffective: { leaksOn: "a>b/alink0" },
    why: /nothing was stopped on a>b\/alink0/,
  },
  "delay-link": {
    spec: {
      fault: "delay-link",
      on: "all",
      channels: ["mgmt"],
      latencyMs: 20,
      jitterMs: 5,
      rateKBps: 800,
      ...both,
    },
    injected: ["delay b>a/mgmt both"],
    healed: ["undelay b>a/mgmt"],
    target: "all (mgmt)",
    ineffective: { leaksOn: "b>a/mgmt" },
    why: /1 link slowed, but no delay was observed on b>a\/mgmt/,
  },
  "blank-disk": {
    spec: { fault: "blank-disk", on: "standby" },
    injected: ["kill b", "replace b blank"],
    healed: ["start b"],
    target: "b",
    ineffective: { sameDisk: true },
    why: /b ended by SIGKILL, 0 blocks of its disk changed/,
  },
  "break-disk": {
    spec: { fault: "break-disk", on: "standby", how: "full", slowMs: 1 },
    injected: ['break b {"kind":"error","on":["write"],"code":"ENOSPC"}'],
    healed: ['break b {"kind":"none"}'],
    target: "b",
    ineffective: { diskIdle: true },
    why: /0 disk calls failed/,
  },
  "rot-disk": {
    spec: { fault: "rot-disk", on: "standby", blocks: 2, place: 0 },
    injected: ["disks", "disks", "rot b 1", "disks"],
    healed: ["kill b", "start b"],
    target: "b",
    ineffective: { sameDisk: true },
    why: /0 of 1 written blocks were corrupted/,
  },
  "lose-flushes": {
    spec: { fault: "lose-flushes", on: "standby" },
    injected: ['break b {"kind":"lost-flushes"}'],
    healed: ["kill b", 'break b {"kind":"none"}', "start b"],
    target: "b",
    ineffective: { diskIdle: true },
    why: /0 flushes were acknowledged but skipped/,
  },
  "misdirect-write": {
    spec: { fault: "misdirect-write", on: "standby", place: 0 },
    injected: ["disks", 'break b {"kind":"misdirected","from":40960,"onto":40960}'],
    healed: ['break b {"kind":"none"}', "kill b", "start b"],
    target: "b",
    ineffective: { diskIdle: true },
    why: /0 writes were misdirected/,
  },
  "old-disk": {
    spec: { fault: "old-disk", on: "active", image: "calm" },
    injected: ["kill a", "replace a 5"],
    healed: ["start a"],
    target: "a",
    ineffective: { sameDisk: true },
    why: /0 blocks of its disk changed/,
  },
  "memory-bitflip": {
    spec: { fault: "memory-bitflip", on: "standby", page: 60 },
    injected: ["flip b"],
    healed: [],
    target: "b",
    ineffective: { flipsUnseen: true },
    why: /no host detected the flip/,
  },
};
