/** `assertGates`, for users' test suites. A gate is a limit on a run's figure, such as downtime. */
import { AssertionError } from "node:assert";
import * as v from "valibot";
import { GATE_NAMES, type GateName, type VerdictDocument } from "../../../harness/record/types.ts";
import { messageOf } from "../../../harness/support/errors.ts";
import { gatesSchema } from "../../plan/expectations-schema.ts";
import { evaluateGates } from "../verdict/gates.ts";
import { storeGates } from "./store-gates.ts";

/** Gates whose limits may have a unit, such as `"2s"` or `"99%"`. A bare time is in milliseconds. */
export type GateLimits = { readonly [Name in GateName]?: number | `${number}${string}` };

/**
 * Asserts that a run passed and met every gate. A value that was not measured fails. The gates
 * are recorded in the run's folder, and a missed one changes the verdict there.
 *
 * @throws AssertionError listing each check and gate that did not pass, and the folder
 * @throws TypeError for an unknown gate or an invalid limit
 */
export function assertGates(result: VerdictDocument, gates: GateLimits): void {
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
  const folder = "folder" in result && typeof result.folder === "string" ? result.folder : null;
  try {
    if (folder !== null && evaluated.length > 0) storeGates(folder, parsed.output);
  } catch (error: unknown) {
    const why = `the record was not updated: ${messageOf(error)}`;
    if (problems.length > 0) problems.push(why);
    else process.emitWarning(why, { code: "FAULTLINE_GATES_NOT_RECORDED" });
  }
  if (problems.length === 0) return;
  if (result.overload !== undefined) problems.push(result.overload);
  if (folder !== null) problems.push(`see ${folder}`);
  throw new AssertionError({ message: problems.join("; "), stackStartFn: assertGates });
}
