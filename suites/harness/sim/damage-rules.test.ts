/**
 * The simulator's invariants on disk damage. Each fails on a hand-built bad history, and holds on a
 * correct one. A test is named after its invariant (docs/internals/protocol/invariants.md).
 *
 * `scrub-reports`: a host reports a damaged sector within one pass of its scrub, unless it
 * overwrites the sector first. `damage-contained`: a damaged resync source sends no block that
 * lacks an acknowledged write. The states come from forged.ts, where `ledger` records the VM's
 * writes and the replies that were released to clients.
 */
import t from "tap";
import { DamageWatch } from "../../../harness/systems/pair/invariants/damage.ts";
import { MaskedDisk } from "../../../harness/systems/pair/invariants/masked-disk.ts";
import { UnexplainedDamage } from "../../../harness/systems/pair/invariants/unexplained-damage.ts";
import type { DiskOp } from "../../../node/core/disk/ops.ts";
import type { HostPeek } from "../../../node/core/pair/host/peek.ts";
import { ZERO_BLOCK_SUM } from "../../../node/core/units.ts";
import { BOOT, type Forged, ledger, look, sumOf, X } from "./forged.ts";

const PASS_BLOCKS = 100;
/** The reply that acknowledges the first write of block X. */
const REPLY = { session: 1, position: 1 };
const SECTOR = 4_096;

function damageAt(offset: number, isReadable = true) {
  const bytes = new Uint8Array(512).fill(7);
  return { sectors: [{ offset, bytes, isReadable }], contents: () => [] };
}

await t.test("scrub-reports", async (t) => {
  const after = (blocks: number, meanwhile?: (watch: DamageWatch) => void) => {
    const watch = new DamageWatch("a");
    watch.damaged(damageAt(SECTOR), PASS_BLOCKS);
    watch.scrubbed(blocks);
    meanwhile?.(watch);
    return watch.scrubReports();
  };
  const alert = (code: string) => (watch: DamageWatch) =>
    watch.noted({ what: "alert", code, detail: "" });
  const unreported = /a scrubbed its whole disk and did not report the damage at byte 4096/;
  t.match(after(PASS_BLOCKS), unreported);
  t.match(after(PASS_BLOCKS, alert("link-down")), unreported);
  t.match(
    after(PASS_BLOCKS, (watch) => watch.overwritten(0, SECTOR)),
    unreported,
  );
  t.equal(after(PASS_BLOCKS - 1), null, "the pass is not over");
  t.equal(after(PASS_BLOCKS, alert("bad-block")), null);
  t.equal(after(PASS_BLOCKS, alert("bad-metadata")), null);
  t.equal(
    after(PASS_BLOCKS, (watch) => watch.overwritten(SECTOR, 512)),
    null,
  );
  t.equal(
    after(PASS_BLOCKS, (watch) => watch.reset()),
    null,
    "the host stopped",
  );
});

await t.test("damage-contained", async (t) => {
  const copied = (sum: number, acknowledgedAt: "before the read" | "after the read") => {
    const guestWrites = ledger();
    const watch = new DamageWatch("a");
    if (acknowledgedAt === "before the read") guestWrites.release(BOOT, REPLY);
    watch.reading({ kind: "read-blocks", token: 1, volume: 0, lbas: [X] }, guestWrites);
    guestWrites.release(BOOT, REPLY);
    const blocks = [{ lba: X, sum, data: new Uint8Array() }];
    return watch.damageContained({ kind: "copy", volume: 0, blocks }, guestWrites);
  };
  t.match(copied(ZERO_BLOCK_SUM, "before the read"), /a copies block 0\/7 to its peer without/);
  t.equal(copied(sumOf(3), "before the read"), null);
  t.equal(copied(ZERO_BLOCK_SUM, "after the read"), null);
});

/** A running host whose disk is idle, and which knows these blocks to be corrupt. */
function knowing(lbas: readonly number[]): HostPeek {
  const list = () => lbas.map((lba) => ({ volume: 0, lba }));
  const corrupt = { count: lbas.length, list, has: () => true };
  return look("a", { peek: { running: true, corrupt } }).peek as HostPeek;
}

await t.test("damage-refused", async (t) => {
  const torn: Forged = { copy: "ahead", bad: [X], intents: [X], sums: { [X]: sumOf(9) } };
  const write = (sum: number): DiskOp => {
    return { op: "block", volume: 0, lba: X, sum, data: new Uint8Array() };
  };
  const restarted = (disk: Forged, known: readonly number[] = []) => {
    const { image } = look("a", { ...torn, ...disk });
    const watch = new UnexplainedDamage("a");
    watch.replaced(image, image);
    watch.stepped(knowing(known));
    watch.died();
    watch.committed(image, []);
    return {
      commit: (...ops: readonly DiskOp[]) => watch.committed(image, ops),
      boot: () => watch.booted(image),
    };
  };
  const seal: DiskOp = write(sumOf(9));
  const blocks = (length: number): Forged => {
    const bad = Array.from({ length }, (_, lba) => lba);
    return { bad, intents: bad };
  };
  t.match(restarted({ cutOff: [X] }).commit(seal), /a accepts block 0\/7 as torn, .* cut short/);
  t.match(restarted({}, [X]).commit(seal), /it was known to be corrupt/);
  t.match(restarted({ intents: [] }).commit(seal), /no write to it was in flight/);
  t.match(restarted(blocks(257)).commit(seal), /257 blocks are bad/);
  t.match(restarted({ cutOff: [X] }).boot(), /a boots with a bad block 0\/7/);
  t.equal(restarted({}).commit(seal), null, "a torn write");
  t.equal(restarted(blocks(256)).commit(seal), null, "a whole round of them");
  const repaired = restarted({ cutOff: [X] });
  t.same([repaired.commit(write(sumOf(3))), repaired.boot()], [null, null], "a repair");
  const page = { ...knowing([]).page, hold: { kind: "force", wallMs: 1 } } as const;
  t.equal(restarted({ cutOff: [X] }).commit(seal, { op: "page", page }), null, "an operator");
});

await t.test("resync-can-end", async (t) => {
  const watch = new UnexplainedDamage("a");
  t.match(watch.merged(knowing([X])), /a begins a resync although .* block 0\/7 is corrupt/);
  t.equal(watch.merged(knowing([])), null);
});

await t.test("metadata damage is hidden from the other invariants until a stop", async (t) => {
  const zeros = (_offset: number, length: number) => new Uint8Array(length);
  const disk = new MaskedDisk(() => ({ host: "a", size: 0, read: zeros, close() {} }));
  const source = disk.source();
  disk.mask(damageAt(SECTOR));
  t.same([...source.read(SECTOR - 1, 2)], [0, 7]);
  t.same(disk.unmask(), [], "the stop reveals the true contents");
  t.same([...source.read(SECTOR, 1)], [0]);
  disk.mask(damageAt(SECTOR));
  disk.landed([{ offset: SECTOR, bytes: new Uint8Array(512) }]);
  t.equal(disk.unmask(), null, "a rewritten sector is no longer damaged");
});
