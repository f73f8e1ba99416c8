/**
 * The sandbox runs a program on ext4, on a mirrored volume that a host exports over NBD. Tests the
 * NBD server against libnbd's clients, and what a power cut leaves of a program's files.
 */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { withSystemFolders } from "../../../harness/bed/process/mount-tools.ts";
import { serveNbd } from "../../../node/block/nbd-server.ts";
import { checkBlank, type Sandbox, startSandbox } from "../../../node/block/sandbox.ts";
import type { BootBlock } from "../../../node/core/machine/entry.ts";
import { MirroredVolume } from "../../../node/native/volume.ts";
import { waitFor } from "../../support/command.ts";
import { needsMount, sandboxLoops, storedOf } from "../../support/native.ts";

/** A volume whose host completes every write at once, into `medium`. */
function volumeOn(medium: BootBlock[], blocks = 16_385): MirroredVolume {
  const volume: MirroredVolume = new MirroredVolume({ id: 0, blocks }, storedOf(medium), () => {
    setImmediate(() => {
      medium.push(...volume.take(1));
      volume.settle(volume.written);
    });
  });
  return volume;
}

interface Started extends Sandbox {
  readonly lines: string[];
}

async function run(medium: BootBlock[], script: string, install = "true"): Promise<Started> {
  const device = volumeOn(medium);
  const lines: string[] = [];
  const sandbox = startSandbox({
    device,
    isBlank: await checkBlank(device),
    path: withSystemFolders(process.env["PATH"]),
    install: ["sh", "-ec", install],
    command: ["sh", "-ec", script],
    isUnprivileged: true,
    onMounted: () => undefined,
    onOutput: (line) => lines.push(line),
    onExit: (how) => lines.push(how),
  });
  return { ...sandbox, lines };
}

async function cutAfter(sandbox: Started, line: string): Promise<void> {
  await waitFor(
    () => sandbox.lines.includes(line),
    () => `${line} in ${sandbox.lines.join("\n")}`,
  );
  sandbox.cutPower();
  await sandbox.ended;
}

await t.test("libnbd reads back what it wrote", needsMount(), async (t) => {
  const device = volumeOn([], 1_025);
  const server = createServer((socket) => serveNbd(socket, device)).listen(0, "127.0.0.1");
  t.teardown(() => void server.close());
  await once(server, "listening");
  const url = `nbd://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { stdout } = await execa("nbdinfo", ["--list", "--json", url]);
  t.match(JSON.parse(stdout), {
    exports: [{ "export-size": device.size, can_flush: true, can_fua: true }],
  });
  const folder = t.testdir();
  const [source, copy] = [join(folder, "source"), join(folder, "copy")];
  const bytes = randomBytes(device.size);
  writeFileSync(source, bytes);
  await execa("nbdcopy", ["--flush", source, url]);
  await execa("nbdcopy", [url, copy]);
  t.ok(bytes.equals(readFileSync(copy)));
  t.equal(device.flushes, 1);
});

await t.test("a power cut keeps flushed data only, and leaves nothing", needsMount(), async (t) => {
  const before = sandboxLoops();
  const medium: BootBlock[] = [];
  const script = "echo kept >a; sync a .; echo lost >b; setsid sleep 600 & echo done; wait";
  await cutAfter(await run(medium, script, `echo "it's installed" >>log`), "done");
  const second = await run(medium, "cat log a; test -s b || id -u; exit 3", "echo again >>log");
  await second.ended;
  t.same(second.lines.slice(-4), ["it's installed", "kept", "65534", "exit status 3"]);
  t.same(sandboxLoops(), before);
});

await t.test(
  "a program that exits on a full volume is told from another",
  needsMount(),
  async (t) => {
    const [full, other] = [
      await run([], "fallocate -l 1G big 2>&- || exit 3"),
      await run([], "exit 3"),
    ];
    await Promise.all([full.ended, other.ended]);
    t.match(full.lines.slice(-2), [/No space left on device/, "exit status 3"]);
    t.notMatch(other.lines.join(), /No space/);
  },
);

await t.test("without root, every kind of sync call is durable", needsMount(), async (t) => {
  // The sandbox then takes the route of an ordinary user.
  t.capture(process as Required<typeof process>, "getuid", () => 1_000);
  const survivors = async (sync: string): Promise<string | undefined> => {
    const medium: BootBlock[] = [];
    await cutAfter(await run(medium, `echo kept >b; ${sync}; echo done; sleep 600`), "done");
    const second = await run(medium, 'echo "found $(cat b 2>&-)"');
    await second.ended;
    return second.lines.at(-2);
  };
  for (const sync of ["sync b", "sync -d b", "sync .", "sync -f ."])
    t.equal(await survivors(sync), "found kept", sync);
  t.equal(await survivors("sync /dev/shm"), "found ", "the sync of another file system is not");
});

await t.test("an interrupted install starts again in an empty folder", needsMount(), async (t) => {
  const medium: BootBlock[] = [];
  await cutAfter(
    await run(medium, "true", "touch half; sync half .; echo waits; sleep 600"),
    "waits",
  );
  const second = await run(medium, "ls", "touch whole");
  await second.ended;
  t.same(second.lines.slice(-2), ["whole", "exit status 0"]);
  t.notOk(second.lines.includes("half"));
});

await t.test("a stopped sandbox does not delay the mount of another", needsMount(), async (t) => {
  const first = await run([], "echo runs; sleep 600");
  t.teardown(() => cutAfter(first, "runs"));
  await waitFor(() => first.lines.includes("runs"));
  first.setFrozen(true);
  // The kernel caches the attributes of a FUSE file for a second.
  await pause(1_200);
  const second = await run([], "echo mounted; sleep 600");
  t.teardown(() => second.cutPower());
  await t.resolves(cutAfter(second, "mounted"));
});

await t.test("a program can open /dev/stdout and /dev/stderr", needsMount(), async (t) => {
  const sandbox = await run([], "echo one >/dev/stdout; echo two >/dev/stderr");
  await sandbox.ended;
  t.same(sandbox.lines.slice(-3), ["one", "two", "exit status 0"]);
});

await t.test("a flush keeps what was unsynced", needsMount(), async (t) => {
  const medium: BootBlock[] = [];
  const script = `echo 1 >early; echo started; until [ ../installed -nt early ]; do sleep 0.05; done
    echo 3 >synced; sync synced; echo loaded; sleep inf`;
  const first = await run(medium, script);
  await waitFor(() => first.lines.includes("started"));
  const flush = (): Promise<void> => new Promise((resolve) => first.flush?.(resolve));
  await Promise.all([flush(), flush()]);
  await waitFor(() => first.lines.includes("loaded"));
  await cutAfter(first, "loaded");
  const second = await run(medium, "cat early synced; echo read; sleep inf");
  await cutAfter(second, "read");
  t.same(second.lines.slice(-3), ["1", "3", "read"]);
});
