/** A result names the files that a crash has damaged, and advises a sync only on that evidence. */
import t from "tap";
import type { AcknowledgedWrite } from "../../../../harness/check/durability/read-back.ts";
import {
  describeLostFiles,
  filesFindingOf,
  hasDamagedFile,
  suspectFilesOf,
} from "../../../../harness/check/native/lost-files.ts";
import { describeFlushesOutsideVolumes } from "../../../../harness/check/native/outside-volumes.ts";
import type { GuestVolume } from "../../../../harness/check/native/volume-blocks.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { addSecret } from "../../../../harness/support/secrets.ts";
import { damageByVolume } from "../../../../harness/vm/real/guest-files.ts";

const EPOCH_S = 1_800_000_000;
const VOLUMES = [
  { name: "files", members: ["app"], path: "/data/volumes/files" },
  { name: "app", members: ["app"], path: "/data/layers/app/files", isLayer: true },
] as unknown as GuestVolume[];

/** A file as `<ms> <path> <inode> <size> [written]`, or its deletion as `<ms> <path>`. */
type Files = readonly string[];

const event = (ms: number, what: string, fields = {}) =>
  ({ at: ms * 1_000, source: "harness", what, ...fields }) as RunEvent;
const write = (sentMs: number, kind = "lost") =>
  ({
    operation: { invokedAt: sentMs * 1_000 },
    ackedAt: (sentMs + 20) * 1_000,
    outcome: { kind },
  }) as AcknowledgedWrite;
const inData = (path = "") =>
  path.startsWith("/") ? `layers/app/files${path}` : `volumes/files/${path}`;

function sightingsOf(files: Files): string {
  const lines = files.map((file) => {
    const [ms, path, inode, size, written] = file.split(" ");
    const changedAt = 1e6 * EPOCH_S + 1_000 * Number(ms);
    const state = inode && { identity: `${inode}:5000001`, size: Number(size), changedAt };
    return JSON.stringify({
      path: inData(path),
      state,
      isWritten: written && true,
      goneAt: inode ? undefined : changedAt,
    });
  });
  return `${lines.join("\n")}\n{"path":"cut by the cra`;
}

function listingOf(files: Files): string {
  const lines = files.map((file) => {
    const [ms = "", path, inode, size] = file.split(" ");
    return `${inode}:5.000001 ${size} ${EPOCH_S}.${ms.padStart(3, "0")}000 ${inData(path)}\n`;
  });
  return lines.join("");
}

/** The guest reboots at 1 s. */
function crash(seen: Files, disk: Files, later = disk): RunEvent[] {
  const replies = { sightings: sightingsOf(seen), atBoot: listingOf(disk), now: listingOf(later) };
  return damageByVolume(replies, VOLUMES, 1e6 * EPOCH_S).map((damage) =>
    event(2_000, "files-damaged", { ...damage, rebootAtUs: 1e6 }),
  );
}

const LOST = [write(100), write(200)];

for (const [seen, disk, damage] of [
  [["110 a 1 0", "111 a 1 9 written"], ["111 a 1 0"], "data"],
  [["10 a 1 5", "110 a 1 9 written"], ["10 a 1 5"], "data"],
  [["110 a 1 9 written"], [], "name"],
  [["110 a 2 9 written"], ["10 a 1 9"], "name"],
  [["110 a 2 9"], ["10 a 1 9"], "rename"],
  [["109 a.new 2 9 written", "110 a.new", "110 a 2 9"], ["109 a.new 2 9"], "rename"],
  [["110 a 1 9 written"], ["110 a 1 9"], undefined],
  [["110 a 1 9 written", "112 a"], [], undefined],
  [["110 a 1 9 written"], ["990 a 1 0"], undefined],
] as const) {
  await t.test(`seen ${seen.join(", ")} and found ${disk.join()}: ${damage}`, async (t) => {
    const files = filesFindingOf(crash(seen, disk), LOST)?.files;
    t.same(
      files?.map((file) => [file.path, file.damage]),
      damage && [["a", damage]],
    );
  });
}

await t.test("the advice follows the damage", async (t) => {
  const uploads = [
    "110 a 1 9",
    "111 b 2 9",
    "212 c 3 9",
    "230 in-flight 5 9",
    "113 /var/log/app 4 9",
  ];
  t.match(filesFindingOf(crash(uploads, ["110 a 1 0"]), LOST), {
    evidence:
      /^After the crash, the volume files of app lacked the data of a; the name of b and c\.$/,
    advice: /^Before the reply, fsync each file and its folder\.$/,
  });
  t.match(filesFindingOf(crash(["110 a 2 9"], ["10 a 1 9"]), [write(100)]), {
    evidence: /lacked the rename to a\.$/,
    advice: /fsync the folder after the rename/,
  });
  t.match(filesFindingOf(crash(["110 db-wal 1 9"], ["110 db-wal 1 4"]), LOST), {
    advice: /^SQLite needs PRAGMA synchronous=FULL\.$/,
  });
  t.match(filesFindingOf(crash(uploads.slice(-1), []), LOST), {
    evidence: /the container of app lacked the name of \/var\/log\/app\.$/,
  });
});

await t.test("a change that was still being synced at the crash is not blamed", async (t) => {
  for (const [seen, disk] of [
    [["10 log 1 5", "215 log 1 9 written"], ["10 log 1 5"]],
    [["215 next 1 9 written"], []],
    [["215 state 2 9"], ["10 state 1 9"]],
  ] as const) {
    const events = crash(seen, disk);
    t.equal(filesFindingOf(events, LOST), undefined, seen.join());
    t.same(describeLostFiles(events, LOST), []);
  }
});

