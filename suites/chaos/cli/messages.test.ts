/** Error messages fit the screen, and their commands work in the user's project. */
import { resolve } from "node:path";
import { execa } from "execa";
import t from "tap";
import { wrapMessage } from "../../../reports/support/screen.ts";
import { commandHere } from "./here.ts";

await t.test("an error fits 80 columns, and keeps its command whole", async (t) => {
  const file = "orders-survive-a-crash.test.ts";
  const cwd = t.testdir({
    [file]: "",
    "package.json": '{"devEngines":{"packageManager":{"name":"pnpm"}}}',
  });
  const env = { COLUMNS: undefined, NODE_OPTIONS: undefined };
  const { stderr } = await execa(process.execPath, [resolve("harness/cli/bin.js"), "run", file], {
    cwd,
    env,
    reject: false,
  });
  t.match(stderr, `\`pnpm exec faultline suite ${file}\``);
  t.notMatch(stderr, /.{81}/);
});

await t.test("a hint with two commands is wrapped between them", async (t) => {
  const { err } = await commandHere(t.testdir(), "fault", "kill", "a");
  const wrapped = wrapMessage(err, { width: 80, messageWidth: 80, colour: false, isTty: false });
  t.match(wrapped, /`[^`\n]*fault kill-host --on a`[\s\S]*`[^`\n]*fault list`/);
  t.notMatch(wrapped, /.{81}/);
});

await t.test("a time limit without a unit says how it is read", async (t) => {
  const errorOf = async (limit: string): Promise<string> =>
    (await commandHere(t.testdir(), "run", "none/*", "--max-downtime", limit)).err;
  t.match(await errorOf("2"), "is read as 2ms");
  t.notMatch(await errorOf("2s"), "is read as");
});
