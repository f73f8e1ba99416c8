/**
 * Asynchronous replication from a primary site to a recovery site, and the promotion of that site.
 * The replica must always hold a state that the source once had. The tests run both sites in
 * memory, over a link that they can block (sites.ts). A fingerprint is a hash of a site's whole
 * volume.
 */
import t from "tap";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { DR_VOLUME, recoverCopy } from "../../../../node/core/dr/copy.ts";
import { JournalSlots } from "../../../../node/core/dr/journal-slots.ts";
import { BUFFER_BLOCKS } from "../../../../node/core/dr/shipper.ts";
import { GUEST_BLOCKS, Sites, TestSite } from "./sites.ts";

const PLANNED = { op: "dr-failover", force: false } as const;
const FORCED = { op: "dr-failover", force: true } as const;

/** Two sites that both hold this many written blocks. */
function synced(blocks = 20): Sites {
  const sites = new Sites().run(500);
  sites.primary.write(0, blocks);
  return sites.run(500);
}

await t.test(
  "a crash at any flush leaves the replica at a state that the source had",
  async (t) => {
    const random = forkRandom(1, "crashes");
    const sites = new Sites().run(500);
    const { primary, recovery } = sites;
    const states = [primary.device.fingerprint()];
    const found: number[] = [];
    recovery.device.beforeFlush = () => {
      const device = recovery.device.crashed(random);
      recoverCopy(device);
      found.push(states.indexOf(device.fingerprint()));
    };
    for (let step = 0; step < 300; step += 1) {
      // The burst overflows the buffer, so that it is sent in several batches.
      const count = step === 290 ? BUFFER_BLOCKS + 100 : 1 + random.below(4);
      primary.write(4_085 + random.below(20), count);
      states.push(primary.device.fingerprint());
      if (random.below(40) === 0) primary.sent.shift();
      sites.isBlocked = step < 250 && random.below(10) === 0;
      sites.run(sites.isBlocked ? random.below(3_000) : 10);
    }
    sites.run(1_000);
    t.ok(new Set(found).size > 30, "many states were checked");
    t.notOk(found.includes(-1));
    t.same(
      found,
      found.toSorted((a, b) => a - b),
      "the copy never goes back",
    );
    t.equal(recovery.device.fingerprint(), primary.device.fingerprint());
  },
);

await t.test("a blocked WAN holds a bounded number of blocks, and the lag shows it", async (t) => {
  const sites = synced();
  const { primary, recovery } = sites;
  sites.isBlocked = true;
  for (let step = 0; step < 10; step += 1) {
    primary.write(300 * step, 300);
    sites.run(100);
  }
  const queued = primary.sent.flatMap(({ frame }) =>
    frame?.kind === "blocks" ? frame.blocks : [],
  );
  t.ok(queued.length <= 2 * BUFFER_BLOCKS, `${queued.length} of 3000 blocks`);
  t.ok(Number(primary.last("dr-lag")?.["lagMs"]) >= 750);
  sites.isBlocked = false;
  sites.run(2_000);
  t.equal(recovery.device.fingerprint(), primary.device.fingerprint());
  t.has(primary.last("dr-lag"), { lagMs: 0, link: "streaming" });
});

await t.test("after an outage only the changed blocks are sent", async (t) => {
  const sites = synced(200);
  sites.isBlocked = true;
  sites.run(3_000).primary.write(10, 7);
  sites.isBlocked = false;
  t.has(sites.run(500).primary.last("dr-synced"), { differing: 7, written: 200 });
});

await t.test("a catch-up fills the window with several batches", async (t) => {
  const sites = synced();
  const { primary, recovery } = sites;
  const writes = t.capture(recovery.device, "write", recovery.device.write.bind(recovery.device));
  sites.isBlocked = true;
  primary.write(0, 3_000);
  const batches = sites
    .run(500)
    .primary.sent.flatMap(({ frame }) => (frame?.kind === "blocks" ? frame : []));
  const inFlight = batches.flatMap(({ blocks }) => blocks).length;
  t.ok(inFlight > 768 && inFlight <= 1_024, `${inFlight} blocks are in flight`);
  t.ok(batches.filter(({ end }) => end === "partial").length > 2);
  sites.isBlocked = false;
  sites.run(1_500);
  t.equal(recovery.device.fingerprint(), primary.device.fingerprint());
  const bookkeeping = writes().filter(({ args }) => args[0] === DR_VOLUME).length - 3_000;
  t.ok(bookkeeping < 60, `the index and the header took ${bookkeeping} writes`);
});

