/**
 * `up --data` and `--port` keep a cluster's data and address across restarts. Also tests what a
 * long-running cluster must tolerate, such as busy ports and other PID namespaces.
 */
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import { askCluster } from "../../../chaos/uses/cluster/client.ts";
import {
  type ClusterFile,
  readClusters,
} from "../../../chaos/uses/cluster/control/cluster-file.ts";
import { startControlServer } from "../../../chaos/uses/cluster/control/control-server.ts";
import { reserveClusterNumber } from "../../../harness/bed/local/cluster-number.ts";
import { requirePosix } from "../../../harness/bed/local/requirements.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import { pairMembersOf } from "../../../harness/systems/pair/members.ts";
import { inShell } from "../../chaos/cli/here.ts";
import { askGuest } from "../../support/guest.ts";

const address = "127.0.0.1";
const FILE: ClusterFile = {
  schema: 1,
  name: "demo",
  pid: 2 ** 30,
  number: 1,
  level: 2,
  proxy: "",
  secret: "secret",
  control: { address, port: 1 },
  clients: [],
  runDir: "",
  startedAt: "",
};

async function listen(host = address, port = 0) {
  const server = createServer().listen(port, host);
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    close: () => once(server.close(), "close"),
  };
}

await t.test("data survives a restart, and no refusal touches it", async (t) => {
  const dir = t.testdir({});
  const { port, close } = await listen();
  /** Runs `use` against the cluster, if it comes up, and then stops it. */
  const up = (flags: string, use: () => Promise<unknown> = async () => t.fail("it started")) => {
    const stop = new AbortController();
    const out = (text: string) => {
      if (text.includes("kept in data")) void use().finally(() => stop.abort());
    };
    const line = `up --data data --port ${port} ${flags}`.trim().split(" ");
    return inShell(dir, (shell) =>
      runProgram(line, "0", { ...shell, env: process.env, out, signal: stop.signal }),
    );
  };
  t.match(await up(""), { status: 3, err: /PORT_TAKEN.*is in use/ });
  await close();
  await up("", async () => {
    await askGuest({ address, port }, "SET", "hello", "world");
    t.match(await up("--cluster second"), { status: 3, err: /a running cluster uses/ });
  });
  let value: string | null = null;
  await up("--level 3", async () => {
    value = await askGuest({ address, port }, "GET", "hello");
  });
  t.equal(value, "world");

  const disk = join(dir, "data/b.disk");
  const stored = readFileSync(disk);
  const err = /BAD_DISK.*holds the data of the guest kv, not sqlite/;
  t.match(await up("--guest sqlite"), { status: 3, err });
  t.ok(stored.equals(readFileSync(disk)));
  t.notOk(existsSync(join(dir, "data/guest")));

  writeFileSync(disk, "FLSUPER9", { flag: "r+" });
  const before = readFileSync(disk);
  t.match(await up(""), { status: 3, err: /BAD_DISK[\s\S]*newer Faultline/ });
  t.ok(before.equals(readFileSync(disk)));
});

await t.test("a cluster takes another client port where 6379 is in use", async (t) => {
  const members = pairMembersOf({ quorum: "one", switches: "one" });
  const first = await reserveClusterNumber(members, 77);
  const [client] = first.plan.clients.values();
  if (client?.port === 6_379) t.teardown((await listen(client.address, client.port)).close);
  await first.release();
  const second = await reserveClusterNumber(members, first.plan.number);
  await second.release();
  t.same([...second.plan.clients.values()], [{ ...client, port: 7_379 }]);
});

await t.test("the file of a cluster in another PID namespace is kept", async (t) => {
  const dir = t.testdir({
    "dead.json": JSON.stringify(FILE),
    "demo.json": JSON.stringify({ ...FILE, pidNamespace: "pid:[1]" }),
  });
  t.equal(readClusters(dir).length, 1);
  t.same(
    ["dead", "demo"].map((name) => existsSync(join(dir, `${name}.json`))),
    [false, true],
  );
});

await t.test("status is answered while another request is pending", async (t) => {
  const { port, close } = await listen();
  await close();
  const cluster = { ...FILE, control: { address, port } };
  const server = await startControlServer(cluster.control, FILE.secret, async ({ op }) =>
    op === "status" ? "answered" : askCluster(cluster, { op: "status" }),
  );
  t.teardown(() => server.close());
  t.equal(await askCluster(cluster, { op: "audit" }), "answered");
});

await t.test("Windows gets a --bed hint, and needs no symlinks", async (t) => {
  t.throws(() => requirePosix("win32"), {
    message: /needs Linux/,
    hint: /--bed compose.*--bed sim/,
  });
  const root = t.testdir({ runs: { latest: { "in-the-way": "" } } });
  t.ok(existsSync(createRunFolder({ root, startedAt: new Date(), scenario: "s", seed: 1 }).path));
});
