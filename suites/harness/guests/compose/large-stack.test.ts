/** The manifest of a large stack fits into the hosts' environment. */
import t from "tap";
import { type Launch, peersOf } from "../../../../harness/guests/compose/manifest/manifest.ts";
import { manifestOf } from "../../../../harness/guests/compose/plan/launch.ts";
import { planPorts } from "../../../../harness/guests/compose/plan/ports.ts";
import { guestOf, POSTGRES } from "../../../support/compose-guest.ts";

function manifestWith(workers: number): ReturnType<typeof manifestOf> {
  const names = Array.from(
    { length: workers },
    (_, index) => [`order-consumer-${index}`, {}] as const,
  );
  const guest = guestOf({ db: {}, ...Object.fromEntries(names) }, { images: { db: POSTGRES } });
  return manifestOf(guest, planPorts(guest, "", []));
}

await t.test("a member's entry does not grow with the stack", async (t) => {
  const large = manifestWith(99);
  const db = large.members[0] as Launch;
  t.strictSame(db, manifestWith(1).members[0]);
  t.equal(Object.keys(peersOf(db, large)).length, 100);
});

await t.test("an earlier release's list of peers still applies", async (t) => {
  const manifest = manifestWith(1);
  const peers = { db: ["db", "pg"] };
  const { names: _names, ...db } = manifest.members[0] as Launch;
  t.strictSame(peersOf({ ...db, peers }, manifest), peers);
});
