/**
 * `run --queue` sends runs through Redis to workers that offer the run's system. The results must
 * equal those of a local run. `swarm/calm` is the random plan without faults.
 */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer } from "node:tls";
import { Queue } from "bullmq";
import t from "tap";
import { QueueServer } from "../../../chaos/experiments/queue/server.ts";
import { readSummary } from "../../../chaos/uses/ci/summary-file.ts";
import { NEEDS_REDIS } from "../../support/redis.ts";
import { needs, problemsOf } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";
import { setUp } from "./setup.ts";

const SCENARIO = "workload: short\nsteps: [{ atMs: 0, fault: kill-host, on: active }]\n";
const NEEDS_BOTH = { ...NEEDS_REDIS, skip: NEEDS_REDIS.skip || needs("etcd").skip };

// exactly-once.test.ts uses a queue and its workers on every push.
await fullSizeTest("each run goes to a worker that has its system", NEEDS_BOTH, async (t) => {
  const { cwd, redis, run } = await setUp(t);
  const queue = `--queue ${redis.url}`;
  const ofPair = run(`worker ${queue} --jobs 1`);
  const random = run(`run swarm/calm --system etcd --seed 1 ${queue} --out etcd`);
  await random.prints(/waiting for workers that run etcd/);

  writeFileSync(join(cwd, "mine.yaml"), SCENARIO);
  const line = "run mine.yaml --bed sim --seeds 1..2";
  const [queued] = await Promise.all([
    run(`${line} ${queue} --out queued`).ended,
    run(`${line} --jobs 1 --out local`).ended,
  ]);
  t.match(queued, { exitCode: 0 });
  const runsIn = (out: string) => readSummary(join(cwd, out, "summary.json")).summary.runs;
  const results = (out: string) =>
    runsIn(out).map(({ verdict, record }) => ({
      verdict,
      history: readFileSync(join(record, "history.ndjson"), "utf8"),
    }));
  t.ok(JSON.stringify(results("queued")) === JSON.stringify(results("local")), "as if run here");

  const server = await QueueServer.connect(redis.url, { role: "campaign", threads: 0 });
  t.teardown(() => server.close());
  const jobs = new Queue(server.build, server.options);
  t.equal(await server.redis.xlen(jobs.toKey("events")), 0, "no result stays on the server");
  await jobs.add("huge", { profile: "calm", level: 2, commit: "", first: 0, last: 2e9 });
  await ofPair.prints(/huge failed: refused: a job must have 1 to 8 seeds/);
  t.notMatch((await ofPair.stop()).stderr, "swarm/calm");

  run(`worker ${queue} --system etcd`);
  await random.ended;
  const verdicts = runsIn("etcd").map(({ verdict }) => verdict);
  t.match(verdicts, [{ scenario: "swarm/calm", system: { name: "etcd" } }]);
  t.strictSame(verdicts.flatMap(problemsOf), []);
});

await t.test("a rediss:// URL sends the server's name", async (t) => {
  const names: string[] = [];
  const server = createServer({
    SNICallback(name, done) {
      names.push(name);
      done(new Error("no certificate"));
    },
  }).listen(0, "localhost");
  await once(server, "listening");
  t.teardown(() => void server.close());
  const url = `rediss://localhost:${(server.address() as AddressInfo).port}`;
  await t.rejects(QueueServer.connect(url, { role: "worker", threads: 1 }), { code: "NO_QUEUE" });
  t.equal(names[0], "localhost");
});
