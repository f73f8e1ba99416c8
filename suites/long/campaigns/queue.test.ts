/**
 * A campaign is a simulation of many seeds. With `--queue`, a coordinator (`faultline sim`) hands
 * ranges of seeds to workers through a Redis server. These tests cover what happens when the
 * coordinator, the server or the workers misbehave. They use the profile `calm`, whose plans have
 * no faults.
 */
import { readFileSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { Queue, Worker } from "bullmq";
import t from "tap";
import { QueueServer } from "../../../chaos/experiments/queue/server.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { setUp } from "../../e2e/queue/setup.ts";
import { waitFor } from "../../support/command.ts";
import { NEEDS_REDIS, startRedis } from "../../support/redis.ts";
import { MUTATIONS } from "../../tools/mutants/mutations.ts";
import { plant } from "../../tools/mutants/plant.ts";

const SIM = "sim swarm/calm --seeds 1..4 --keep-going";

t.setTimeout(600_000);

await t.test(
  "--resume collects what finished after sim was killed",
  { ...NEEDS_REDIS },
  async (t) => {
    const { redis, run, worker, totals } = await setUp(t);
    const only = worker();
    const line = `${SIM} --queue ${redis.url} --out queued`;
    const first = run(line);
    await only.prints(/seeds 2\.\.2/);
    first.signal("SIGKILL");
    const server = await QueueServer.connect(redis.url, { role: "campaign", threads: 0 });
    const queue = new Queue(server.build, server.options);
    await waitFor(async () => (await queue.getJobCountByTypes("waiting", "active")) === 0);
    await server.close();
    await only.stop();
    t.ok(totals("queued").done < 4);
    t.match(await run(`${line} --resume`).ended, { exitCode: 0, stdout: /4 of 4 seeds/ });
    await run(`${SIM} --jobs 1 --out local`).ended;
    t.strictSame(totals("queued"), totals("local"));
  },
);

await t.test(
  "a campaign survives Ctrl-C of a worker and a wiped server",
  { ...NEEDS_REDIS },
  async (t) => {
    const { cwd, redis, run, worker } = await setUp(t);
    const leaving = run(`worker --queue ${redis.url} --jobs 1 --lock-timeout 10m`);
    const campaign = run(`${SIM} --queue ${redis.url}`);
    await leaving.prints(/running/);
    t.match(await leaving.stop(), { exitCode: 130 });
    t.match(await worker().prints(/running .*\n/), "seeds 1..1", "the range was handed back");
    await redis.stop();
    const empty = await startRedis(cwd, { port: redis.port, password: "s3cret/@" });
    t.teardown(() => empty.stop());
    t.match(await campaign.ended, { exitCode: 0, stdout: /4 of 4/ });
  },
);

await t.test("a worker that loses the server as it starts ends", { ...NEEDS_REDIS }, async (t) => {
  const { redis, run } = await setUp(t);
  // Only the first connection gets through. Each lane needs one more.
  const proxy = createServer((client) => {
    proxy.close();
    const upstream = connect(redis.port, "127.0.0.1");
    for (const socket of [client, upstream]) socket.on("error", () => undefined);
    client.pipe(upstream).pipe(client);
  });
  proxy.maxConnections = 1;
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const url = new URL(redis.url);
  url.port = String((proxy.address() as AddressInfo).port);
  t.match(await run(`worker --queue ${url.href}`).ended, { exitCode: 3, stderr: /NO_QUEUE/ });
});

await t.test("one worker serves campaigns of different levels", { ...NEEDS_REDIS }, async (t) => {
  const { redis, run, worker, totals } = await setUp(t);
  worker();
  const sim = (rest: string) => run(`sim swarm/calm --seeds 1..1 ${rest}`).ended;
  await sim(`--queue ${redis.url} --out two`);
  await sim(`--queue ${redis.url} --level 3 --out three`);
  await sim("--level 3 --out local");
  t.strictSame(totals("three"), totals("local"));
});

await t.test(
  "another build is refused, and a failure comes back whole",
  { ...NEEDS_REDIS },
  async (t) => {
    const { cwd, redis, run, worker, totals } = await setUp(t);
    const bug = MUTATIONS.find(({ name }) => name.startsWith("a write completes without the peer"));
    if (bug === undefined) throw new Error("the mutant was renamed");
    const mutant = plant(process.cwd(), bug);
    t.teardown(() => rmSync(mutant, { recursive: true }));
    const early = worker();
    await early.prints(/worker of build/);
    const campaign = run(
      `sim --seeds 1..500 --queue ${redis.url} --out q --reporter junit:j.xml`,
      mutant,
    );
    t.ok(await campaign.prints(/refused: its build is \w+, not \w+/));
    t.ok(await early.prints(/refused: the campaign needs build/));
    t.match(await worker().ended, { exitCode: 3, stderr: /BUILD_MISMATCH/ });

    worker(mutant);
    t.match(await campaign.ended, { exitCode: 1, stdout: /^FAIL/ });
    t.notMatch((await early.stop()).stderr, "running");
    const { done, failures } = totals("q");
    t.ok(done < 500, "the first failure stops the campaign");
    t.match(failures[0]?.record, join(cwd, "q/runs"));
    t.match(await run(`trace ${failures[0]?.record}`).ended, { stdout: /swarm\/everything/ });
    t.match(readFileSync(join(cwd, "j.xml"), "utf8"), "<failure");
  },
);

await t.test(
  "errors name their cause and keep the campaign file",
  { ...NEEDS_REDIS },
  async (t) => {
    const { redis, run, totals } = await setUp(t);
    const sim = (rest: string) => run(`sim swarm/calm --seeds 1..1 ${rest}`).ended;
    t.match(await sim(`--queue ${redis.url} --time-limit 1s`), {
      exitCode: 3,
      stderr: /no worker/,
    });

    const server = await QueueServer.connect(redis.url, { role: "worker", threads: 1 });
    const broken = new Worker(
      server.build,
      () => Promise.reject(new Error("disk full")),
      server.options,
    );
    t.match(await sim(`--queue ${redis.url}`), { exitCode: 3, stderr: /seeds 1..1: disk full/ });
    await broken.close();
    await server.close();

    await sim("--out kept");
    const refused = await sim(`--out kept --queue redis://:hunter2@127.0.0.1:${redis.port}`);
    t.match(refused, { exitCode: 3, stderr: /NO_QUEUE.*WRONGPASS/ });
    t.notMatch(refused.stderr, "hunter2");
    t.match(await sim("--out kept --queue nonsense"), { exitCode: 4, stderr: /not a Redis URL/ });
    t.match(await sim(`--queue ${redis.url} --jobs 2`), { exitCode: 4 });

    const orphan = run(`${SIM} --queue ${redis.url}`);
    await orphan.prints(/waiting for workers/);
    await redis.stop();
    t.match(await sim(`--out kept --queue ${redis.url}`), { exitCode: 3, stderr: /ECONNREFUSED/ });
    t.match(await orphan.ended, { exitCode: 3, stderr: /NO_QUEUE.*--resume/s });
    t.equal(totals("kept").done, 1);
  },
);

await t.test("a server that returns after 13 s is used again", { ...NEEDS_REDIS }, async (t) => {
  const { cwd, redis } = await setUp(t);
  const server = await QueueServer.connect(redis.url, { role: "campaign", threads: 0 });
  t.teardown(() => server.close());
  await redis.stop();
  const replied = t.resolves(server.reply(server.heartbeat()));
  await pause(13_000);
  const again = await startRedis(cwd, { port: redis.port, password: "s3cret/@" });
  t.teardown(() => again.stop());
  await replied;
});
