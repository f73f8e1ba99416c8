/** A planned move waits for the backlog (rule DR11) and for corrupt blocks (rule DR12). */
import t from "tap";
import { DR_VOLUME, GUEST_VOLUME, isRepairable } from "../../../../node/core/dr/copy.ts";
import { REFUSALS } from "../../../../node/core/pair/contract/refusals.ts";
import { Sites } from "./sites.ts";

const PLANNED = { op: "dr-failover", force: false } as const;
const FORCED = { op: "dr-failover", force: true } as const;
/** On the journal's volume, after the record, the header and five blocks of the index. */
const FIRST_SLOT = 7;

function synced(): Sites {
  const sites = new Sites().run(500);
  sites.primary.write(0, 20);
  return sites.run(500);
}

/** Moves a guest that keeps writing. Returns for how long no site was active. */
function downtimeOfMove(sites: Sites): number {
  const { primary, recovery } = sites;
  recovery.site.onCommand(PLANNED);
  let downtime = 0;
  while (recovery.site.record?.role !== "active") {
    if (primary.now > 30_000) throw new Error("the move did not complete");
    if (primary.site.record?.role === "active") primary.write(3);
    else downtime += 10;
    sites.run(10);
  }
  return downtime;
}

await t.test("the guest serves until a backlog has been shipped", async (t) => {
  const usual = downtimeOfMove(synced());
  for (const blocks of [400, 3_000]) {
    const sites = synced();
    sites.framesPerTick = 1;
    sites.primary.write(0, blocks);
    const downtime = downtimeOfMove(sites);
    t.ok(downtime <= 2 * usual, `${downtime} ms with ${blocks} blocks, ${usual} ms without`);
    t.equal(sites.recovery.device.fingerprint(), sites.primary.device.fingerprint());
  }
});

await t.test("a guest that outruns the WAN serves on, and moves once it slows down", async (t) => {
  const sites = synced();
  const { primary, recovery } = sites;
  sites.framesPerTick = 1;
  for (let step = 0; step < 80; step += 1) {
    primary.write(150 * (step % 3), 150);
    if (step % 20 === 19) t.equal(recovery.site.onCommand(PLANNED), null, "a repeat is no refusal");
    sites.run(100);
  }
  t.equal(primary.site.record?.role, "active");
  t.has(sites.run(3_000).recovery.last("operator"), { state: "done" });
});

await t.test("a move that was refused does not complete later", async (t) => {
  const sites = synced();
  sites.framesPerTick = 1;
  sites.primary.write(0, 1_000);
  sites.recovery.site.onCommand(PLANNED);
  sites.run(200).isBlocked = true;
  t.has(sites.run(4_000).recovery.last("operator"), { state: "refused" });
  sites.isBlocked = false;
  t.equal(sites.run(5_000).primary.site.record?.role, "active");
});

await t.test("a replica replaces the corrupt blocks of its copy and its journal", async (t) => {
  for (const volume of [GUEST_VOLUME, DR_VOLUME]) {
    const sites = synced();
    const { primary, recovery } = sites;
    for (const time of ["first", "second"]) {
      recovery.device.damage(volume, 9, true);
      t.same(sites.run(1_000).recovery.device.damaged, [], `volume ${volume}, ${time} time`);
    }
    t.equal(recovery.device.fingerprint(), primary.device.fingerprint());
  }
});

await t.test("a planned move finds damage that the scrub has not reached", async (t) => {
  const sites = synced();
  sites.recovery.device.damage(GUEST_VOLUME, 9, false);
  downtimeOfMove(sites);
  t.equal(sites.recovery.device.fingerprint(), sites.primary.device.fingerprint());
});

await t.test("damage that is found at any step of a planned move is not promoted", async (t) => {
  for (let afterMs = 0; afterMs < 150; afterMs += 10) {
    const sites = synced();
    const { primary, recovery } = sites;
    const written = primary.device.fingerprint();
    recovery.site.onCommand(PLANNED);
    sites.run(afterMs);
    // The promotion begins by closing the session's connection.
    if (!recovery.wan.links.has(1)) break;
    recovery.device.damage(GUEST_VOLUME, 9, true);
    t.equal(sites.run(500).recovery.site.record?.role, "active");
    t.equal(recovery.device.fingerprint(), written, `after ${afterMs} ms`);
  }
});

await t.test("a forced move takes a corrupt copy only if the operator accepts it", async (t) => {
  const { site, device } = synced().recovery;
  device.damage(GUEST_VOLUME, 9, true);
  t.equal(site.onCommand(FORCED), REFUSALS.corruptReplica);
  t.equal(site.onCommand({ ...FORCED, damaged: true }), null);
});

await t.test("only a replica boots with damage, and only outside its last batch", async (t) => {
  const { primary, recovery } = synced();
  const inCopy = [{ volume: GUEST_VOLUME, lba: 9 }];
  t.ok(isRepairable(recovery.device, inCopy));
  t.notOk(isRepairable(primary.device, inCopy));
  const repairable = [0, 1, 2, 3, FIRST_SLOT, FIRST_SLOT + 19, FIRST_SLOT + 20].filter((lba) =>
    isRepairable(recovery.device, [{ volume: DR_VOLUME, lba }]),
  );
  t.same(repairable, [3, FIRST_SLOT + 20]);
});
