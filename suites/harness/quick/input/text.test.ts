/**
 * Reading user input: text files in any encoding, gzipped files and pipes, and durations such as
 * `1m30s`. Also covers the escaping of control characters for the terminal.
 */
import { execFileSync } from "node:child_process";
import { closeSync, openSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import t from "tap";
import { cellsOf } from "../../../../harness/support/input/csv.ts";
import { readDuration } from "../../../../harness/support/input/duration.ts";
import { escapeControls } from "../../../../harness/support/input/escape.ts";
import { MIB, readText, readTextSync } from "../../../../harness/support/input/text-file.ts";

const LIMIT = { maxBytes: MIB };
const TEXT = "title: Zürich 🌍\n";

await t.test("a byte order mark gives the encoding, and the name the compression", async (t) => {
  const file = join(t.testdir(), "file");
  const marked = `\ufeff${TEXT}`;
  const wide = Buffer.from(marked, "utf16le");
  for (const bytes of [Buffer.from(TEXT), Buffer.from(marked), wide, Buffer.from(wide).swap16()]) {
    writeFileSync(file, bytes);
    writeFileSync(`${file}.gz`, gzipSync(bytes));
    for (const path of [file, `${file}.gz`])
      t.same([readTextSync(path, LIMIT), await readText(path, LIMIT)], [TEXT, TEXT]);
  }
});

await t.test("unreadable files are refused with the reason", async (t) => {
  const large = Buffer.alloc(MIB + 1, "a");
  const folder = t.testdir({
    large,
    unnamed: gzipSync(TEXT),
    unmarked: Buffer.from(TEXT, "utf16le"),
    "packed.gz": gzipSync(large),
    "cut.gz": gzipSync(TEXT).subarray(0, 15),
  });
  for (const [name, reason] of Object.entries({
    large: /limit of 1 MiB/,
    "packed.gz": /limit of 1 MiB/,
    unnamed: /must be named \.gz/,
    unmarked: /needs a byte order mark/,
    "cut.gz": /truncated/,
    ".": /is a directory/,
    "large/x": /not a directory/,
    absent: /no such file/,
  })) {
    await t.rejects(readText(join(folder, name), LIMIT), reason, name);
    t.throws(() => readTextSync(join(folder, name), LIMIT), reason, name);
  }
});

await t.test("a pipe is read until it closes or the read is aborted", async (t) => {
  const pipe = join(t.testdir(), "pipe");
  execFileSync("mkfifo", [pipe]);
  t.equal(readTextSync(pipe, LIMIT), "", "without a writer, nothing blocks");
  const writer = openSync(pipe, "r+");
  await t.rejects(readText(pipe, { ...LIMIT, signal: AbortSignal.timeout(10) }), /aborted/);
  const reading = readText(pipe, LIMIT);
  writeSync(writer, TEXT);
  closeSync(writer);
  t.equal(await reading, TEXT);
});

await t.test("a cell of CSV keeps its separators and doubled quotes", async (t) => {
  t.same(cellsOf(`a, "b,c" ,"","5 ""MB""",""""," cut`, ","), [
    "a",
    "b,c",
    "",
    '5 "MB"',
    '"',
    "cut",
  ]);
});

await t.test("durations", (t) => {
  const valid = {
    "5": 5,
    "250us": 0.25,
    "1.1s": 1_100,
    "2 s": 2_000,
    "1m30s": 90_000,
    "1h": 3.6e6,
  };
  for (const [text, ms] of Object.entries(valid)) t.equal(readDuration(text), ms, text);
  for (const text of ["", "s", "-1s", "1,5s", "1m30", "5mi"])
    t.equal(readDuration(text), null, text);
  t.equal(readDuration("2m", "s"), 120);
  t.end();
});

t.equal(escapeControls("é\u001b[2J\n\u009b\u202e"), String.raw`é\u001b[2J\n\u009b\u202e`);
