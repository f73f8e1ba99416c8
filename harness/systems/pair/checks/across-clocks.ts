/**
 * Finds the results that clock error could decide when the pair's hosts run on several machines
 * (`--ssh`). `acrossClocks` repeats each check with the remote sites' timestamps shifted by their
 * largest possible error, both ways. It marks a result that changes, and the judge excuses it. A run
 * on one machine is checked once.
 */
import type { RawResult } from "../../../check/checker.ts";
import { extremeTimings } from "../../../check/sites/site-clocks.ts";
import type { CheckResult } from "../../../record/types.ts";
import type { VmFindings, VmRecord } from "../../../rig/definition.ts";

export function acrossClocks(
  record: VmRecord,
  check: (record: VmRecord) => VmFindings,
): VmFindings {
  const found = check(record);
  const extremes = extremeTimings(record.events).map((events) => check({ ...record, events }));
  if (extremes.length === 0) return found;
  const selectable = Object.entries(found.selectable).map(([name, own]) => {
    const others = () => extremes.flatMap((extreme) => extreme.selectable[name]?.() ?? []);
    return [name, own && (() => withDissent(own(), others()))] as const;
  });
  const checkers = found.checkers.map((checker, index) => ({
    ...checker,
    check: () =>
      agreed(
        [checker.check()].flat(),
        extremes.map((extreme) => [extreme.checkers[index]?.check() ?? []].flat()),
      ),
  }));
  const { durabilityBySide: own } = found;
  const durabilityBySide =
    own &&
    (() => {
      const figures = own();
      const others = extremes.flatMap((extreme) => extreme.durabilityBySide?.().check ?? []);
      return { ...figures, check: withDissent(figures.check, others) };
    });
  return { ...found, selectable: Object.fromEntries(selectable), checkers, durabilityBySide };
}

/** A checker may return no result where it finds nothing wrong, which counts as a pass here. */
function agreed(
  results: readonly CheckResult[],
  atExtremes: readonly (readonly CheckResult[])[],
): readonly CheckResult[] {
  const names = new Set([...results, ...atExtremes.flat()].map(({ name }) => name));
  return [...names].flatMap((name) => {
    const silent: CheckResult = { name, verdict: "pass", why: "nothing was wrong" };
    const pick = (all: readonly CheckResult[]): CheckResult =>
      all.find((result) => result.name === name) ?? silent;
    const result = withDissent(pick(results), atExtremes.map(pick));
    return result === silent ? [] : result;
  });
}

function withDissent(result: CheckResult, atExtremes: readonly CheckResult[]): RawResult {
  const other = atExtremes.find(({ verdict }) => verdict !== result.verdict);
  if (other === undefined || result.verdict === "unknown") return result;
  return { ...result, hingesOnClocks: (result.verdict === "fail" ? result : other).why };
}
