/**
 * How the harness finds, starts and watches an external server such as etcd. Shell scripts and
 * sockets stand in for the server.
 */
import { once } from "node:events";
import { appendFileSync, chmodSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import t, { type Test } from "tap";
import { findServers } from "../../../../../chaos/cli/start/doctor/diagnose.ts";
import { probeLink } from "../../../../../harness/bed/local/link-probe.ts";
import { type Child, spawnChild } from "../../../../../harness/bed/process/child.ts";
import { causeIn, LogTail } from "../../../../../harness/servers/adapter/logs.ts";
import {
  installedVersion,
  requireEnterable,
  resolveProgram,
  runBriefly,
} from "../../../../../harness/servers/adapter/programs.ts";
import { roundTripsOf } from "../../../../../harness/servers/adapter/round-trips.ts";
import { SocketTable } from "../../../../../harness/servers/adapter/sockets.ts";

function folderWith(t: Test, scripts: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-programs-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  return folder;
}

async function listen(t: Test, accept?: (socket: Socket) => void) {
  const server: Server = createServer((socket) => accept?.(socket.on("error", () => undefined)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void server.close());
  return { server, address: "127.0.0.1", port: (server.address() as AddressInfo).port };
}

await t.test("doctor refuses an etcd that is too old", async (t) => {
  const etcdOf = async (version: string) => {
    const PATH = folderWith(t, { etcd: `echo etcd Version: ${version}` });
    return (await findServers({ PATH })).find(({ name }) => name === "etcd");
  };
  t.match(await etcdOf("3.3.25"), { state: "warn", found: /3.3.25 is too old: 3.4 or newer/ });
  for (const found of ["3.4.0", "3.10.1"]) t.match(await etcdOf(found), { state: "ok", found });
});

await t.test("the program whose version is reported is the one that runs", async (t) => {
  const PATH = folderWith(t, { db: "echo 13.1" });
  const adapter = { requires: { programs: ["db"], install: "" }, unprivileged: true };
  t.equal(resolveProgram("db", adapter, { PATH }), join(PATH, "db"));
  if (process.getuid?.() === 0)
    await t.rejects(installedVersion(adapter, { PATH }), { message: /nobody cannot run .*db$/ });
  chmodSync(PATH, 0o755);
  t.equal(await installedVersion(adapter, { PATH }), "13.1");
});

await t.test("a version command replaces --version, which may start a server", async (t) => {
  const PATH = folderWith(t, { db: ': > "$0.started"; echo 17.0', dbctl: 'echo "$1 4.2.5"' });
  const requires = { programs: ["db"], versionCommand: ["dbctl", "version"], install: "" };
  t.equal(await installedVersion({ requires }, { PATH }), "4.2.5");
  await t.rejects(installedVersion({ requires: { ...requires, minVersion: "5" } }, { PATH }), {
    message: /4.2.5 is too old/,
  });
  t.notOk(existsSync(join(PATH, "db.started")));
});

await t.test("a wrapper script that hangs is given up, with its child", async (t) => {
  const folder = folderWith(t, { db: "echo 4.2; sleep 600; echo never" });
  t.match(await runBriefly(join(folder, "db"), [], 500), { wasKilled: true });
  t.equal((await runBriefly(join(folder, "missing"), [], 500)).stdout, "");
});

await t.test(
  "a private temporary folder is named",
  { skip: process.getuid?.() !== 0 },
  async (t) => {
    const [folder, adapter] = [folderWith(t, {}), { unprivileged: true }];
    await t.rejects(requireEnterable(adapter, folder), { message: /nobody cannot enter/ });
    await t.resolves(requireEnterable(adapter, "/"));
    await t.resolves(requireEnterable({}, folder));
  },
);

await t.test("a failed start shows the rejected flag, not the usage text", async (t) => {
  const file = join(folderWith(t, {}), "a.stderr");
  writeFileSync(file, `flag provided but not defined: -pre-vote\n${"  --flag\n".repeat(500)}`);
  t.equal(causeIn(file), "flag provided but not defined: -pre-vote");
  writeFileSync(file, "starting\nout of memory\n");
  t.equal(causeIn(file), "starting | out of memory");
  writeFileSync(file, "starting\r\n\r\nout of memory\r\n");
  t.equal(causeIn(file), "starting | out of memory");
});

await t.test("logs are read in whole lines, and a flood is counted", async (t) => {
  const file = join(folderWith(t, {}), "a.stderr");
  const tail = new LogTail(file);
  t.same(tail.take(0), []);
  writeFileSync(file, "\u001b[31mone\u001b[0m\r\ntw");
  t.same(tail.take(0), ["one"]);
  appendFileSync(file, `o\n${"flood\n".repeat(1_000)}`);
  t.match(tail.take(0), { length: 199, 0: "two" });
  appendFileSync(file, "later\n");
  t.same(tail.take(2_000_000), ["(802 more lines are only in a.stderr)", "later"]);
});

await t.test("a greeting is not the reply to a ping", async (t) => {
  const { address, port } = await listen(t, (socket) => {
    socket.write("INFO ");
    void sleep(5).then(() => socket.write("{}\r\n"));
    socket.on("data", (ping) => {
      if (String(ping) === "PING") void sleep(200).then(() => socket.write("PONG"));
    });
  });
  const plain = { address, port, ping: "PING" };
  const greeted = { ...plain, greetings: new Map([[port, "\r\n"]]) };
  t.ok((await roundTripsOf(greeted, 2, 200)).every((ms) => ms >= 195));
  await t.rejects(roundTripsOf(plain, 3, 200), { message: /on a link of 200 ms/ });
  t.equal(await probeLink({ ...greeted, ping: "ignored" }, 100), "silent");
});

await t.test("the relay finds the node behind a connection", async (t) => {
  const { server, ...to } = await listen(t);
  const table = new SocketTable((error) => t.fail(String(error)));
  t.teardown(() => table.close());
  const nodes: Child[] = [];
  const dial = (host: string): string =>
    `require("net").connect(${to.port}, "${host}").on("close", process.exit).resume()`;
  for (const [name, command] of [
    ["a", [process.execPath, "-e", dial("127.0.0.1")]],
    ["dual-stack", [process.execPath, "-e", dial("::ffff:127.0.0.1")]],
    ["descendant", ["/bin/sh", "-c", '"$0" -e "$1"; :', process.execPath, dial("127.0.0.1")]],
  ] as const) {
    const accepted = once(server, "connection");
    const output = { stderrFile: "/dev/null", stdout: "stderr" } as const;
    const child = await spawnChild({ name, command, env: {}, ...output });
    t.teardown(() => child.kill());
    const [socket] = (await Promise.race([accepted, child.ended.then(() => [])])) as Socket[];
    // Without IPv6 there are no dual-stack sockets.
    if (socket === undefined && name === "dual-stack") continue;
    const from = { address: "127.0.0.1", port: socket?.resume().remotePort ?? 0 };
    t.equal(await table.ownerOf(nodes, from, to), undefined, "no other node holds it");
    nodes.push(child);
    t.equal(await table.ownerOf(nodes, from, to), name);
  }
});
