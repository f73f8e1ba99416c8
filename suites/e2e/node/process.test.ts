/**
 * Host, quorum service and switch keep their contract with their parent process, and work together.
 * They run on loopback without proxies, and the test acts as harness and client. The switch serves
 * clients only once a host has announced to it that it runs the VM.
 */

import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import t from "tap";
import { WebSocket } from "ws";
import type { HostFile, ProcessFile } from "../../../node/ports/process-file.ts";
import { EXIT } from "../../../node/wire/control.ts";
import { PROTOCOL_VERSION } from "../../../node/wire/hello.ts";
import { ask, SECRET, type Started, smallCluster } from "./small-cluster.ts";

t.setTimeout(120_000);

const announced = (host: Started) =>
  host.event((it) => it.what === "vm" && it.fields["state"] === "announced", "announced");
/** Uses the current state: on a busy machine the hosts may have lost contact since. */
const redundant = (host: Started) =>
  host.event(
    (it) =>
      it.fields["derived"] === "duplex" &&
      it === host.events.findLast(({ what }) => what === "state"),
    "duplex",
  );
const followed = (site: Started, host: string) =>
  site.event(
    (it) =>
      it.what === "announce" && it.fields["state"] === "accepted" && it.fields["host"] === host,
    "accepted",
  );

await t.test(
  "a pair serves a client through its switch, and survives the active one's death",
  async (t) => {
    const { folder, files, client, start } = await smallCluster(t);
    const startedAt = performance.now();
    const since = (): number => Math.round(performance.now() - startedAt);
    const s1 = await start(files.s1);
    t.equal(await ask(client, ["PING"]), null, "no host announces the VM yet");
    const [q1, a, b] = await Promise.all([start(files.q1), start(files.a), start(files.b)]);
    await announced(a);
    await followed(s1, "a");
    t.equal(await ask(client, ["PING"]), "+PONG\r\n");
    t.comment(`first PONG ${since()} ms after the first start`);
    t.equal(await ask(client, ["SET", "k", "v"]), "+OK\r\n");
    await Promise.all([a, b].map(redundant));
    t.match((await a.ask("status")).fields, { right: "open", derived: "duplex", running: true });
    const killedAt = performance.now();
    a.child.kill("SIGKILL");
    await announced(b);
    await followed(s1, "b");
    t.comment(`takeover ${Math.round(performance.now() - killedAt)} ms after the kill`);
    t.equal(await ask(client, ["GET", "k"]), "$1\r\nv\r\n");
    t.equal((await q1.event((it) => it.what === "granted", "granted")).fields["holder"], "b");
    await b.ask("quiesce");
    await s1.ask("quiesce");
    t.ok(s1.events.some((it) => it.what === "outputs" && it.fields["host"] === "b"));
    t.match((await b.ask("status")).fields, { right: "sole", derived: "simplex" });
    const asking = ask(client, ["PING"]);
    const early = await Promise.race([asking, sleep(200, "waiting")]);
    t.equal(early, "waiting", "a quiesced switch neither serves nor resets a new client");
    await s1.ask("release");
    await b.ask("release");
    t.equal(await asking, "+PONG\r\n");
    for (const it of [b, s1, q1]) {
      await it.ask("stop");
      t.equal(await it.exited, EXIT.asked);
    }
    for (const name of readdirSync(folder).filter((it) => it.endsWith(".log"))) {
      t.notMatch(readFileSync(join(folder, name), "utf8"), SECRET, `${name} holds no secret`);
      t.equal(statSync(join(folder, name)).mode & 0o077, 0);
    }
  },
);

/** An empty WebAssembly custom section. Appending it changes the file but not the program. */
const UNUSED_SECTION = Uint8Array.of(0, 1, 0);

await t.test(
  "hosts with different builds of a guest keep the VM at Level 2, and say why",
  async (t) => {
    const { folder, files, client, start } = await smallCluster(t);
    const newer = join(folder, "newer.wasm");
    const [vm] = files.a.vms;
    t.ok(vm);
    if (vm === undefined) return;
    writeFileSync(newer, Buffer.concat([readFileSync(vm.guest), UNUSED_SECTION]));
    const of = (file: HostFile, guest: string): HostFile => ({
      ...file,
      vms: [{ ...vm, level: 3, guest }],
    });
    // Start the switch first. The VM would move to b if only b reached the switch for a while.
    const s1 = await start(files.s1);
    const [a] = await Promise.all([
      start(of(files.a, vm.guest)),
      start(of(files.b, newer)),
      start(files.q1),
    ]);
    const alert = await a.event((it) => it.fields["code"] === "hosts-unlike", "the alert");
    t.match(alert.fields["detail"], /^lockstep needs matching hosts: guest [0-9a-f]{12}… here/);
    await announced(a);
    await followed(s1, "a");
    t.equal(await ask(client, ["SET", "k", "v"]), "+OK\r\n");
    t.notOk(a.events.some(({ what }) => what === "lockstep"));
  },
);