await t.test("files that no read covers are named, unless they are restored", async (t) => {
  addSecret("a-secret-token");
  const seen = ["110 a-secret-token.png 1 9", "111 b 2 9", "112 /tmp/cache 3 9"];
  const kept = [write(200, "kept")];
  const events = crash(seen, []);
  t.equal(filesFindingOf(events, kept), undefined);
  t.match(describeLostFiles(events, kept), {
    0: /at least 2 files .* volume files of app, such as \[secret\]\.png\. .*add a read/,
    length: 1,
  });
  t.same(describeLostFiles(crash(seen, [], seen), kept), []);
  t.same(describeLostFiles(events, LOST, filesFindingOf(events, LOST)), [], "or named already");
  t.same(describeLostFiles([event(1, "written-back", { isDone: true })], []), []);
  t.match(describeLostFiles([event(1, "written-back", { isDone: false })], []), [/could not be/]);
  t.match(describeLostFiles([event(1, "files-not-listed", { when: "after" })], []), [/unnoticed/]);
});

await t.test("a store's own setting is advised if its volume had no flush", async (t) => {
  const period = (ms: number, blocks?: number[]) =>
    event(ms, "guest-io", { spanUs: 250_000, bytes: 4_096, blocks });
  const volume = (name: string, isOfServer: boolean, blocks: number[]) =>
    event(5_000, "guest-volume", { name, members: ["db"], advice: "Set it", isOfServer, blocks });
  const events = [
    ...[period(250, [1, 2]), period(500, [1]), period(750)],
    ...[volume("flushed", true, [1]), volume("late", true, [2]), volume("files", false, [])],
  ];
  const unseen = [80, 240, 580, 780].map((ms) => write(ms));
  t.match(filesFindingOf(events, [...unseen, write(380)]), {
    evidence: /^The volume late of db had no flush while 1 lost write was acknowledged\.$/,
    advice: "Set it.",
  });
  t.equal(filesFindingOf(events, unseen), undefined);
  t.equal(filesFindingOf(events, [write(380, "kept")]), undefined);
  t.match(suspectFilesOf(events, [write(80, "unchecked"), write(380, "unchecked")]), {
    evidence: /^The volume late of db had no flush while 1 write was acknowledged\.$/,
    advice: "Set it.",
  });
  t.equal(suspectFilesOf(events, [write(80, "unchecked")]), undefined);
  const overwritten = crash(["110 db-wal 1 9 written"], ["110 db-wal 1 9"]);
  t.equal(filesFindingOf([...events, ...overwritten], unseen), undefined);
  const idle = [period(1_000, []), ...overwritten, volume("files", false, [])];
  t.match(filesFindingOf(idle, [write(780)]), { advice: /^SQLite needs/ });
});

await t.test("a journal of SQLite that is back at the boot has undone a commit", async (t) => {
  const [back, lost] = [["110 db-journal 1 9"], [write(100)]];
  for (const seen of [
    ["110 db-journal 1 9 written", "115 db-journal"],
    ["115 db-journal"],
    ["110 db-journal 1 9 written", "115 db-journal", "130 db-journal 2 9 written"],
  ]) {
    const events = crash(seen, back, []);
    t.match(filesFindingOf(events, lost), {
      evidence: /^After the crash, the volume files of app lacked the deletion of db-journal\.$/,
      advice:
        /^SQLite commits by .*synchronous=EXTRA, or journal_mode=WAL with synchronous=FULL\.$/,
    });
    t.same(describeLostFiles(events, [write(100, "kept"), write(200, "kept")]), []);
  }
  const interrupted = crash(["90 db-journal", "110 db-journal 1 9 written"], back);
  t.equal(filesFindingOf(interrupted, lost), undefined, "it was never deleted");
  const unacknowledged = crash(["135 db-journal"], ["130 db-journal 1 9"]);
  t.equal(filesFindingOf(unacknowledged, lost), undefined, "its commit had no reply");
  t.equal(filesFindingOf(crash(["115 other"], ["110 other 1 9"]), lost), undefined);
});

await t.test("a write that the crash interrupted has its file among the lost ones", async (t) => {
  const older = Array.from({ length: 1_200 }, (_, index) => `110 old${index} ${10 + index} 9`);
  const finding = filesFindingOf(crash([...older, "300 last 2 9", "400 /log 3 9"], []), LOST);
  const has = (ms: number) =>
    finding && hasDamagedFile(finding, { id: "#", from: ms * 1_000, to: (ms + 20) * 1_000 });
  t.same([has(290), has(302), has(350), has(390)], [true, true, false, false]);
});

await t.test("flushes outside every volume are named, and a log is not", async (t) => {
  const warningsOf = (...written: number[][]) =>
    describeFlushesOutsideVolumes(
      [
        ...written.map((blocks, index) =>
          event(250 * (index + 1), "guest-io", { spanUs: 250_000, bytes: 4_096, blocks }),
        ),
        event(900, "guest-volume", { name: "data", blocks: [1] }),
        event(900, "guest-volume", { name: "app", isLayer: true, file: "/app.db", blocks: [2] }),
      ],
      [write(100, "kept"), write(300, "kept")],
    );
  t.match(warningsOf([2], [2]), [/app flushed \/app\.db, which is outside every volume.* down /]);
  t.same(warningsOf([1, 2], [1]), []);
  t.same(warningsOf(), []);
});
