/** A batch of real runs, such as the cells of `--vary`, shows each failover while it waits. */
import t from "tap";
import type { Task } from "../../../../chaos/uses/ci/plan-batch.ts";
import { runBatch } from "../../../../chaos/uses/ci/run-batch.ts";
import type { Place } from "../../../../chaos/uses/ci/types.ts";

async function linesOf(bed: string): Promise<readonly string[]> {
  const scenario = {
    name: "crash",
    bed,
    asked: {},
    planFor: () => ({ topology: {} }),
    async run(_plan: unknown, onProgress: (line: string, isLongWait?: boolean) => void) {
      onProgress("the cluster is redundant");
      onProgress("failover 1 of 2", true);
      return { folder: "", verdict: { scenario: "crash", verdict: "pass" } };
    },
  };
  const lines: string[] = [];
  const options = { onResult: () => undefined, onLongWait: (line: string) => lines.push(line) };
  const place = { signal: new AbortController().signal } as Place;
  await runBatch([{ scenario, seed: 1 } as unknown as Task], options, place);
  return lines;
}

await t.test("only a real run's long waits are shown", async (t) => {
  t.same(await linesOf("compose"), ["crash: failover 1 of 2"]);
  t.same(await linesOf("sim"), []);
});
