/** The manual's table of excuses, from the judge's own. */
import { EXCUSE_TABLE, type Row } from "../../../chaos/run/verdict/excuses.ts";
import { CONCERNS } from "../../../harness/record/excuse.ts";
import { code, table } from "./markdown.ts";

/** The parts of checks, whose names in the code are not those that users write or see. */
const PARTS: Readonly<Record<string, string>> = {
  interruption: code("interruptionMaxMs"),
  unserved: code("expect.unserved"),
  steadiness: "steady service",
};

function subjectsOf({ checks, concerns }: Row): string {
  if (checks !== undefined) return checks.map((name) => PARTS[name] ?? code(name)).join(", ");
  return concerns.length === CONCERNS.length ? "Any check" : concerns.map(code).join(", ");
}

export function excuseTable(): string {
  return table(
    ["Cause", "It can excuse", code("excuse"), "Next step"],
    EXCUSE_TABLE.map((row) => [
      row.meaning,
      subjectsOf(row),
      row.code === undefined ? "" : code(row.code),
      row.todo,
    ]),
  );
}