await t.test("a journal with an unreadable block changes nothing in the copy", async (t) => {
  const sites = synced();
  const { device } = sites.recovery;
  const before = device.fingerprint();
  const peek = device.peek.bind(device);
  // A host stops the machine when a block that it reads fails its checksum.
  device.peek = (volume, lba) => {
    if (volume === DR_VOLUME && lba === 900) throw new Error("corrupt slot");
    return peek(volume, lba);
  };
  sites.primary.write(0, 1_000);
  t.throws(() => sites.run(1_000), /corrupt slot/);
  t.equal(device.fingerprint(), before);
});

await t.test("a block that is staged again keeps its slot", async (t) => {
  const journal = new JournalSlots();
  const slots = [1_024, 0, 4_000_000, 1_024, 1_023, 0].map((lba) => journal.slotFor(lba));
  t.same([slots, journal.count], [[0, 1, 2, 0, 3, 1], 4]);
});

await t.test("a write is shipped only once it is durable at the source", async (t) => {
  const sites = synced();
  const before = sites.recovery.device.fingerprint();
  sites.primary.isDiskStalled = true;
  sites.primary.write(0);
  t.equal(sites.run(500).recovery.device.fingerprint(), before);
});

await t.test(
  "a planned failover ships every write, so none has to be saved to a file",
  async (t) => {
    const sites = synced();
    const { primary, recovery } = sites;
    t.equal(recovery.site.onCommand(PLANNED), null);
    while (primary.site.record?.role === "active" && primary.now < 5_000) {
      primary.write(3);
      sites.run(10);
    }
    const last = primary.device.fingerprint();
    sites.run(1_000);
    t.has(recovery.site.record, { role: "active", epoch: 2, parentEpoch: 1, isForced: false });
    t.has(primary.site.record, { role: "replica", epoch: 2 });
    t.equal(recovery.device.fingerprint(), last);
    t.same(primary.saved, []);
    t.match(recovery.site.onCommand(PLANNED), "already active");
  },
);

await t.test("without the WAN a planned failover is refused", async (t) => {
  const sites = synced();
  sites.isBlocked = true;
  sites.run(3_000).recovery.site.onCommand(PLANNED);
  t.match(sites.run(10).recovery.last("operator"), { state: "refused", why: "--force" });
  sites.isBlocked = false;
  t.equal(sites.run(1_000).primary.site.record?.role, "active");
});

await t.test("an empty copy cannot be promoted", async (t) => {
  const sites = new Sites();
  sites.isBlocked = true;
  t.match(sites.run(100).recovery.site.onCommand(FORCED), "no complete copy");
});

await t.test("a returning site is overwritten only after its writes were saved", async (t) => {
  const sites = synced();
  const { primary, recovery } = sites;
  sites.isBlocked = true;
  primary.write(15, 10);
  recovery.site.onCommand(FORCED);
  sites.run(100).recovery.write(5, 2);
  const unshipped = primary.device.fingerprint();
  const promoted = recovery.device.fingerprint();
  primary.saveError = "ENOSPC";
  sites.isBlocked = false;
  t.has(sites.run(1_000).primary.last("alert"), { code: "dr-save-failed" });
  t.equal(primary.device.fingerprint(), unshipped);
  primary.saveError = null;
  t.same(sites.run(6_000).primary.saved, [unshipped]);
  t.equal(primary.device.fingerprint(), promoted);
  recoverCopy(recovery.device);
  t.equal(recovery.device.fingerprint(), promoted, "nor does the old journal change the copy");
});

await t.test("a primary site on blank disks does not erase the copy", async (t) => {
  const sites = synced();
  const before = sites.recovery.device.fingerprint();
  sites.primary = new TestSite("primary", "rebuilt");
  t.has(sites.run(1_000).recovery.last("alert"), { code: "dr-unrelated-source" });
  sites.recovery.site.onCommand(FORCED);
  t.equal(sites.run(1_000).primary.device.fingerprint(), before);
});

await t.test("a block outside the volume is refused", async (t) => {
  const { site, wan } = synced().recovery;
  const blocks = [{ lba: GUEST_BLOCKS, data: new Uint8Array(4_096) }];
  const message = { kind: "blocks", blocks, end: "commit" } as const;
  t.same(
    [...wan.links.values()].map((link) => site.onMessage(link, message)),
    [false],
  );
});
