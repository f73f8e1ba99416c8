/** A compose file's secrets are hidden as text enters, so no later cut leaves a part of one. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { quotesOf } from "../../../harness/check/logs/quotes.ts";
import type { Config } from "../../../harness/docker/file/deployment.ts";
import { redactorOf } from "../../../harness/docker/file/secrets.ts";
import { sweepSecrets } from "../../../harness/record/secret-sweep.ts";
import type { HistoryLine } from "../../../harness/record/types.ts";
import { addSecret, hideSecrets, sharedSecrets } from "../../../harness/support/secrets.ts";
import { keepSecretsIn } from "../../../harness/support/secrets-file.ts";
import { createRecorder } from "../../../harness/workload/history/recorder.ts";
import {
  excerptOf,
  FAILED_BODY_READ_MAX,
} from "../../../harness/workload/history/reply-excerpt.ts";
import { ProgramLog } from "../../../node/native/program-log.ts";

const PASSWORD = "Zq7rT2mK9vB4nX6cW8pL3dF5";
const PART = /Zq|F5/;
const folder = t.testdir({ "compose.yml": "services: { db: { command: run $DB_PASSWORD } }" });
redactorOf(
  { files: [join(folder, "compose.yml")], envFile: [] },
  { DB_PASSWORD: PASSWORD, UNRELATED_TOKEN: "of-the-shell-77" },
  { services: {} } as Config,
);
const texts = Array.from({ length: 90 }, (_, index) => `${"filler ".repeat(index)}${PASSWORD} end`);

await t.test("neither the history nor a quote has a part of a password", async (t) => {
  const stored = texts.map((text) => {
    const lines: HistoryLine[] = [];
    const slot = createRecorder(
      (line) => lines.push(line),
      () => 1,
    ).slot();
    slot.start(
      { f: "read", key: "k", value: null, role: "load" },
      {
        isOpen: () => true,
        close: () => undefined,
        invoke: (_method, _args, done) => done({ kind: "fail", error: text, body: text }),
      },
      () => undefined,
    );
    return { lines, ...quotesOf({ lines, events: [] }) };
  });
  t.match(stored[0]?.quotes, [{ text: "[secret] end" }]);
  t.notMatch(JSON.stringify(stored), PART);
  t.equal(excerptOf(" ".repeat(FAILED_BODY_READ_MAX - 20) + PASSWORD), "[secret]");
});

await t.test("a host hides it in its guest's log and last lines", async (t) => {
  writeFileSync(join(folder, "secrets"), JSON.stringify(sharedSecrets()));
  const log = new ProgramLog(join(folder, "log"), join(folder, "secrets"));
  const tails = texts.map((text) => {
    log.add(text);
    return log.tail;
  });
  t.equal(tails[0], "[secret] end");
  t.notMatch(tails.join() + readFileSync(join(folder, "log"), "utf8"), PART);
});

await t.test("a host learns of a token that is issued after its start", async (t) => {
  const log = new ProgramLog(join(folder, "later.log"), join(folder, "later"));
  log.add("started");
  keepSecretsIn(join(folder, "later"));
  addSecret("u7Kp2Xw9Lq");
  log.add("GET /?t=u7Kp2Xw9Lq");
  t.equal(log.tail, "started | GET /?t=[secret]");
});

await t.test("a password that is also the name of a user or a database", async (t) => {
  const redactorWith = (environment: object) =>
    redactorOf({ files: [join(folder, "compose.yml")], envFile: [] }, {}, {
      services: { db: { environment } },
    } as unknown as Config);
  const text = "/opt/tickets/base postgres://me:tickets@db password=tickets";
  for (const named of [
    { POSTGRES_USER: "tickets" },
    { MYSQL_DATABASE: "tickets" },
    { DATABASE_URL: "postgres://me:tickets@db/tickets" },
  ]) {
    const redact = redactorWith({ DB_PASSWORD: "tickets", ...named });
    t.equal(redact(text), "/opt/tickets/base postgres://me:[secret]@db password=[secret]");
  }
  t.notMatch(redactorWith({ DB_PASSWORD: "tickets", POSTGRES_USER: "me" })(text), "tickets");
});

await t.test("the sweep covers every file, and keeps a record's own values", async (t) => {
  const token = 'n3"Vb8/Qz1x';
  const event = (line: string) => `${JSON.stringify({ bed: "local", line })}\n`;
  const long = "a line of a log\n".repeat(600_000);
  const run = join(folder, "run");
  mkdirSync(join(run, "point"), { recursive: true });
  writeFileSync(join(run, "events.ndjson"), event(`got\t${token}`) + event("none"));
  writeFileSync(join(run, "a.guest.log.1"), `${long}${token}\n`);
  writeFileSync(join(run, "point/other"), `?t=${encodeURIComponent(token)} local`);
  for (const secret of [token, "local"]) addSecret(secret);
  sweepSecrets(run);
  const read = (name: string) => readFileSync(join(run, name), "utf8");
  t.equal(read("events.ndjson"), event("got\t[secret]") + event("none"));
  t.ok(read("a.guest.log.1") === `${long}[secret]\n`, "a rotated log of several chunks");
  t.equal(read("point/other"), "?t=[secret] [secret]");
});

await t.test("a secret that the compose file does not use stays in this process", async (t) => {
  t.equal(hideSecrets("of-the-shell-77"), "[secret]");
  t.notMatch(JSON.stringify(sharedSecrets()), "of-the-shell");
});

await t.test("secrets that overlap are hidden whole, and only once", async (t) => {
  const long = "a long key ".repeat(40);
  for (const secret of [PASSWORD.slice(4, 14), "secret", long]) addSecret(secret);
  t.equal(hideSecrets(hideSecrets(`<${PASSWORD}> <${long}`)), "<[secret]> <[secret]");
});
