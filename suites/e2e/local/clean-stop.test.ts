/**
 * After a clean stop no write can be torn, so a block with a bad checksum is corrupt and the hosts
 * must never accept it. The tests damage the disk files of `up --data` between starts.
 */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import { inShell } from "../../chaos/cli/here.ts";
import { askGuest, freePort } from "../../support/guest.ts";
import { fullSizeTest } from "../../support/size.ts";

const dir = t.testdir();
const target = { address: "127.0.0.1", port: await freePort() };

/** Runs `up`, and ends it once its output has matched `until` and `use` has settled. */
async function up(until: RegExp, use: () => Promise<unknown>): Promise<unknown> {
  const [stop, matched] = [new AbortController(), new AbortController()];
  let printed = "";
  const out = (text: string): void => {
    printed += text;
    if (until.test(printed)) matched.abort();
  };
  const signal = AbortSignal.timeout(90_000);
  const result = once(matched.signal, "abort", { signal }).then(use);
  const line = ["up", "--data", "data", "--port", String(target.port)];
  const running = inShell(dir, (shell) =>
    runProgram(line, "0", { ...shell, env: process.env, out, err: out, signal: stop.signal }),
  );
  try {
    return await result;
  } finally {
    stop.abort();
    await running;
  }
}

function damage(host: string): void {
  const file = join(dir, `data/${host}.disk`);
  const disk = readFileSync(file);
  disk.write("X", disk.lastIndexOf("precious"));
  writeFileSync(file, disk);
}

const write = (): Promise<unknown> => askGuest(target, "SET", "key", "precious");

await t.test("a block that is damaged on one disk is repaired", async (t) => {
  await up(/kept in data/, write);
  damage("a");
  const read = async () => {
    const value = await askGuest(target, "GET", "key");
    // The next case needs a recent write.
    await write();
    return value;
  };
  t.equal(await up(/kept in data/, read), "precious");
});

await fullSizeTest("a block damaged on both disks stops the hosts, with a hint", async (t) => {
  for (const host of ["a", "b"]) damage(host);
  for (const start of ["first", "second"]) {
    await t.resolves(
      up(/faultline force-boot [ab] --damaged/, async () => null),
      `at the ${start} start`,
    );
  }
});
