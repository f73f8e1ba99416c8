/**
 * A block that fails its checksum at start may be a write that a power failure tore. The host
 * repairs it from the peer if it can, so that a damaged copy never overwrites an intact one
 * (rule P34). Otherwise it seals the block, which accepts it as it is, unless other evidence shows
 * corruption.
 *
 * These tests call the steps of one host directly. `page` is its persisted metadata, in which the
 * right `sole` means standalone, `open` in sync with a peer, and `none` quarantined. Rule numbers
 * refer to docs/internals/protocol.
 */

import t from "tap";
import { sumOfBlock } from "../../../../../../node/core/block-sum.ts";
import type { DiskContents } from "../../../../../../node/core/disk/ops.ts";
import { blankPage, type Page, UNPROTECTED } from "../../../../../../node/core/disk/page.ts";
import { markCorruptIfDue } from "../../../../../../node/core/pair/health/scrub.ts";
import { start } from "../../../../../../node/core/pair/host/start.ts";
import {
  fetchTorn,
  repairTorn,
  resolveTornIfDue,
} from "../../../../../../node/core/pair/resync/torn.ts";
import { commit } from "../../../../../../node/core/pair/state/commits.ts";
import type { HostState } from "../../../../../../node/core/pair/state/host-state.ts";
import { BLOCK_SIZE, ZERO_BLOCK_SUM } from "../../../../../../node/core/units.ts";
import { newHost, notesOf, openSession } from "../../../support/host-state.ts";
import { BLOCKS, VOLUMES } from "../../../support/world-state.ts";

const LBA = 3;
const blockOf = (byte: number) => {
  const data = new Uint8Array(BLOCK_SIZE).fill(byte);
  return { lba: LBA, data, sum: sumOfBlock(data) };
};
const STALE = blockOf(1);
const ACKNOWLEDGED = blockOf(2);
const TORN = blockOf(3);
const SOURCE = {
  verdict: { kind: "resync" },
  resync: { side: "source", touch: () => undefined },
};

/** A corrupt block outside the extent whose write-intent bit is set. */
const corrupt = (byte: number, sum: number | null = ACKNOWLEDGED.sum) => ({
  corrupt: [{ volume: 0, lba: 900, sum, data: blockOf(byte).data }],
});

/** Starts a standalone host whose block holds TORN in place of ACKNOWLEDGED. */
function started(disk: Partial<DiskContents> = {}, page: Partial<Page> = {}): HostState {
  const host = newHost();
  const blank = blankPage({ cluster: "c", vm: "vm1", volumes: VOLUMES });
  const contents: DiskContents = {
    page: { ...blank, right: "sole", copy: "ahead", ...page },
    applied: null,
    intents: new Map([[0, new Set([0])]]),
    dirty: new Map([[0, new Set()]]),
    sums: new Map([[0, new Uint32Array(BLOCKS).fill(ZERO_BLOCK_SUM).fill(TORN.sum, LBA, LBA + 1)]]),
    torn: [{ volume: 0, lba: LBA, sum: ACKNOWLEDGED.sum, data: TORN.data }],
    corrupt: [],
    lostEntries: 0,
    ...disk,
  };
  start(host, { kind: "start", now: 0, wallMs: 0, disk: contents, ids: ["1".repeat(32)] });
  return host;
}

/** The checksums of the blocks that the host has written. */
const written = ({ out }: HostState): readonly number[] =>
  out
    .flatMap((effect) => (effect.kind === "commit" ? effect.ops : []))
    .flatMap((op) => (op.op === "block" ? op.sum : []));

const marksOf = ({ out }: HostState): readonly object[] =>
  out
    .flatMap((effect) => (effect.kind === "commit" ? effect.ops : []))
    .flatMap((op) => (op.op === "corrupt" ? { set: op.set, clear: op.clear } : []));

function writtenAfterWait(host: HostState): readonly number[] {
  host.now += host.config.timing.stepTimeout;
  resolveTornIfDue(host);
  return written(host);
}

await t.test("only the peer block with the stored checksum repairs a torn one", async (t) => {
  const afterReply = (block: typeof STALE | null): readonly number[] => {
    const host = started();
    openSession(host, SOURCE);
    t.same(writtenAfterWait(host), [], "nothing is sealed while the reply is pending");
    repairTorn(host, 0, LBA, block);
    return writtenAfterWait(host);
  };
  t.same(afterReply(ACKNOWLEDGED), [ACKNOWLEDGED.sum]);
  t.same(afterReply(STALE), [TORN.sum], "a stale block is ignored, and the torn one sealed");
  t.same(afterReply(null), [TORN.sum]);
});

