/** `npm start` in a small checkout, with stand-ins for the build, the proxy's install and the CLI. */
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t, { type Test } from "tap";
import { runIn } from "../trees.ts";

/** Code that ends only if the other step runs at the same time. */
const meeting = (own: string, other: string): string => `
  const fs = await import("node:fs");
  fs.writeFileSync("${own}", "");
  for (const end = Date.now() + 60_000; !fs.existsSync("${other}"); ) {
    if (Date.now() > end) process.exit(9);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }`;

const FIND_PROXY = `export const locateProxy = () => null;
  export async function obtainProxy() { ${meeting("installing", "building")} return null; }`;
const COMMAND = 'console.log(...process.argv.slice(2), "via", process.env.FAULTLINE_TOXIPROXY);';
const AS_WINDOWS = ["-r", "./windows.cjs"];

function checkout(t: Test, build: string): string {
  const root = t.testdir({
    harness: { cli: { "bin.js": COMMAND }, bed: { proxy: { "find-proxy.ts": FIND_PROXY } } },
    "windows.cjs": 'Object.defineProperty(process, "platform", { value: "win32" });',
  });
  cpSync(".config", join(root, ".config"), { recursive: true });
  writeFileSync(join(root, ".config/build.mjs"), build);
  symlinkSync(resolve("node_modules"), join(root, "node_modules"));
  return root;
}

await t.test("Toxiproxy is installed beside the build, and tried only once", async (t) => {
  const ended = await runIn(checkout(t, meeting("building", "installing")), [".config/start.mjs"]);
  t.match(ended, { status: 0, output: /^run smoke --reporter \S+ via embedded\n$/ });
});

await t.test("a failed build runs nothing", async (t) => {
  const ended = await runIn(checkout(t, "process.exit(7);"), [".config/start.mjs"]);
  t.same(ended, { status: 7, output: "" });
});

await t.test("Windows gets the simulator, and is told where the tests run", async (t) => {
  const root = checkout(t, "");
  const ended = await runIn(root, [...AS_WINDOWS, ".config/start.mjs"]);
  t.match(ended, { status: 0, output: /--bed sim via .*\nOn Windows this runs in the simulator/ });
  for (const script of [".config/test.mjs", ".config/check.mjs"])
    t.match(await runIn(root, [...AS_WINDOWS, script]), { status: 1, output: /use WSL 2/ });
});

await t.test("flags of a single run still work, and --json keeps a verdict's fields", async (t) => {
  const root = checkout(t, "");
  const start = (flag: string) => runIn(root, [".config/start.mjs", "--bed=sim", flag]);
  t.match((await start("--time-limit=1m")).output, /^run level2\/hang-active /);
  const runs = ["pass", "fail"].map((verdict, seed) => ({ verdict: { verdict, seed } }));
  const summary = JSON.stringify({ verdict: "fail", runs, checksum: "0" });
  writeFileSync(
    join(root, "harness/cli/bin.js"),
    `console.log('${summary}'); process.exitCode = 1;`,
  );
  const { status, output } = await start("--json");
  t.same([status, JSON.parse(output)], [1, { verdict: "fail", seed: 1, runs }]);
});
