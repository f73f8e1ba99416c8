/** `limits` counts the round trips of an application whose statements and commits are known. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Curve } from "../../../reports/limits/curves.ts";
import { besideLoops } from "../../support/busy-loops.ts";
import { faultline } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGallery, copyOfGuestbook } from "../../support/protected-stack.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);

/** Replaces the guest book's. A write takes 12 statements, of which 3 commit, and a read 4. */
const APP = `import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import pg from "pg";

const pool = new pg.Pool({ max: 4, query_timeout: 5000, idleTimeoutMillis: 0 }).on("error", () => {});
const query = async (text, value) => (await pool.query({ text, values: [value], rowMode: "array" })).rows.flat();
const insert = (name) => query("INSERT INTO entries (name) VALUES ($1) RETURNING id", name);

async function select(count, id) {
  let rows = [];
  for (let left = count; left > 0; left -= 1)
    rows = await query("SELECT name FROM entries WHERE id = $1", id);
  return rows;
}

async function handle(request) {
  if (request.method === "POST") {
    const { name } = await json(request);
    await insert("before");
    const [id] = await insert(name);
    await select(9, id);
    await insert("after");
    return [201, { id, name }];
  }
  const [name] = await select(4, request.url.split("/").at(-1));
  return name === undefined ? [404, {}] : [200, { name }];
}

createServer(async (request, response) => {
  const [status, body] = await handle(request).catch(({ message }) => [503, { error: message }]);
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
}).listen(8080);
`;

const REQUESTS = `### write
POST http://app:8080/entries

{"name": "guest-{{id}}"}

### read
GET http://app:8080/entries/{{write.response.body.$.id}}
`;

const LINE = "limits --guest ./compose.yml#db --workload ./requests.http";
/** Each commit takes a round trip. After a failover, each statement takes one more. */
const TRIPS = {
  besideDatabase: { write: 3, read: 0 },
  afterFailover: { write: 15, read: 4 },
} as const;
/**
 * At 30 ms, 3 round trips leave a slow machine room. A count is settled to within a tenth, so that
 * of 15 may begin at 13, and those alone miss the objective.
 */
const QUESTION = "--rtt 30ms --objective requestp50<380ms";

for (const [name, loops, flags] of [
  ["on an idle machine", 0, ""],
  ["beside two busy loops, with the application at site b", 2, " --site b=all"],
] as const) {
  await t.test(`both placements are counted ${name}`, { ...options }, async (t) => {
    const cwd = copyOfGuestbook(t);
    writeFileSync(join(cwd, "app.mjs"), APP);
    writeFileSync(join(cwd, "requests.http"), REQUESTS);
    const { exitCode, stdout, stderr } = await besideLoops(
      loops,
      () => faultline(`${LINE} ${QUESTION}${flags}`, cwd).ended,
    );
    t.comment(stdout, stderr);
    t.equal(exitCode, 0);
    t.match(stdout, "30 ms round trip: no (yes beside the database, no after a failover)");
    const stored = readFileSync(join(cwd, ".faultline/limits/latest/limits.json"), "utf8");
    const [curve] = (JSON.parse(stored) as { curves: Curve[] }).curves;
    t.has(curve?.byPlacement?.[0].points[0], { lostWrites: 0, incomplete: null });
    for (const placement of ["besideDatabase", "afterFailover"] as const) {
      const { roundTrips, readRoundTrips, counted } = curve?.[placement] ?? {};
      for (const [request, trips] of [
        ["write", roundTrips],
        ["read", readRoundTrips],
      ] as const) {
        const expected = TRIPS[placement][request];
        const what = `${request}, ${placement}: ${counted?.[request]} of ${expected}`;
        t.comment(what);
        t.ok(Math.abs((trips?.value ?? NaN) - expected) <= expected / 10, what);
      }
    }
  });
}

await t.test(
  "a whole stack pays only its client's round trip for a failover",
  { ...options },
  async (t) => {
    const cwd = copyOfGallery(t);
    const line = `${LINE.replace("#db", "")} --rtt 4ms --objective requestp50<440ms`;
    const { exitCode, stdout, stderr } = await faultline(line, cwd).ended;
    t.comment(stdout, stderr);
    t.equal(exitCode, 0);
    const stored = readFileSync(join(cwd, ".faultline/limits/latest/limits.json"), "utf8");
    const { besideDatabase: before, afterFailover: after } =
      (JSON.parse(stored) as { curves: Curve[] }).curves[0] ?? {};
    t.ok(Number(before?.roundTrips?.value) >= 3, "each of three stores flushes");
    for (const kind of ["roundTrips", "readRoundTrips"] as const)
      t.equal(Math.round(Number(after?.[kind]?.value) - Number(before?.[kind]?.value)), 1, kind);
  },
);
