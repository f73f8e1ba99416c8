/**
 * The invariant `intent-first` requires that a block's bit in the write-intent log is durable before
 * the block is written. `noteRepairs` exempts a write that repairs a damaged disk with the data that
 * the peer holds, since it cannot make the copies differ. These tests show which writes are exempt.
 */
import t from "tap";
import { noteRepairs, type Watched } from "../../../harness/systems/pair/invariants/watched.ts";
import { ZERO_BLOCK_SUM } from "../../../node/core/units.ts";
import { X as BLOCK, type Forged, look } from "./forged.ts";

const GOOD_CHECKSUM = 7;
const OTHER_CHECKSUM = 8;

/** The disk was damaged, and has not been found equal to the peer's since. */
const STILL_DAMAGED = { isUntrusted: true };
/** The disk was damaged earlier in the run, and its data equals the peer's again. */
const ONCE_DAMAGED = { wasDamaged: true };

const holding = (checksum: number): Forged => ({ sums: { [BLOCK]: checksum } });

interface Write {
  readonly damage?: Partial<Watched>;
  /** The writing host. By default it is in sync, and has never written the block. */
  readonly host?: Forged;
  readonly peer?: Forged;
  readonly checksum?: number;
}

function isExempt(write: Write): boolean {
  const { damage, checksum = GOOD_CHECKSUM } = write;
  const intact = { wasDamaged: false, repairs: new Set() };
  const host = { ...look("a", write.host), ...intact, ...damage } as Watched;
  const peer = look("b", write.peer ?? holding(GOOD_CHECKSUM)) as Watched;
  noteRepairs(host, [host, peer], [{ key: BLOCK, sum: checksum }]);
  return host.repairs.has(BLOCK);
}

await t.test("a repair with the peer's data needs no intent bit", async (t) => {
  t.ok(isExempt({ damage: STILL_DAMAGED }), "of a corrupt block");
  t.ok(isExempt({ damage: ONCE_DAMAGED, host: holding(GOOD_CHECKSUM) }), "of a corrupt checksum");
  t.ok(
    isExempt({ damage: STILL_DAMAGED, peer: {}, checksum: ZERO_BLOCK_SUM }),
    "of a corrupt checksum for a block that neither host has written",
  );
  t.ok(
    isExempt({ damage: STILL_DAMAGED, host: { copy: "ahead" } }),
    "on a standalone host that has not booted the VM yet",
  );
  const running = { copy: "ahead", peek: { running: true } } as const;
  t.ok(
    isExempt({ damage: STILL_DAMAGED, host: { ...running, bad: [BLOCK] } }),
    "of a bad block under a VM that runs on a standalone host",
  );
});

await t.test("any other write needs its intent bit", async (t) => {
  t.notOk(isExempt({}), "on an intact disk");
  t.notOk(
    isExempt({ damage: STILL_DAMAGED, peer: holding(OTHER_CHECKSUM) }),
    "of data that the peer lacks",
  );
  t.notOk(
    isExempt({ damage: ONCE_DAMAGED, host: holding(OTHER_CHECKSUM) }),
    "of new data, after the disk was repaired",
  );
  t.notOk(
    isExempt({ damage: STILL_DAMAGED, host: { copy: "ahead", peek: { running: true } } }),
    "by a VM that runs on a standalone host",
  );
});
