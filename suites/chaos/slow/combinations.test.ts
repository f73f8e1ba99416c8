/**
 * A supported combination passes, and any other is refused before it starts. This file has the
 * refusals and bed `sim`; support/real-combinations.ts has the real beds.
 */

import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import t from "tap";
import {
  combinations,
  objectiveOf,
  reasonsAfter,
  writeInputs,
} from "../../support/combinations.ts";
import { linesAdvisedBy } from "../../support/hints.ts";
import { sampled } from "../../support/size.ts";
import { commandHere } from "../cli/here.ts";

const LONG = { timeout: 1_200_000 };
t.setTimeout(LONG.timeout);
const cwd = t.testdir();
writeInputs(cwd);
process.env["PATH"] = [join(cwd, "bin"), process.env["PATH"]].join(delimiter);

await t.test("a refusal gives its reason before anything starts", LONG, async (t) => {
  for (const { line, reasons } of combinations().filter(({ reasons }) => reasons.length > 0)) {
    const { status, err } = await commandHere(cwd, ...line.split(" "));
    const message = err.replaceAll(/\s+/g, " ");
    const isExplained = reasons.some((reason) => message.includes(reason));
    t.ok(status === 4 && isExplained, line, { status, err });
  }
  t.notOk(existsSync(join(cwd, ".faultline")), "nothing was written");
});

await t.test("a hint names no flag that is refused in turn", LONG, async (t) => {
  const table = combinations();
  let followed = 0;
  // With two reasons, a hint can remove only one.
  for (const { line, ...choice } of table.filter(({ reasons }) => reasons.length === 1)) {
    const { err } = await commandHere(cwd, ...line.split(" "));
    for (const advised of linesAdvisedBy("", err)) {
      const [flag = "", value = ""] = advised.trim().split(" ");
      const reasons = reasonsAfter(choice, flag, value);
      followed += Number(reasons !== null);
      t.same(reasons ?? [], [], `${line}, then${advised}`);
    }
  }
  t.ok(followed > 15, `${followed} hints were followed`);
});

await t.test("a simulated combination passes, or gives its answer", LONG, async (t) => {
  const simulated = combinations().filter(
    ({ bed, reasons }) => bed === "sim" && reasons.length === 0,
  );
  for (const combination of sampled(simulated, 3)) {
    const line = combination.line + objectiveOf(combination);
    const { status, out, err } = await commandHere(cwd, ...line.split(" "));
    t.equal(status, 0, line, { out, err });
  }
});
