/** A Toxiproxy that Faultline did not install is used only if its toxics work. */
import { chmodSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import t, { type Test } from "tap";
import { echoes, REAL, setUp } from "./proxied-link.ts";

const embedded = (file: string): string =>
  JSON.stringify(pathToFileURL(resolve("dist/harness/bed/proxy/embedded", file)));

/** A server whose connections skip one step for one type of toxic. Its API reports success. */
function brokenServer(t: Test, step: "add" | "update", type: string): string {
  const source = `#!/usr/bin/env node
    import { Chain } from ${embedded("chain.js")};
    const original = Chain.prototype.${step};
    Chain.prototype.${step} = function (toxic) {
      if (toxic.type !== "${type}") original.call(this, toxic);
    };
    await import(${embedded("main.js")});`;
  const path = join(t.testdir({ "server.mjs": source }), "server.mjs");
  chmodSync(path, 0o755);
  return path;
}

await t.test("a working server passes, and keeps no link of the trial", async (t) => {
  const source = REAL.kind === "binary" ? { ...REAL, version: null } : REAL;
  const { links, number, open } = await setUp(t, source, 1);
  t.equal((await links.names()).length, number.plan.links.length);
  t.ok(await echoes(await open(), "after"));
});

for (const [step, type, failures] of [
  ["add", "latency", "jam (no effect), delay (no effect)"],
  ["add", "timeout", "blackhole (no effect)"],
  ["update", "bandwidth", "rate (it did not heal)"],
] as const) {
  await t.test(`a server that does not ${step} a ${type} toxic`, async (t) => {
    const path = brokenServer(t, step, type);
    await t.test("is refused with its version", async (t) => {
      await t.rejects(setUp(t, { kind: "binary", path, version: null }, 1), {
        code: "PROXY_FAILED",
        message: `toxiproxy 2.12.0-embedded at ${path} failed a trial of these faults: ${failures}`,
      });
    });
  });
}
