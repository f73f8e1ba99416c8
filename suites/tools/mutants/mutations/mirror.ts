/** Mutants of mirroring: what must be durable before a write is acknowledged. */
import type { Mutation } from "./mutation.ts";

const COMPLETE = "node/core/pair/storage/complete.ts";
const MIRROR = "node/core/pair/mirror/mirror.ts";
const WRITER = "node/core/pair/storage/writer.ts";

export const MIRROR_MUTATIONS: readonly Mutation[] = [
  {
    name: "a write completes without the peer's acknowledgement",
    rule: "P2",
    edits: [
      {
        file: "node/core/pair/state/mirror.ts",
        find: "Math.min(localDurable, first === undefined ? localDurable : first.number - 1)",
        replace: "first === undefined ? localDurable : Math.max(localDurable, first.number - 1)",
      },
    ],
  },
  {
    name: "the standby acknowledges a write before persisting it",
    rule: "P1",
    edits: [
      {
        file: MIRROR,
        find: "  enqueue(host, [write]);\n",
        replace:
          '  enqueue(host, [write]);\n  sendStream(host, session, { kind: "wrote", upTo: write.number, sums: [[write.number, write.sum]] });\n',
      },
    ],
  },
  {
    name: "a guest flush is acknowledged without fsync",
    rule: "P2, P3",
    edits: [
      {
        file: COMPLETE,
        find: "isRedirected(host) ? mirror.lastWrite",
        replace: 'host.vm.kind === "running" ? mirror.lastWrite',
      },
    ],
  },
  {
    name: "an output leaves before earlier flushes are complete",
    rule: "P3",
    edits: [
      {
        file: "node/core/pair/guest/run.ts",
        find: "releaseOutputs(host, vm, mirror.completedFlush,",
        replace: "releaseOutputs(host, vm, mirror.flushes,",
      },
    ],
  },
  {
    name: "a read on another session ignores the barrier of the writes that it saw",
    rule: "P3",
    edits: [
      {
        file: "node/core/pair/guest/run.ts",
        find: "  vm.held.push(...result.outputs);\n",
        replace:
          "  const isRead = result.writes.length === 0;\n  vm.held.push(...result.outputs.map((one) => (isRead ? { ...one, barrier: 0 } : one)));\n",
      },
      {
        file: "node/core/vm/output.ts",
        find: "  const releasable = firstBlocked === -1 ? vm.held : vm.held.slice(0, firstBlocked);\n",
        replace:
          "  const releasable = vm.held.filter(({ barrier, cause }) => barrier <= flushed && cause <= known);\n",
      },
      {
        file: "node/core/vm/output.ts",
        find: "    vm.held = firstBlocked === -1 ? [] : vm.held.slice(firstBlocked);\n",
        replace:
          "    vm.held = vm.held.filter((one) => firstBlocked >= 0 && !releasable.includes(one));\n",
      },
    ],
  },
  {
    name: "the intent log is skipped",
    rule: "P1",
    edits: [
      {
        file: "node/core/pair/state/intent-log.ts",
        find: 'return [...newlySet].map(([volume, set]) => ({ op: "intents", volume, set, clear: [] }));',
        replace: "return [];",
      },
    ],
  },
  {
    name: "a block is written in one flush with its intent bit",
    rule: "P1",
    edits: [
      {
        file: WRITER,
        find: '  const token = commit(host, ops, { kind: "round" });\n  writer.submitted({ phase: "intents", token, writes });\n',
        replace: '  commit(host, ops, { kind: "clear" });\n  commitBlocks(host, writes);\n',
      },
    ],
  },
  {
    name: "an intent bit is cleared when the write is durable on one side",
    rule: "P16",
    edits: [
      {
        file: "node/core/pair/storage/bitmaps.ts",
        find: "return host.mirror.completed;",
        replace: "return host.writer.durable;",
      },
    ],
  },
  {
    name: "a guest flush does not order disk writes",
    rule: "P15",
    edits: [
      {
        file: "node/core/pair/state/write-queue.ts",
        find: "write.epoch !== epoch || seen.has(block) || ",
        replace: "",
      },
    ],
  },
  {
    name: "a resend ignores the peer's applied position",
    rule: "P17",
    edits: [
      {
        file: MIRROR,
        find: "sameBoot(peer.vmBoot, vm.vmBoot) ? peer.applied : 0;",
        replace: "sameBoot(peer.vmBoot, vm.vmBoot) ? 0 : 0;",
      },
    ],
  },
  {
    name: "the dirty map is not persisted",
    rule: "P1",
    edits: [
      {
        file: "node/core/pair/state/dirty-map.ts",
        find: 'return set.length > 0 ? [{ op: "dirty", volume, set, clear: [] }] : [];',
        replace: "return [];",
      },
      {
        file: "node/core/pair/state/dirty-map.ts",
        find: 'return added.length > 0 ? [{ op: "dirty-extents", volume, extents: added }] : [];',
        replace: "return [];",
      },
    ],
  },
  {
    name: "the dirty bit goes to the disk after the acknowledgement",
    rule: "P1",
    edits: [
      { file: WRITER, find: "[...dirtyOps(host, writes)]", replace: "[]" },
      {
        file: WRITER,
        find: "  const { phase, writes } = host.writer.committed(token);\n",
        replace:
          '  const { round } = host.writer;\n  const late = round?.phase === "data" ? dirtyOps(host, round.writes) : [];\n  if (late.length > 0) commit(host, late, { kind: "clear" });\n  const { phase, writes } = host.writer.committed(token);\n',
      },
    ],
  },
  {
    name: "pending writes complete before the standalone state is durable",
    rule: "P1, T1, T2",
    edits: [
      {
        file: "node/core/pair/authority/claims.ts",
        find: '    { kind: "sole", why },\n    ops,\n  );\n',
        replace:
          '    { kind: "sole", why },\n    ops,\n  );\n  stopAwaitingPeer(host, Number.MAX_SAFE_INTEGER);\n',
      },
      {
        file: "node/core/pair/authority/claims.ts",
        find: 'import { markIntentsDirty } from "../storage/bitmaps.ts";\n',
        replace:
          'import { stopAwaitingPeer } from "../storage/complete.ts";\nimport { markIntentsDirty } from "../storage/bitmaps.ts";\n',
      },
    ],
  },
];
