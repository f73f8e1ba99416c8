/**
 * Mutants of lockstep: when output is released, what the standby keeps, and when each host writes
 * its own copy. A mutant is a deliberate bug, and `shadow` is the standby's running copy of the VM.
 */
import { CHECKPOINT_MUTATIONS } from "./checkpoints.ts";
import type { Mutation } from "./mutation.ts";

const END = "node/core/pair/session/end-lockstep.ts";
const JOIN = "node/core/pair/lockstep/join.ts";
const MIRROR = "node/core/pair/mirror/mirror.ts";
const RUNNER = "node/core/pair/lockstep/active.ts";
const STANDBY = "node/core/pair/lockstep/standby.ts";
const SUMS = "node/core/pair/state/comparison.ts";
const TAKEOVER = "node/core/pair/lockstep/takeover.ts";
const VM = "node/core/pair/guest/run.ts";

export const LOCKSTEP_MUTATIONS: readonly Mutation[] = [
  {
    name: "an output leaves before the standby has its cause",
    rule: "LS6",
    edits: [
      {
        file: "node/core/vm/output.ts",
        find: "cause > known",
        replace: "known < 0",
      },
    ],
  },
  {
    name: "an entry counts as acknowledged once it is sent",
    rule: "LS3",
    edits: [
      {
        file: RUNNER,
        find: "    sendLog(host, host.session, entries);\n",
        replace:
          "    sendLog(host, host.session, entries);\n  if (isLockstepOn(vm)) lockstep.log.received = vm.last;\n",
      },
      {
        file: RUNNER,
        find: "ActiveLockstep, receivedByStandby }",
        replace: "ActiveLockstep, isLockstepOn, receivedByStandby }",
      },
    ],
  },
  {
    name: "client bytes are acknowledged before the standby has them",
    rule: "LS6",
    edits: [
      {
        file: RUNNER,
        find: "if (result.exec <= receivedByStandby(vm)) acknowledge",
        replace: "if (receivedByStandby(vm) >= 0) acknowledge",
      },
    ],
  },
  {
    name: "an output leaves when its flush is durable on the active host only",
    rule: "LS6",
    edits: [
      {
        file: MIRROR,
        find: "    mirror.awaitPeer(toSend.filter((write) => !isStoredByStandby(host, write)));\n",
        replace: "    for (const write of toSend) isStoredByStandby(host, write);\n",
      },
    ],
  },
  {
    name: "a compared output leaves before the comparison",
    rule: "LS6",
    edits: [
      {
        file: "node/core/pair/state/active-lockstep.ts",
        find: "return Math.min(known, vm.lockstep.comparison.compared);",
        replace: "return known;",
      },
    ],
  },
  {
    name: "an entry counts as compared when one machine has reported its checksum",
    rule: "LS6",
    edits: [
      {
        file: SUMS,
        find: "      reporter.set(key, sum);\n",
        replace:
          "        reporter.set(key, sum);\n      if (key % KEYS_PER_ENTRY === 0) compared = Math.max(compared, key / KEYS_PER_ENTRY);\n",
      },
    ],
  },
  {
    name: "the old active host releases output after its session ended",
    rule: "LS20",
    edits: [
      {
        file: VM,
        find: "releasableTo(vm, host.config.release)",
        replace:
          'host.session.kind === "open" ? releasableTo(vm, host.config.release) : Number.MAX_SAFE_INTEGER',
      },
      {
        file: END,
        find: "import { sendStream }",
        replace: 'import { completeWrites } from "../storage/complete.ts";\nimport { sendStream }',
      },
      {
        file: END,
        find: '  if (vm.kind !== "running" || isLockstepOn(vm)) return;',
        replace:
          '  if (vm.kind === "running" && vm.lockstep !== null) {\n    host.mirror.forgetUnacked(Number.MAX_SAFE_INTEGER);\n    completeWrites(host);\n  }\n  if (vm.kind !== "running" || isLockstepOn(vm)) return;',
      },
    ],
  },
  {
    name: "lockstep begins while mirrored writes are in flight",
    rule: "LS27",
    edits: [
      {
        file: JOIN,
        find: "if (!isQuiescent(host, vm) || lockstep.exec < vm.last) {",
        replace: "if (vm.isBusy) {",
      },
    ],
  },
  {
    name: "the standby's machine reads this host's clock",
    rule: "LS1",
    edits: [
      {
        file: STANDBY,
        find: "const entries = shadow.beginBatch(host.now);",
        replace:
          "const t = Math.floor(host.now * 1_000);\n  const entries = shadow.beginBatch(host.now).map((entry) => ({ ...entry, t: Math.max(entry.t, t) }));",
      },
    ],
  },
  {
    name: "the standby's machine uses this host's wall clock",
    rule: "LS25",
    edits: [
      {
        file: STANDBY,
        find: "const entries = shadow.beginBatch(host.now);",
        replace:
          'const entries = shadow\n    .beginBatch(host.now)\n    .map((entry) => (entry.kind === "wall" ? { ...entry, offset: host.wall.microsAt(shadow.vm.bootedAt) } : entry));',
      },
    ],
  },
  {
    name: "memory is copied while the machine runs",
    rule: "LS3",
    edits: [
      {
        file: "node/machine/machine.ts",
        find: "        memory: memoryCopy,\n",
        replace: "        memory: whole,\n",
      },
    ],
  },
  {
    name: "the standby keeps no output for the clients that lack it",
    rule: "LS13",
    edits: [
      {
        file: STANDBY,
        find: "  keepOutputs(shadow, result.outputs);\n  noteReceived(vm, result.receives);",
        replace: "  noteReceived(vm, result.receives);",
      },
    ],
  },
  {
    name: "a standby drops its machine as soon as the session ends",
    rule: "LS16",
    edits: [
      {
        file: END,
        find: "if (shadow !== null && !shadow.isKept) dropShadow",
        replace: "if (shadow !== null) dropShadow",
      },
    ],
  },
  {
    name: "the log that a standby has not executed is dropped at a takeover",
    rule: "LS18",
    edits: [
      {
        file: TAKEOVER,
        find: "vm.backlog = shadow.takeQueue();",
        replace: "vm.backlog = [];",
      },
    ],
  },
  {
    name: "a migrated VM keeps its term",
    rule: "LS31, SW1",
    edits: [{ file: TAKEOVER, find: "const term = vm.term + 1;", replace: "const { term } = vm;" }],
    beyondPlans: {
      why: "The pair rearms when the switch ignores it, so clients see only a short delay",
      suite: "suites/node/core/quick/pair/host/exactly-once.test.ts",
    },
  },
  {
    name: "a standby that takes over gives its restarted peer a lease",
    rule: "P6",
    edits: [
      {
        file: "node/core/pair/session/heartbeats.ts",
        find: "if (host.suspicion.exclusion !== null) return false;",
        replace: "",
      },
    ],
    beyondPlans: {
      why: "A heartbeat must overtake the handshake of a host that restarted at once",
      suite: "suites/node/core/pair/lockstep/memory-survives.test.ts",
    },
  },
  {
    name: "a migration's source is assumed to have every later entry",
    rule: "LS26",
    edits: [
      {
        file: TAKEOVER,
        find: "vm.lockstep = ActiveLockstep.established(vm.last, host.now);",
        replace: "vm.lockstep = ActiveLockstep.established(Number.MAX_SAFE_INTEGER, host.now);",
      },
    ],
  },
  {
    name: "machine checksums are assumed to match",
    rule: "divergence",
    beyondPlans: {
      why: "A flip that no host detects counts as a fault without effect, so the run is undecided",
      suite: "suites/node/core/pair/lockstep/mismatch.test.ts",
    },
    edits: [
      {
        file: SUMS,
        find: "if (other !== sum)",
        replace: "if (other < 0)",
      },
    ],
  },
  {
    name: "mirrored writes overtake the end of lockstep",
    rule: "LS28",
    edits: [
      {
        file: END,
        find: '  if (lockstep.phase === "on") lockstep.leave();\n  else endLockstep(host, why);\n',
        replace: "  endLockstep(host, why);\n",
      },
    ],
  },
  {
    name: "duplicate output is delivered to the client",
    rule: "SW3",
    edits: [
      {
        file: "node/core/switch/host-stream.ts",
        find: "      const bytes = overlap === 0 ? frame.bytes : frame.bytes.subarray(overlap);\n",
        replace: "      const { bytes } = frame;\n",
      },
      {
        file: "node/core/switch/host-stream.ts",
        find: "if (overlap < lengthOf(frame) && !isFromOtherSide)\n",
        replace: 'if (overlap < lengthOf(frame) || frame.what === "data")\n',
      },
    ],
  },
  {
    name: "a standby claims while still acknowledging the log",
    rule: "LS15, P8",
    edits: [
      {
        file: "node/core/pair/authority/claims.ts",
        find: '    host.session.kind === "none" &&\n    host.handshake.pending === null &&\n',
        replace: "",
      },
      {
        file: "node/core/pair/authority/claims.ts",
        find: '    invariant(host.session.kind === "none", "a claim is out only while no session is open");\n',
        replace: "",
      },
      {
        file: "node/core/pair/authority/suspect.ts",
        find: 'closeSession(host, host.suspicion.exclusion?.why ?? "the peer is suspected");',
        replace: ";",
      },
    ],
  },
  {
    name: "a takeover releases output that is not yet flushed",
    rule: "P3",
    edits: [
      {
        file: "node/core/pair/lockstep/takeover.ts",
        find: "holdUnflushed(host, vm);",
        replace: "",
      },
    ],
    beyondPlans: {
      why: "The standby's disk must be several flushes behind at the takeover",
      suite: "suites/node/core/quick/pair/lockstep/unflushed-output.test.ts",
    },
  },
  {
    name: "a VM migrates while its writes are in flight",
    rule: "LS32",
    edits: [
      {
        file: "node/core/pair/lockstep/takeover.ts",
        find: "!isQuiescent(host, vm) || ",
        replace: "",
      },
    ],
    beyondPlans: {
      why: "A migration must begin while a slow disk is several flushes behind",
      suite: "suites/node/core/pair/lockstep/slow-disk-migration.test.ts",
    },
  },
  {
    name: "a standby ignores the connections of the copied machine",
    rule: "LS13",
    edits: [
      {
        file: "node/core/pair/lockstep/standby.ts",
        find: "noteReceived(vm, state.receives);",
        replace: "",
      },
    ],
    beyondPlans: {
      why: "A client must stay idle from before the join until the takeover",
      suite: "suites/node/core/quick/pair/lockstep/idle-client.test.ts",
    },
  },
  {
    name: "resolve resumes the wrong halted machine",
    rule: "divergence",
    edits: [
      {
        file: "node/core/pair/lockstep/mismatch.ts",
        find: "const isOwn = keep === host.config.host;",
        replace: "const isOwn = keep !== host.config.host;",
      },
    ],
  },
  {
    name: "the standby skips a write whose contents the block has had before",
    rule: "P14",
    only: "swarm/writes",
    edits: [
      {
        file: "node/core/pair/storage/writer.ts",
        find: '    ops.push({ op: "block", volume, lba, data, sum });',
        replace: `const stored = STORED.get(host) ?? new Set();
          const isRepeat = stored.has([lba, sum].join());
          STORED.set(host, stored.add([lba, sum].join()));
          if (!isRepeat || host.shadow === null) ops.push({ op: "block", volume, lba, data, sum });`,
      },
      {
        file: "node/core/pair/storage/writer.ts",
        find: "export function enqueue(",
        replace: "const STORED = new WeakMap();\nexport function enqueue(",
      },
    ],
  },
  ...CHECKPOINT_MUTATIONS,
];
