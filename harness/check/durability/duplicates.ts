/**
 * Finds writes that were sent once and stored twice. It applies to a request file: a user's `.http`
 * workload that writes unique ids and then lists them.
 */

import type { CheckResult } from "../../record/types.ts";
import { listValue } from "../linearizability/models.ts";
import type { Operation } from "../operations.ts";
import { countsOf } from "../stats.ts";
import { notJudged } from "../verdict.ts";
import { counted, grouped } from "../wording.ts";

const name = "duplicates";
const EXAMPLES = 3;

export function checkDuplicates(operations: readonly Operation[]): CheckResult {
  if (!operations.some(({ f }) => f === "append"))
    return notJudged(name, "only a read that lists all writes can show duplicates");
  const copies = countsOf(operations.flatMap((read) => (read.f === "list" ? listValue(read) : [])));
  if (copies.size === 0) return { name, verdict: "unknown", why: "no write was listed" };
  const repeated = [...copies].filter(([, count]) => count > 1);
  const listed = counted(copies.size, "listed write");
  if (repeated.length === 0) return { name, verdict: "pass", why: `${listed}, each stored once` };
  const examples = repeated.slice(0, EXAMPLES).map(([id, count]) => `id ${id} ${count} times`);
  const why = `${grouped(repeated.length)} of ${listed} stored more than once, e.g. ${examples.join(", ")}`;
  return { name, verdict: "fail", why };
}
