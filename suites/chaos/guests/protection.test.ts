/** The checks that a native guest was protected, on constructed records, and its file's errors. */
import { join } from "node:path";
import t from "tap";
import type { AcknowledgedWrite } from "../../../harness/check/durability/read-back.ts";
import { checkGuestStart } from "../../../harness/check/native/guest-start.ts";
import { checkMirror } from "../../../harness/check/native/mirror.ts";
import { asRunEvent } from "../../../harness/record/events.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { readProgress } from "../../../harness/workload/read-back/read-progress.ts";
import { ProgramLog } from "../../../node/native/program-log.ts";
import { commandHere } from "../cli/here.ts";

const event = (at: number, host: string, what: string, fields: object): RunEvent =>
  asRunEvent({ at, source: `host ${host}`, what, ...fields });

/** A boot with the bytes that it mirrored in each period of 100 µs. */
const boot = (at: number, host: string, periods: readonly number[] = []): RunEvent[] => [
  event(at, host, "vm", { state: "announced", boot: String(at) }),
  ...periods.map((bytes, index) =>
    event(at + 100 * (index + 1), host, "guest-io", { spanUs: 100, bytes }),
  ),
];

const write = (ackedAt: number, kind = "kept", takes = 10): AcknowledgedWrite =>
  ({ operation: { invokedAt: ackedAt - takes }, ackedAt, outcome: { kind } }) as AcknowledgedWrite;

await t.test("surviving writes pass only if the mirror can explain them", async (t) => {
  const steady = [50, 150, 250, 350].map((at) => write(at));
  const verdict = (events: readonly RunEvent[], writes = steady): string | undefined =>
    checkMirror(events, writes).checks[0]?.verdict;
  const failover = (...periods: number[]) => [...boot(0, "a", periods), ...boot(900, "b", [9])];
  const after = [...steady, write(950)];
  t.equal(verdict(failover(9, 9, 9), after), "pass");
  t.equal(verdict(failover(0, 0, 0), after), "unknown");
  t.equal(verdict(failover(0, 0, 9), after), "unknown", "a log on the volume is not the data");
  t.equal(verdict(failover(0, 0, 0, 0, 9), after), "pass", "flushed before the crash");
  t.equal(verdict(boot(0, "a", [0, 9, 0])), "pass", "flushes at intervals, and never reboots");
  const outside = event(999, "a", "guest-files", { host: "a", count: 1, latest: ["app.db"] });
  t.equal(verdict([...boot(0, "a", [0, 9, 0]), outside]), "unknown", "that may have been a log");
  t.equal(verdict([...boot(0, "a", [9, 9, 9]), outside]), "pass", "flushes with each write");
  t.equal(verdict(boot(0, "a", [9, 0, 0])), "unknown", "only its start reached the mirror");
  t.equal(verdict(boot(0, "a", [0, 0, 0]), [write(250, "kept", 200)]), "unknown", "a slow write");
  t.equal(verdict(boot(0, "a", [9, 0, 0]), [write(250, "kept", 200)]), "pass", "a slow flush");
  t.equal(verdict(failover(9, 9), [write(50, "unchecked")]), undefined);
  const lost = checkMirror(failover(0, 0), [write(50), write(150, "lost")]);
  t.same(lost.checks, []);
  t.match(lost.warnings, [/while 1 of the lost writes .* must fsync/]);
});

await t.test("a guest that cannot start is reported with its own error", async (t) => {
  const check = (cause: string, then: readonly RunEvent[] = []) =>
    checkGuestStart([event(5, "b", "guest-not-started", { cause, why: "no key" }), ...then]);
  t.match(check("exit"), [{ verdict: "fail", why: "on host b, no key", concern: "exits" }]);
  t.match(check("timeout", boot(9, "a")), [{ verdict: "fail", concern: "time" }]);
  t.match(check("port-taken", boot(9, "b")), [{ verdict: "unknown", why: /share .* ports/ }]);
  t.same(check("exit", boot(9, "b")), [], "a retry succeeded");
});

await t.test("a stack trace does not hide its error", async (t) => {
  const log = new ProgramLog(join(t.testdir(), "log"));
  for (const line of ["Error: no key", "at a", "at b", "}", "Node.js v24"]) log.add(line);
  t.equal(log.tail, "Error: no key | ... | Node.js v24");
});

await t.test("a long read-back reports its progress", async (t) => {
  const lines: string[] = [];
  let nowMs = 0;
  const onRead = readProgress(
    30,
    () => nowMs,
    (line) => lines.push(line),
  );
  for (nowMs = 1_000; nowMs <= 30_000; nowMs += 1_000) onRead();
  t.same(lines, ["reading back: 10 of 30", "reading back: 20 of 30"]);
});

await t.test("a mistake in a guest's file is named", async (t) => {
  const cases = Object.entries({
    "data: './absent'": /the data folder .* does not exist/,
    "data: './0.mjs'": /data names the file/,
    "data: '/'": /data names the root folder/,
    "data: ''": /data must name a folder/,
    "": /data is missing/,
    "data: '.', command: 'node app.js'": /command must be an array of strings/,
    "command: () => ['app'], port: 80": /a port below 1024 needs the field data/,
    "data: '.'": /needs a client for the guest my-7.* --workload \.\/requests\.http/,
  });
  const files = cases.map(([members], index): [string, string] => [
    `${index}.mjs`,
    `export default { command: ["app"], port: 8080, ${members} }`,
  ]);
  const cwd = t.testdir(Object.fromEntries(files));
  for (const [index, [members, reason]] of cases.entries()) {
    const words = ["run", "level2/kill-active", "--guest", `./${index}.mjs`];
    const { status, err } = await commandHere(cwd, ...words);
    t.match({ status, err: err.replaceAll(/\s+/g, " ") }, { status: 4, err: reason }, members);
  }
});
