/** Adds gates to a finished run's record, so that its reports agree with the suite's assertion. */
import { join } from "node:path";
import { worstVerdict } from "../../../harness/check/verdict.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { GATE_NAMES, type Gates } from "../../../harness/record/types.ts";
import { readVerdict } from "../../../harness/record/verdict-file.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { limitFor } from "../../plan/expectations-schema.ts";
import { planIn, recheckRun } from "../recheck.ts";

/**
 * The gates go into the plan, from which `faultline check` comes to the same verdict. Of two limits
 * on one figure, the stricter stays.
 * @throws HarnessError BAD_RECORD, RUN_FOLDER
 */
export function storeGates(folder: string, gates: Gates): void {
  const planPath = join(folder, RUN_FILES.plan);
  const verdictPath = join(folder, RUN_FILES.verdict);
  const plan = planIn(planPath, folder);
  const before = readVerdict(verdictPath);
  const expect = { ...plan.expect };
  for (const gate of GATE_NAMES) {
    const limit = gates[gate];
    if (limit === undefined) continue;
    const stricter = gate === "minAvailability" ? Math.max : Math.min;
    expect[gate] = stricter(limit, limitFor(expect[gate], plan.bed) ?? limit);
  }
  writeDocument(planPath, { ...plan, expect });
  const after = recheckRun(folder, folder);
  if (after.gates === undefined) return;
  // The other checks keep their results: a search may run out of time when it is repeated.
  const ofGates = after.checks.filter(({ name }) => name === "gates");
  const checks = [...before.checks.filter(({ name }) => name !== "gates"), ...ofGates];
  const verdict = worstVerdict([before.verdict, ...ofGates.map((check) => check.verdict)]);
  const { stored: _stored, truncated: _truncated, ...rechecked } = after;
  const isSame = after.verdict === verdict;
  writeDocument(
    verdictPath,
    isSame ? rechecked : { ...before, verdict, checks, gates: after.gates },
  );
}
