/** What `init` takes to read a long recording and to draft its files, without the trials. */
import { appendFileSync, mkdtempSync, rmSync, statSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { RECORDING_MIB_MAX, readRecording } from "../../../chaos/drafts/har.ts";
import { MIB } from "../../../harness/support/input/text-file.ts";
import { BEARER, type Exchange, entryOf, LOGIN } from "../../chaos/drafts/recordings.ts";
import type { Bench } from "./bench.ts";
import { atMost, type Row } from "./row.ts";

const DRAFT = fileURLToPath(new URL("./one-recording.js", import.meta.url));
const REQUESTS = 5_000;
const THINGS = "abcdefghijklmnopqrst";

/** Every reply is kept, and has a character that doubles the size of its string. */
function exchangeAt(index: number): Exchange {
  const round = Math.floor(index / 4);
  const path = `/api/thing${THINGS[round % THINGS.length]}s`;
  const rows = Array.from({ length: 700 }, (_, id) => ({
    id,
    title: `Row ${id} of ${index} – in stock`,
  }));
  const write = { headers: BEARER, body: { title: `Title${index}` }, reply: { id: round, rows } };
  const page = rows.map(({ id, title }) => `<a href="/rows/${id}">${title}</a>\n`).join("");
  const exchanges = [
    { line: `GET ${path}`, reply: rows },
    { line: `GET /pages/${index}`, reply: page },
    { line: `POST ${path}`, ...write },
    { line: `PATCH ${path}/${round}`, ...write },
  ];
  return exchanges[index % exchanges.length] ?? LOGIN;
}

export async function recording(bench: Bench): Promise<readonly Row[]> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-bench-"));
  const path = join(folder, "session.har");
  try {
    bench.say("recording: writing the file");
    appendFileSync(path, `{"log": {"entries": [${JSON.stringify(entryOf(LOGIN))}`);
    for (let index = 1; index < REQUESTS; index += 1)
      appendFileSync(path, `,${JSON.stringify(entryOf(exchangeAt(index)))}`);
    appendFileSync(path, "]}}");
    const size = `${Math.round(statSync(path).size / 1e6)} MB`;
    const { stdout } = await execa(process.execPath, [DRAFT, path]);
    const [seconds = 0, megabytes = 0, kinds] = JSON.parse(stdout) as readonly number[];
    if (kinds !== 2 * THINGS.length) throw new Error(`it has drafted ${kinds} kinds of write`);
    truncateSync(path, RECORDING_MIB_MAX * MIB + 1);
    const began = performance.now();
    const isRefused = await readRecording(path).then(
      () => false,
      () => true,
    );
    const refusalSeconds = isRefused ? (performance.now() - began) / 1_000 : Number.NaN;
    return [
      atMost(`${size}, 5,000 requests and ${kinds} kinds of write, s`, seconds, 20),
      atMost("The same, peak memory of Node, MB", megabytes, 1_000),
      atMost("Refusal of a file past the limit, s", refusalSeconds, 1),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
