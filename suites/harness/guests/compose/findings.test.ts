/** What results say about the stages and the volumes of a compose guest. */
import { join } from "node:path";
import t from "tap";
import type { AcknowledgedWrite } from "../../../../harness/check/durability/read-back.ts";
import {
  describeLostFiles,
  describeUnflushed,
} from "../../../../harness/check/native/unflushed.ts";
import type { GuestVolume } from "../../../../harness/check/native/volume-blocks.ts";
import { memberStagesOf } from "../../../../harness/check/recovery/member-stages.ts";
import { NO_STAGES } from "../../../../harness/check/recovery/stages.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { lostFilesOf } from "../../../../harness/vm/real/guest-cache.ts";
import { parseFiles } from "../../../../node/block/page-cache.ts";
import { stagesOf } from "../../../../reports/model/stages.ts";

const event = (ms: number, what: string, fields = {}) =>
  ({ at: ms * 1_000, source: "host a", what, ...fields }) as RunEvent;
const change = (ms: number, member: string, state: string, more = {}) =>
  event(ms, "guest-member", { member, state, ...more });
const BOOT = [
  event(100, "guest-mounted"),
  change(110, "db", "started"),
  change(120, "app", "restarting", { status: 1 }),
  change(700, "db", "healthy"),
  change(710, "app", "started"),
  change(1_000, "app", "listening"),
  event(1_000, "vm", { state: "announced", boot: "first" }),
];

await t.test("the stages name the members that a takeover waited for", async (t) => {
  const stages = { ...NO_STAGES, recoverMs: 900, ...memberStagesOf(BOOT, 100_000, 1_000_000) };
  const shown = stagesOf({ stages, measuredMs: 900 }, (ms) => `${ms} ms`).filter(
    ({ ms }) => ms !== null,
  );
  t.same(
    shown.map(({ text }) => text),
    ["application recovery 900 ms (db 600 ms, then app 300 ms)"],
  );
});

await t.test("a loss names only the volumes that were seen without a flush", async (t) => {
  const write = (ms: number, kind = "lost") =>
    ({
      operation: { invokedAt: (ms - 20) * 1_000 },
      ackedAt: ms * 1_000,
      outcome: { kind },
    }) as AcknowledgedWrite;
  const period = (ms: number, blocks?: number[]) =>
    event(ms, "guest-io", { spanUs: 250_000, bytes: 4_096, blocks });
  const events = [
    ...[period(250, [1, 2]), period(500, [1]), period(750)],
    event(5_000, "guest-volume", { name: "data", members: ["db"], advice: "A", blocks: [1] }),
    event(5_000, "guest-volume", { name: "files", members: ["app"], advice: "B", blocks: [2] }),
    event(5_000, "guest-volume", { name: "app", isLayer: true, advice: "B", blocks: [] }),
  ];
  const unseen = [100, 260, 600, 800].map((ms) => write(ms));
  t.same(describeUnflushed(events, [...unseen, write(400)]), [
    "The volume files of app had no flush while 1 of the 5 lost writes were acknowledged. B.",
  ]);
  t.match(describeUnflushed(events, unseen), [
    /^No volume was seen.*outside the volumes of app had none/,
  ]);
  t.same(describeUnflushed(events, [write(400, "kept")]), []);
});

await t.test("files that a reboot took are counted for each volume", async (t) => {
  const listing = [
    ...["changed 11 ./volumes/files/a b", "changed 12 ./volumes/files/synced"],
    ...["changed 13 ./volumes/data/temp", "changed 14 ./volumes/data/replayed"],
    ...["changed 15 ./volumes/files/c", "changed 16 ./layers/app/files/tmp/cache", "open 13"],
    ...["files/a b", "data/temp", "data/replayed", "files/c", "../layers/app/files/tmp/cache"]
      .map((name) => join("volumes", name))
      .flatMap((path) => [
        `File size of ./${path} is 5 (1 block of 4096 bytes)`,
        "   0:        0..       0:          0..         0:      0:             last,unknown_loc,delalloc,eof",
      ]),
    "File size of ./volumes/files/synced is 5 (1 block of 4096 bytes)",
    "   0:        0..       0:       8705..      8705:      1:             last,eof",
  ];
  const volume = (name: string, path: string, more = {}) =>
    ({ name, path, members: ["app"], advice: "", isOfServer: false, ...more }) as GuestVolume;
  const lost = lostFilesOf(
    parseFiles(listing) ?? [],
    [{ path: "volumes/data/replayed", isAtRisk: false }],
    [
      volume("files", "/data/volumes/files"),
      volume("data", "/data/volumes/data"),
      volume("app", "/data/layers/app/files", { isLayer: true }),
    ],
  );
  t.same(lost, [{ volume: "files", members: ["app"], count: 2, example: "a b" }]);
  const twice = [1, 2].map((ms) => event(ms, "files-lost", lost[0]));
  t.match(describeLostFiles(twice), [/at least 4 files .* volume files of app, .*add a read/]);
  t.same(describeLostFiles([event(1, "written-back", { isDone: true })]), []);
  t.match(describeLostFiles([event(1, "written-back", { isDone: false })]), [/could not be/]);
  t.match(describeLostFiles([event(1, "files-not-listed", { when: "after" })]), [/unnoticed/]);
});
