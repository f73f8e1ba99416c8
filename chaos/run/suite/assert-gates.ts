/** `assertGates`, for users' test suites. A gate is a limit on a run's figure, such as downtime. */
import { AssertionError } from "node:assert";
import * as v from "valibot";
import { GATE_NAMES, type Gates, type VerdictDocument } from "../../../harness/record/types.ts";
import { gatesSchema } from "../../plan/expectations-schema.ts";
import { evaluateGates } from "../verdict/gates.ts";

/**
 * Asserts that a run passed and met every gate. A value that was not measured fails.
 *
 * @throws AssertionError listing each check and gate that did not pass
 * @throws TypeError for an unknown gate or an invalid limit
 */
export function assertGates(result: VerdictDocument, gates: Gates): void {
  const parsed = v.safeParse(gatesSchema, gates);
  if (!parsed.success) {
    const [issue] = parsed.issues;
    const why =
      issue.expected === "never" ? `unknown gate; use ${GATE_NAMES.join(", ")}` : issue.message;
    throw new TypeError(`${v.getDotPath(issue) ?? "gates"}: ${why}`);
  }
  const evaluated = evaluateGates(result, parsed.output).map((one) => ({ ...one, name: one.gate }));
  const problems = [...result.checks, ...evaluated]
    .filter(({ verdict }) => verdict !== "pass")
    .map(({ name, why }) => `${name}: ${why}`);
  if (result.verdict !== "pass") problems.unshift(`the run's verdict is ${result.verdict}`);
  if (problems.length === 0) return;
  if (result.overload !== undefined) problems.push(result.overload);
  throw new AssertionError({ message: problems.join("; "), stackStartFn: assertGates });
}
