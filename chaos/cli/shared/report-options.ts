/** Options for CI: reporters, shards and baselines. */
import { InvalidArgumentError } from "@commander-js/extra-typings";
import type { Shard } from "../../../reports/ci/summary.ts";
import { REPORTERS, type ReporterChoice } from "../../experiments/batch/reporter-names.ts";

const SHARDS_MAX = 1_000;

export const REPORTER = [
  "--reporter <name[:file]>",
  `write a report, repeatable: ${REPORTERS.join(", ")}`,
  addReporter,
] as const;
export const SHARD = [
  "--shard <i/n>",
  "run part i of n; `merge` joins the parts",
  parseShard,
] as const;
export const BASELINE = [
  "--baseline <file>",
  "fail on regressions against this summary.json",
] as const;

function addReporter(
  text: string,
  earlier: readonly ReporterChoice[] | undefined,
): readonly ReporterChoice[] {
  const [, given, path] = /^([^:]+)(?::(.+))?$/.exec(text) ?? [];
  const name = REPORTERS.find((known) => known === given);
  if (name !== undefined) return [...(earlier ?? []), { name, path }];
  throw new InvalidArgumentError(`Use one of ${REPORTERS.join(", ")}, as in junit:junit.xml.`);
}

function parseShard(text: string): Shard {
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (index >= 1 && index <= count && count <= SHARDS_MAX) return { index, count };
  throw new InvalidArgumentError(`Use i/n with 1 <= i <= n <= ${SHARDS_MAX}, as in 2/4.`);
}