await t.test("an unrequested or outdated reply writes nothing", async (t) => {
  const host = started();
  repairTorn(host, 0, LBA, ACKNOWLEDGED);
  t.same(written(host), [], "not requested");
  fetchTorn(host, openSession(host, SOURCE));
  host.corrupt.overwrite([{ op: "block", volume: 0, ...STALE }], 0);
  host.checksums.set(0, LBA, STALE.sum);
  repairTorn(host, 0, LBA, STALE);
  t.same(written(host), [], "overwritten since the request");
});

await t.test("a rewritten block is copied again by a running resync", async (t) => {
  const host = started();
  const touch = t.captureFn(() => undefined);
  fetchTorn(host, openSession(host, { ...SOURCE, resync: { side: "source", touch } }));
  repairTorn(host, 0, LBA, ACKNOWLEDGED);
  t.equal(touch.calls.length, 1);
  t.equal(host.checksums.of(0, LBA), ACKNOWLEDGED.sum);
});

await t.test("a standalone host waits for its peer, then seals with an alert", async (t) => {
  const host = started();
  resolveTornIfDue(host);
  t.same(written(host), []);
  t.same(writtenAfterWait(host), [TORN.sum]);
  t.match(notesOf(host).at(-1), { code: "torn-block", detail: /accepted as torn/ });
  t.same(
    writtenAfterWait(started({}, { right: "open", copy: "in-sync" })),
    [],
    "a paired host does not seal",
  );
});

await t.test("sealing waits for a handshake that is due", async (t) => {
  const host = started();
  for (const path of host.paths) path.conn = 1;
  host.handshake.require();
  t.same(writtenAfterWait(host), []);
});

await t.test("a disk that was truncated or stopped cleanly is never sealed", async (t) => {
  t.same(writtenAfterWait(started(corrupt(0))), [], "a written block reads as zeros");
  t.same(writtenAfterWait(started({ isClean: true })), [], "a clean stop tears nothing");
  t.same(writtenAfterWait(started(corrupt(9))), [TORN.sum], "bit rot elsewhere is no truncation");
  t.same(writtenAfterWait(started(corrupt(0, null))), [TORN.sum], "nor is a corrupt checksum");
});

await t.test("a block that no crash explains is not sealed, and is marked", async (t) => {
  const bad = { volume: 0, lba: LBA, sum: ACKNOWLEDGED.sum, data: TORN.data };
  const many = (length: number) => ({
    torn: Array.from({ length }, (_, lba) => ({ ...bad, lba })),
  });
  t.same(writtenAfterWait(started({ torn: [{ ...bad, isMarked: true }] })), [], "known before");
  t.same(writtenAfterWait(started({ torn: [{ ...bad, sum: null }] })), [], "a garbled entry");
  t.same(writtenAfterWait(started(many(257))), [], "more than a round");
  t.equal(writtenAfterWait(started(many(256))).length, 256, "a whole round may be torn");
  const beside = started({ torn: [bad, { ...bad, lba: 9, isMarked: true }] });
  t.equal(writtenAfterWait(beside).length, 1, "a torn write beside a corrupt block");
  t.same(marksOf(started({ isClean: true })), [{ set: [LBA], clear: [] }]);
  t.same(marksOf(started()), [], "a block that may be torn is not marked");
});

await t.test("a mark is cleared only when its block's repair is durable", async (t) => {
  const host = started({ isClean: true });
  const token: number = commit(host, [{ op: "block", volume: 0, ...STALE }], { kind: "clear" });
  markCorruptIfDue(host);
  t.equal(marksOf(host).length, 1);
  host.disk.completed(token, host.now);
  markCorruptIfDue(host);
  t.same(marksOf(host).slice(1), [{ set: [], clear: [LBA] }]);
});

await t.test("only a copy that no peer could repair is sealed at start", async (t) => {
  t.same(written(started({}, { right: "none", copy: "inconsistent" })), [TORN.sum]);
  t.same(written(started({}, { protection: UNPROTECTED })), [TORN.sum]);
  t.same(written(started(corrupt(0), { protection: UNPROTECTED })), [], "unless it was truncated");
});

await t.test("a disk that lost checksums is quarantined", async (t) => {
  t.match(started({ lostEntries: 1 }).pageNext, { right: "none", copy: "inconsistent" });
  t.match(started().pageNext, { right: "sole", copy: "ahead" });
});
