/** `assertGates`, for users' test suites. A gate is a limit on a run's figure, such as downtime. */
import { AssertionError } from "node:assert";
import * as v from "valibot";
import { worstVerdict } from "../../../harness/check/verdict.ts";
import {
  GATE_NAMES,
  type GateName,
  type GateResult,
  type VerdictDocument,
} from "../../../harness/record/types.ts";
import { messageOf } from "../../../harness/support/errors.ts";
import { gatesSchema } from "../../plan/expectations-schema.ts";
import { gatesInRecord } from "../recheck.ts";
import { evaluateGates } from "../verdict/gates.ts";
import { storeGates } from "./store-gates.ts";

/** Gates whose limits may have a unit, such as `"2s"` or `"99%"`. A bare time is in milliseconds. */
export type GateLimits = { readonly [Name in GateName]?: number | `${number}${string}` };

/** Marks the errors of `assertGates` among the diagnostics of a test runner. */
export const GATES_OPERATOR = "assertGates";

const OPENINGS = {
  fail: "the run failed",
  unknown: "the run proved nothing (unknown)",
  broken: "the run is broken",
} as const;

/**
 * Asserts that a run passed and met every gate, by the same rule as for a scenario. The gates are
 * recorded in the run's folder, and a missed one changes the verdict there.
 *
 * @throws AssertionError listing each check and gate that did not pass, and the folder. Its
 * `verdict` is `fail`, `broken`, or `unknown` if the run proved nothing. Its `excuse` names a
 * disturbance that accounts for a miss.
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
  const folder = "folder" in result && typeof result.folder === "string" ? result.folder : null;
  let evaluated = evaluateGates(result, parsed.output);
  const remarks = result.overload === undefined ? [] : [result.overload];
  let unrecorded: string | null = null;
  try {
    if (folder !== null && evaluated.length > 0) {
      evaluated = withExcuses(evaluated, folder);
      storeGates(folder, parsed.output);
    }
  } catch (error: unknown) {
    unrecorded = `the record was not updated: ${messageOf(error)}`;
    remarks.unshift(unrecorded);
  }
  const results = [...result.checks, ...evaluated.map((one) => ({ ...one, name: one.gate }))];
  const problems = results.flatMap(({ verdict, ...rest }) =>
    verdict === "pass" || verdict === "exempt" ? [] : { verdict, ...rest },
  );
  const verdict = worstVerdict([result.verdict, ...problems.map((problem) => problem.verdict)]);
  if (verdict === "pass") {
    if (unrecorded !== null)
      process.emitWarning(unrecorded, { code: "FAULTLINE_GATES_NOT_RECORDED" });
    return;
  }
  const reasons = [
    ...(result.broken ? [result.broken.message] : []),
    ...problems.map(({ name, why }) => `${name}: ${why}`),
    ...remarks,
    ...(folder === null ? [] : [`see ${folder}`]),
  ];
  const message = `${OPENINGS[verdict]}: ${reasons.join("; ")}`;
  const [excuse] = verdict === "unknown" ? problems.flatMap((one) => one.excuse ?? []) : [];
  const error = new AssertionError({
    message,
    operator: GATES_OPERATOR,
    stackStartFn: assertGates,
  });
  throw Object.assign(error, { verdict, ...(excuse && { excuse }) });
}

/** Only the record shows what disturbed a run. With several VMs, it has a result for each. */
function withExcuses(gates: readonly GateResult[], folder: string): readonly GateResult[] {
  const missed = gates.filter(({ verdict }) => verdict === "fail");
  if (missed.length === 0) return gates;
  const limits = Object.fromEntries(missed.map(({ gate, limit }) => [gate, limit]));
  const recorded = gatesInRecord(folder, limits);
  return gates.map((given) => {
    const own = recorded.filter(({ gate }) => gate === given.gate && missed.includes(given));
    const isExcused = own.every(({ verdict }) => verdict !== "fail");
    return own.find(({ excuse }) => isExcused && excuse !== undefined) ?? given;
  });
}
