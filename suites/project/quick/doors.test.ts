/** Outside the doors, which upgrade stored files, no source file knows of an earlier release. */
import { readdirSync, readFileSync } from "node:fs";
import t from "tap";

const DOORS = [
  "harness/record/upgrade/",
  // Volumes.
  "node/core/disk/store.ts",
  "harness/vm/real/stored-data.ts",
  "harness/guests/compose/scripts/storage.sh",
  "harness/guests/compose/scripts/set-up.sh",
  // faultline.yml.
  "harness/guests/compose/check/outdated.ts",
  "harness/guests/compose/manifest/fingerprint.ts",
  "harness/guests/compose/manifest/manifest.ts",
];

const MENTIONS = [
  // A release's number, but not a part of an IP address.
  /(?<![\d.])0\.[1-9]\d*\.\d+(?!\.?\d)/,
  /\b(?:earlier|older|old|previous|former) (?:releases?|formats?|schemas?)\b/i,
  /\b(?:earlier|older) (?:versions|records|sweeps|verdicts|summaries|histories)\b/i,
  /\breleases (?:up to|before|without|that (?:stored|had|wrote))\b/i,
  /\bschema \d|\blegacy\b/i,
];

/** A phrase may continue on the next line of its comment. */
function mentionsIn(source: string): readonly string[] {
  const text = source.replaceAll(/\n\s*(?:\*|\/\/|#) */g, " ");
  return MENTIONS.flatMap((pattern) => pattern.exec(text)?.[0] ?? []);
}

await t.test("a mention is found, and an address or a verb is none", async (t) => {
  t.same(mentionsIn("/** Absent before 0.12.0. */"), ["0.12.0"]);
  t.same(mentionsIn("// Records of earlier\n  // releases have none."), ["earlier releases"]);
  t.same(mentionsIn("// Older sweeps have no date."), ["Older sweeps"]);
  t.same(mentionsIn('listen("0.0.0.0", "127.0.0.1"); // It releases the lease.'), []);
});

await t.test("only the doors mention a release or an older format", async (t) => {
  const files = ["chaos", "harness", "node", "reports"]
    .flatMap((top) =>
      readdirSync(top, { recursive: true, encoding: "utf8" }).map((path) => `${top}/${path}`),
    )
    .filter((path) => /\.(?:ts|mjs|js|sh)$/.test(path));
  const isDoor = (path: string) => DOORS.some((door) => path.startsWith(door));
  const mentionsOf = (path: string) => mentionsIn(readFileSync(path, "utf8"));
  const found = files.flatMap((path) =>
    isDoor(path) ? [] : mentionsOf(path).map((mention) => `${path}: ${mention}`),
  );
  t.same(found, []);
  const idle = DOORS.filter(
    (door) => !files.some((path) => path.startsWith(door) && mentionsOf(path).length > 0),
  );
  t.same(idle, [], "each exception is needed");
});
