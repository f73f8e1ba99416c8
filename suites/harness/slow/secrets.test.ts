/** A compose file's secrets are hidden as text enters, so no later cut leaves a part of one. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { quotesOf } from "../../../harness/check/logs/quotes.ts";
import type { Config } from "../../../harness/docker/file/deployment.ts";
import { redactorOf } from "../../../harness/docker/file/secrets.ts";
import type { HistoryLine } from "../../../harness/record/types.ts";
import { addSecret, hideSecrets, sharedSecrets } from "../../../harness/support/secrets.ts";
import { createRecorder } from "../../../harness/workload/history/recorder.ts";
import {
  excerptOf,
  FAILED_BODY_READ_MAX,
} from "../../../harness/workload/history/reply-excerpt.ts";
import { ProgramLog } from "../../../node/native/program-log.ts";
import { readSecrets } from "../../../node/native/secrets.ts";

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
  const log = new ProgramLog(join(folder, "log"), readSecrets(join(folder, "secrets")));
  const tails = texts.map((text) => {
    log.add(text);
    return log.tail;
  });
  t.equal(tails[0], "[secret] end");
  t.notMatch(tails.join() + readFileSync(join(folder, "log"), "utf8"), PART);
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
