/**
 * Damage to any part of a running host's disk is reported and repaired, and costs no acknowledged
 * write even if the peer's disk is lost afterwards. The tests simulate a pair with host a active.
 * The fault `rot-disk` damages one part of a disk, and the background scrub must find it.
 */
import t from "tap";
import type { MetadataName } from "../../../../../node/core/disk/scrub.ts";
import { checkDisk, diskChecked } from "../../../../../node/core/pair/health/scrub.ts";
import { sampled } from "../../../../support/size.ts";
import { newHost } from "../../support/host-state.ts";
import { run } from "./run.ts";

/** Early blocks, which the guest does not write again during a test. */
const damage = (on: string, part: string, how: string, forMs: number) => ({
  atMs: 0,
  fault: "rot-disk",
  on,
  part,
  how,
  place: 0,
  restart: false,
  forMs,
});
const replaceDisk = (on: string, atMs: number) => ({ atMs, fault: "blank-disk", on, forMs: 100 });
const restart = (on: string, atMs: number) => ({ atMs, fault: "restart-host", on, forMs: 100 });

/** The host, the part and the damage. A pair that has never been apart has empty dirty maps. */
const CASES = [
  ["a", "superblock", "zero"],
  ["a", "headers", "garble"],
  ["a", "intents", "zero"],
  ["a", "dirty-map", "garble"],
  ["b", "data", "zero"],
  ["a", "data", "garble"],
] as const;

for (const [on, part, how] of sampled(CASES, 1)) {
  const peer = on === "a" ? "b" : "a";
  await t.test(`${how} in the ${part} of ${on} is repaired before ${peer} fails`, async (t) => {
    const steps = [damage(on, part, how, 1_500), replaceDisk(peer, 1_500), restart(on, 3_000)];
    const { problems, eventsNamed } = await run(steps);
    t.same(problems, []);
    const codes = eventsNamed("alert").map((event) => event["code"]);
    const expected = part === "data" ? ["bad-block", "blocks-repaired"] : ["bad-metadata"];
    t.same(codes.slice(0, expected.length), expected);
    t.notOk(codes.includes("quarantine"), "the repaired disk passes the checks at start");
  });
}

/** Large values fill several sectors of the checksum table, which the guest then leaves alone. */
const BULKY = { workload: "bulky" };
const FILLED_AT = 3_000;
const eraseChecksums = (forMs: number) => ({
  ...damage("a", "checksums", "zero", forMs),
  atMs: FILLED_AT,
  place: 500,
});

await t.test("the scrub reports an erased sector of the checksum table", async (t) => {
  const { problems, eventsNamed } = await run([eraseChecksums(3_000)], BULKY);
  t.same(problems, []);
  t.match(eventsNamed("alert"), [
    { source: "host a", code: "bad-metadata", detail: /checksum table/ },
  ]);
});

await t.test("a resync copies blocks whose checksums were erased on the source", async (t) => {
  const steps = [
    eraseChecksums(10),
    replaceDisk("b", FILLED_AT + 10),
    replaceDisk("a", FILLED_AT + 3_000),
  ];
  const { problems } = await run(steps, { ...BULKY, topology: { policy: { scrubKBps: 0 } } });
  t.same(problems, []);
});

await t.test(
  "a resync that a corrupt block holds up raises an alert, a slow one none",
  async (t) => {
    const wait = { atMs: 12_000, fault: "pause-host", on: "b", forMs: 1 };
    const stallsOf = async (steps: object[], policy: object) => {
      const options = { topology: { policy }, converge: "safety-only" };
      const { eventsNamed } = await run([...steps, replaceDisk("b", 10), wait], options);
      return eventsNamed("alert").filter((event) => event["code"] === "resync-stalled");
    };
    t.match(await stallsOf([damage("a", "data", "garble", 10)], {}), [
      {
        source: "host a",
        detail: /does not begin, so its older copy stays whole: this disk has 1 corrupt block$/,
      },
    ]);
    t.same(await stallsOf([], { resyncKBps: 1 }), []);
  },
);

await t.test("only a damaged header counts towards taking the disk out of service", async (t) => {
  const readErrorAfter = (damaged: MetadataName): string | null => {
    const host = newHost();
    checkDisk(host);
    const result = { next: 0, corrupt: [], damagedMetadata: [damaged] };
    diskChecked(host, { kind: "disk-checked", result, now: 0, wallMs: 0 });
    return host.disk.readError;
  };
  t.equal(readErrorAfter("metadata page"), "the metadata page reads back wrong");
  t.equal(readErrorAfter("checksum table"), null);
});
