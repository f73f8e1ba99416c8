/** Redis without persistence in a VM image at Level 3: takeovers, awkward clients and controls. */
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import t from "tap";
import type { Cluster } from "../../../chaos/index.ts";
import { faultline } from "../../support/command.ts";
import { freePort } from "../../support/guest.ts";
import { BIN, nodeIn, userProject } from "../../support/servers.ts";
import { violationsIn } from "../../support/sweeps.ts";
import {
  addressOf,
  bootsOf,
  Counter,
  connectOnce,
  crashActive,
  PATIENCE,
  processesOf,
  startVm,
  takeOver,
} from "../../support/vm-cluster.ts";
import { BOOT_MS, buildRedisImage, IMAGE_OPTIONS, needsImage } from "../../support/vm-image.ts";
import { EARLY_REPLIES } from "../../tools/mutants/mutations/checkpoints.ts";
import { plant } from "../../tools/mutants/plant.ts";

t.setTimeout(3_600_000);
const NEEDS = { ...needsImage(), timeout: 1_200_000 };
const cwd = userProject(t);
const image = join(cwd, "redis.qcow2");
if (NEEDS.skip === false) await buildRedisImage(cwd, image);

type Takeover = (cluster: Cluster) => Promise<unknown>;

const byFault =
  (fault: "pause-host" | "isolate-host" | "break-disk" | "pause-machine"): Takeover =>
  async (cluster) => {
    const failure = await takeOver(cluster, (on) => cluster.inject({ fault, on }));
    await cluster.waitFor(() => failure.proof().hasBitten, PATIENCE);
    await failure.heal();
  };

const bySignal =
  (signal: NodeJS.Signals): Takeover =>
  (cluster) =>
    takeOver(cluster, (host) => {
      for (const pid of processesOf(cluster, host, "qemu-system-x86_64\0"))
        process.kill(pid, signal);
    });

const migrate: Takeover = (cluster) =>
  takeOver(cluster, (on) => cluster.operate({ operator: "migrate", on }));

const TAKEOVERS: Readonly<Record<string, Takeover>> = {
  "a crash": crashActive,
  "a hang": byFault("pause-host"),
  "a migration": migrate,
  "a dead QEMU": bySignal("SIGKILL"),
  "a hung QEMU": bySignal("SIGSTOP"),
  "a lost disk": byFault("break-disk"),
  async "a drain"(cluster) {
    const on = await takeOver(cluster, async (on) => {
      await cluster.operate({ operator: "drain", on });
      return on;
    });
    await cluster.operate({ operator: "undrain", on });
  },
  "a partition": byFault("isolate-host"),
  "a hung machine": byFault("pause-machine"),
  "another crash": crashActive,
};

await t.test("one connection counts through ten takeovers", NEEDS, async (t) => {
  const cluster = await startVm(image);
  t.teardown(() => cluster.close());
  const counter = new Counter(cluster);
  for (const [name, act] of Object.entries(TAKEOVERS)) {
    await act(cluster);
    await counter.advance();
    t.equal(counter.failure, null, `${name}: counted to ${counter.count}`);
  }
  counter.close();

  await t.test("large, slow, half-closed and many connections survive too", async (t) => {
    const value = randomBytes(3_000_000).toString("hex");
    const many = Array.from({ length: 200 }, () => connectOnce(cluster));
    const ids = await Promise.all(many.map((redis) => redis.client("ID")));
    await cluster.waitFor("redundant", PATIENCE);
    const upload = many[0]?.set("large", value);
    await migrate(cluster);
    t.equal(await upload, "OK");
    const slow = connect(addressOf(cluster));
    slow.write(`${"GET large\r\n".repeat(3)}QUIT\r\n`);
    await cluster.run("3s");
    const halfClosed = text(connect(addressOf(cluster)).end("STRLEN large\r\n"));
    await crashActive(cluster);
    t.equal(await halfClosed, `:${value.length}\r\n`);
    t.ok((await text(slow)) === `${`$${value.length}\r\n${value}\r\n`.repeat(3)}+OK\r\n`);
    t.same(await Promise.all(many.map((redis) => redis.client("ID"))), ids);
    for (const redis of many) redis.disconnect();
  });
  t.equal(bootsOf(cluster), 1);
  const { checks, broken } = await cluster.finish();
  t.equal(broken, null);
  // The clients above are not in the history, so its checks have nothing to judge.
  const failed = checks.filter(({ verdict }) => verdict === "fail");
  t.same(failed, []);
});

async function storedCount(cluster: Cluster): Promise<number> {
  await cluster.run("1s");
  const redis = connectOnce(cluster);
  return Number(await redis.get("count").finally(() => redis.disconnect()));
}

await t.test("control: Level 2 loses the count", NEEDS, async (t) => {
  const cluster = await startVm(image, { level: 2 });
  t.teardown(() => cluster.close());
  const counter = new Counter(cluster);
  await counter.advance();
  await crashActive(cluster);
  t.equal(await storedCount(cluster), 0);
  t.match(counter.failure, /closed/);
});

await t.test("control: a host that releases replies early loses numbers", NEEDS, async (t) => {
  const folder = plant(process.cwd(), EARLY_REPLIES);
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const cluster = await startVm(image, {
    hostCommand: [process.execPath, join(folder, "dist/node/main.js")],
  });
  t.teardown(() => cluster.close());
  const counter = new Counter(cluster);
  await counter.advance();
  // The links then fail right after a reply, while the end of its checkpoint is still on its way.
  await cluster.inject({
    fault: "delay-link",
    on: "active",
    channels: ["alink"],
    way: "out",
    latencyMs: 500,
  });
  await counter.advance();
  const channels = ["alink", "mgmt", "quorum"] as const;
  await takeOver(cluster, (on) =>
    cluster.inject({ fault: "refuse-link", on, channels: [...channels] }),
  );
  const stored = await storedCount(cluster);
  t.ok(stored > 0 && stored < counter.count, `${stored} of ${counter.count} are left`);
  counter.close();
});

await t.test("limits measures the image, and calls its times emulated", NEEDS, async (t) => {
  const words = `limits --level 3 --rtt 40ms --guest ./redis.qcow2 ${IMAGE_OPTIONS}`.split(" ");
  const stdout = await nodeIn(cwd, BIN, ...words, "--objective", "write p50 < 500ms");
  t.same(violationsIn(cwd), []);
  t.match(stdout, /round trips, emulated/);
  t.match(stdout, /checkpointing, not lockstep/);
});

await t.test("a volume opens at the other level", NEEDS, async (t) => {
  await buildRedisImage(cwd, "durable.qcow2", "always");
  for (const [index, level] of [2, 3, 2].entries()) {
    const port = await freePort();
    const flags = `--level ${level} --port ${port} --data data ${IMAGE_OPTIONS}`;
    const up = faultline(`up --guest ./durable.qcow2 ${flags}`, cwd);
    t.teardown(() => up.stop());
    await up.prints(/redis-cli/, BOOT_MS);
    const socket = connect({ host: "127.0.0.1", port });
    socket.write("INCR boots\r\nQUIT\r\n");
    t.equal(await text(socket), `:${index + 1}\r\n+OK\r\n`, `Level ${level}`);
    await up.stop();
  }
});