await t.test("hosts with different guests refuse each other, and boot neither", async (t) => {
  const { files, start } = await smallCluster(t);
  const vms = files.b.vms.map((vm) => ({ ...vm, guestName: "sqlite" }));
  for (const host of await Promise.all([start(files.a), start({ ...files.b, vms })])) {
    const alert = await host.event((it) => it.fields["code"] === "other-guest", "the alert");
    t.match(alert.fields["detail"], "a runs the guest kv and b runs sqlite");
    t.notOk(host.events.some(({ what }) => what === "vm"));
  }
});

await t.test("a peer with another wire protocol raises an alert", async (t) => {
  const { files, start } = await smallCluster(t);
  const b = await start(files.b);
  const listen = files.b.paths[0]?.listen;
  const socket = new WebSocket(`ws://${listen?.address}:${listen?.port}/`);
  socket.on("open", () =>
    socket.send(JSON.stringify({ hello: 1, protocol: PROTOCOL_VERSION + 1 })),
  );
  socket.on("error", () => undefined);
  const alert = await b.event((it) => it.fields["code"] === "other-release", "the alert");
  t.match(alert.fields["detail"], "run one release of Faultline on all hosts");
});

await t.test("a process exits with its parent, unless configured not to", async (t) => {
  const { files, start } = await smallCluster(t);
  const [guarded, free] = await Promise.all([
    start(files.q1),
    start(files.s1, { isGuarded: false }),
  ]);
  free.child.stdin?.end();
  guarded.child.stdin?.end();
  t.equal(await guarded.exited, EXIT.orphaned);
  t.ok((await free.ask("status")).fields["pid"], "still there");
  free.child.kill("SIGTERM");
  t.equal(await free.exited, EXIT.asked);
});

await t.test("a full log disk does not end the process", async (t) => {
  const { files, start } = await smallCluster(t);
  const q1 = await start({ ...files.q1, logFile: "/dev/full" });
  await q1.ask("stop");
  t.equal(await q1.exited, EXIT.asked);
});

await t.test("a second process of one name does not start", async (t) => {
  const { files, start } = await smallCluster(t);
  await start(files.q1);
  await t.rejects(start(files.q1), { message: /ended with 13 .*EADDRINUSE/ });
});

const q1Of = (file: ProcessFile, changes: object): ProcessFile => ({ ...file, ...changes });

await t.test("an unusable configuration ends a process with a named error", async (t) => {
  const { folder, files, start } = await smallCluster(t);
  const { q1, a } = files;
  const listen = { address: "no such host", port: 7 };
  await t.rejects(start(q1Of(q1, { listen })), {
    message: /ended with 12 .*listen\.address: must be an IP address or a host name/,
  });
  await t.rejects(start({ ...a, timing: { ...a.timing, lease: 1 } }), {
    message: /ended with 12 .*timing: must hold that four beats fit into a lease/,
  });
  writeFileSync(join(folder, "bad-secret"), "short");
  const secretFile = join(folder, "bad-secret");
  await t.rejects(start(q1Of(q1, { secretFile })), {
    message: /ended with 12 .*must hold 32 hexadecimal digits/,
  });
  const [vm] = a.vms;
  if (vm === undefined) throw new Error("a host has a VM");
  await t.rejects(start({ ...a, vms: [{ ...vm, guest: secretFile }] }), {
    message: /ended with 12 .*GUEST_NOT_WASM/,
  });
  // Its handshake could not list all extents, so it would start but never connect to its peer.
  const volumes = [{ id: 0, blocks: 9_000_000 }];
  await t.rejects(start({ ...a, vms: [{ ...vm, volumes }] }), {
    message: /ended with 12 .*volumes: must hold at most 33 GiB/,
  });
  await t.rejects(start({ ...a, diskFile: folder }), { message: /ended with 11 .*EISDIR/ });
});

await t.test("a disk and a store of another cluster are left as they are", async (t) => {
  const { files, start } = await smallCluster(t);
  for (const file of [files.q1, files.a]) {
    const started = await start(file);
    await started.ask("stop");
    await started.exited;
  }
  const diskBefore = readFileSync(files.a.diskFile).subarray(0, 65_536);
  await t.rejects(start({ ...files.q1, cluster: "c-other" }), {
    message: /ended with 12 .*it belongs to cluster c-test/,
  });
  await t.rejects(start({ ...files.a, cluster: "c-other" }), {
    message: /ended with 11 .*FOREIGN_DISK: it belongs to cluster c-test/,
  });
  t.strictSame(readFileSync(files.a.diskFile).subarray(0, 65_536), diskBefore);
  writeFileSync(
    files.q1.storeFile,
    readFileSync(files.q1.storeFile, "utf8").replace("c-test", "c-tost"),
  );
  await t.rejects(start(files.q1), { message: /ended with 12 .*wrong checksum/ });
});
