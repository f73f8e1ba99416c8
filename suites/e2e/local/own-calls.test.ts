/** ioredis calls a real pair through `measure`, from several loops and until after `finish`. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import t from "tap";
import { assertGates, startCluster } from "../../../chaos/index.ts";
import { recheckRun } from "../../../chaos/run/recheck.ts";
import { readVerdict } from "../../../harness/record/verdict-file.ts";
import { renderReport } from "../../../reports/html/report.ts";

await t.test("the client's gap is in the verdict", { timeout: 120_000 }, async (t) => {
  const cluster = await startCluster({ out: t.testdir(), failureTimeout: "1s" });
  const [at] = cluster.clients;
  // The client stays away for longer than the service does.
  const redis = new Redis(`redis://${at?.address}:${at?.port}`, { retryStrategy: () => 3_000 });
  redis.on("error", () => undefined);
  const stop = new AbortController();
  t.teardown(() => {
    stop.abort();
    redis.disconnect();
    return cluster.close();
  });
  await t.rejects(
    cluster.measure(() => Promise.reject(new Error("redis://me:pass@db"))),
    /me:pass/,
  );
  t.equal(await cluster.measure(() => redis.set("order", 1)), "OK");
  const write = async (key: string): Promise<void> => {
    for (; !stop.signal.aborted; await sleep(20))
      await cluster.measure(() => redis.set(key, 1)).catch(() => undefined);
  };
  for (const key of ["x", "y", "z"]) void write(key);
  await cluster.inject({ fault: "kill-host", on: "active" });
  const result = await cluster.finish("served");
  t.match(result.ownCalls, { unanswered: 0, errors: [{ message: "redis://[secret]@db" }] });
  t.throws(() => assertGates(result, { maxDowntimeMs: "2s" }), /your calls: longest gap \d{4}/);
  const { folder: record } = result;
  const verdict = readVerdict(join(record, "verdict.json"));
  t.ok((verdict.gates?.[0]?.value ?? 0) > 2_000);
  t.same(recheckRun(record, record).ownCalls, result.ownCalls);
  const page = renderReport([{ record, verdict }]);
  for (const part of ["<dt>your calls", "<title>waited for a reply", "s own checks"])
    t.ok(page.includes(part), part);
  t.notOk(page.includes("Healed: kill-host"), "the host stayed down");
});
