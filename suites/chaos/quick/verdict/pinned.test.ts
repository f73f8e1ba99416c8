/**
 * Stored runs keep their verdicts. Each folder of pinned/ has the record of a kind of run that was
 * once judged wrongly, and its cases in `expected.txt`. A case is a title, edits of the record
 * (pinned-record.ts), a line of dashes and the result. `verdicts.txt` has the first case's whole
 * verdict, and the lines in which each other case differs. `PINS=rewrite` stores today's results.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import t, { type Test } from "tap";
import { FIXTURES } from "../../../compat/fixtures.ts";
import { linesOfVerdict, PINNED, readPinned, resultOf, verdictOf } from "./pinned-record.ts";

const DASHES = "\n----\n";
const IS_REWRITE = process.env["PINS"] === "rewrite";
const scratch = t.testdir();

function compareWithFile(t: Test, file: string, text: string): void {
  t.equal(text, existsSync(file) ? readFileSync(file, "utf8") : "", "the whole verdicts");
  if (IS_REWRITE) writeFileSync(file, text);
}

function differences(first: readonly string[], other: readonly string[]): readonly string[] {
  const fieldOf = (line: string): string => /^\w+: (.*?"name":".*?")?/.exec(line)?.[0] ?? line;
  const added = other.filter((line) => !first.includes(line));
  const removed = first.filter((line) => !other.includes(line));
  return [...removed.map((line) => `- ${fieldOf(line)}`.trim()), ...added.map((it) => `+ ${it}`)];
}

for (const name of readdirSync(PINNED)) {
  await t.test(name, async (t) => {
    const file = join(PINNED, name, "expected.txt");
    const record = readPinned(name);
    const results: string[] = [];
    const verdicts: string[] = [];
    let first: readonly string[] | undefined;
    for (const text of readFileSync(file, "utf8").trimEnd().split("\n\n")) {
      const [input = "", expected] = text.split(DASHES);
      const [title = "", ...commands] = input.split("\n");
      const run = await verdictOf(record, commands, scratch);
      const result = await resultOf(run, commands, scratch);
      t.equal(result, expected, title.replace("# ", ""));
      results.push(`${input}${DASHES}${result}\n`);
      const lines = linesOfVerdict(run);
      verdicts.push([title, ...(first ? differences(first, lines) : lines), ""].join("\n"));
      first ??= lines;
    }
    if (IS_REWRITE) writeFileSync(file, results.join("\n"));
    compareWithFile(t, join(PINNED, name, "verdicts.txt"), verdicts.join("\n"));
  });
}

await t.test("the runs of earlier releases", async (t) => {
  const plans = readdirSync(FIXTURES, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith("plan.json.gz"))
    .sort();
  const verdicts: string[] = [];
  for (const folder of plans.map(dirname)) {
    const run = await verdictOf(readPinned(resolve(FIXTURES, folder)), [], scratch);
    verdicts.push([`# ${folder}`, ...linesOfVerdict(run), ""].join("\n"));
  }
  compareWithFile(t, join(dirname(PINNED), "released-verdicts.txt"), verdicts.join("\n"));
});
