/**
 * Custom faults and checkers, added by a suite (a test that calls `startCluster`) or by an adapter
 * module. Their stored runs can be checked again without the custom code.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import t from "tap";
import { type Checker, type CustomFault, startCluster } from "../../../chaos/index.ts";
import { builtFile } from "../../../harness/support/package-paths.ts";
import { commandHere } from "../cli/here.ts";

const SIM = { bed: "sim", seed: 7 } as const;

const brownout: CustomFault<"brownout"> = {
  name: "brownout",
  summary: "hangs a host and cuts its links",
  fields: { cut: ["blackhole", "jam"] },
  async inject({ target, fields, inject }) {
    const pause = await inject({ fault: "pause-host", on: target });
    await inject({ fault: "isolate-host", on: target, cut: fields["cut"] });
    return { proof: pause.proof };
  },
};

const bootsAtMost = (limit: number): Checker => ({
  name: `boots-${limit}`,
  check({ events }) {
    const boots = events.filter((it) => it.what === "vm" && it.state === "booting").length;
    return { verdict: boots <= limit ? "pass" : "fail", why: `${boots} boots <b>` };
  },
});

await t.test("a suite's fault and checkers are in its verdict and its record", async (t) => {
  const out = t.testdir({});
  const checkers = [bootsAtMost(2), bootsAtMost(1)];
  const cluster = await startCluster({ ...SIM, out, faults: [brownout], checkers });
  await cluster.load("short");
  await t.rejects(
    cluster.inject({ fault: "brownout", cut: "snip" }),
    /cut: must be blackhole or jam/,
  );
  await cluster.inject({ fault: "brownout", forMs: "1s" });
  const { folder, ...result } = await cluster.finish();
  const failed = result.checks.filter(({ verdict }) => verdict !== "pass").map(({ name }) => name);
  t.same(failed, ["boots-1"]);
  t.has(result.recovery, [{ fault: "brownout", target: "a" }]);

  const checked = await commandHere(out, "check", folder, "--json");
  t.equal(checked.status, 1, "the stored run still fails");
  t.has(JSON.parse(checked.out), { stored: { isSame: true } });
  t.match((await commandHere(out, "trace", folder)).out, /brownout/);
  await commandHere(out, "report", folder, "--output", "page.html");
  const page = readFileSync(join(out, "page.html"), "utf8");
  for (const text of ["brownout", "boots-1", "2 boots &#60;b&#62;"])
    t.ok(page.includes(text), text);

  const events = join(folder, "events.ndjson");
  writeFileSync(events, readFileSync(events, "utf8").replace(/^.*"boots-1".*\n/m, ""));
  t.equal((await commandHere(out, "check", folder)).status, 2, "a missing result is no pass");
});

await t.test("a stored run of a system without mirrored disks is checked again", async (t) => {
  const out = t.testdir({});
  const cluster = await startCluster({ ...SIM, out, level: 1, checkers: [bootsAtMost(0)] });
  await cluster.load("short");
  await cluster.inject({ fault: "pause-host", on: "active", forMs: "100ms" });
  const checked = await commandHere(out, "check", (await cluster.finish()).folder, "--json");
  t.has(JSON.parse(checked.out), { verdict: "fail", stored: { isSame: true } });
});

await t.test("a fault without proof, and a checker that throws, prove nothing", async (t) => {
  const idle = { name: "idle", summary: "", inject: () => ({ proof: () => ({}) as never }) };
  const throwing: Checker = { name: "throws", check: () => JSON.parse("") as never };
  const out = t.testdir({});
  const cluster = await startCluster({ ...SIM, out, faults: [idle], checkers: [throwing] });
  await cluster.load("short");
  await cluster.inject({ fault: "idle" });
  const { verdict, checks } = await cluster.finish();
  t.equal(verdict, "unknown");
  t.match(
    checks.filter((check) => check.verdict !== "pass"),
    [{ name: "throws" }, { name: "faults", why: /hasBitten is missing/ }],
  );
});

await t.test("a fault that throws is named, and its parts are healed", async (t) => {
  const broken: CustomFault<"broken"> = {
    name: "broken",
    summary: "",
    async inject({ inject }) {
      await inject({ fault: "restart-host", on: "b" });
      throw new Error("no luck");
    },
  };
  const cluster = await startCluster({ ...SIM, out: t.testdir({}), faults: [broken] });
  const message = "the fault broken failed in inject(): no luck";
  await t.rejects(cluster.inject({ fault: "broken" }), { code: "ADAPTER_FAILED", message });
  t.ok(cluster.hosts().every(({ alive }) => alive));
  await cluster.close();
});

const adapterWith = (members: string): string =>
  `import { etcd } from "${pathToFileURL(builtFile("chaos/index.js")).href}";
   export default { ...etcd, ${members} };`;
const FAULT = 'name: "wipe", summary: "wipes a node", fields: { files: 1 }, inject() {}';

await t.test("an adapter's faults and checkers are listed, and known to scenarios", async (t) => {
  const dir = t.testdir({
    "mine.ts": adapterWith(`faults: [{ ${FAULT} }], checkers: [{ name: "calm", check() {} }]`),
    "typo.yaml": "steps: [{ atMs: 0, fault: wipe, file: 2 }]\nchecks: [calm]",
    "target.yaml": "steps: [{ atMs: 0, fault: wipe, on: d }]",
    "sneaky.yaml": "system: ./other.mjs\nsteps: [{ atMs: 0, fault: wipe }]",
    "other.mjs": 'throw new Error("this file was imported");',
  });
  const { out } = await commandHere(dir, "list", "--system", "./mine.ts");
  t.match(out, /^ {2}wipe +wipes a node$/m);
  t.match(out, /^ {2}calm\b/m);
  t.notMatch((await commandHere(dir, "list")).out, /\bwipe\b/);
  const run = (...words: string[]) => commandHere(dir, "run", ...words);
  t.match(await run("typo.yaml", "--system", "./mine.ts"), { status: 4, err: /mean "?files/ });
  t.match(await run("target.yaml", "--system", "./mine.ts"), {
    status: 4,
    err: /no process "d"/,
  });
  const sneaky = await run("sneaky.yaml");
  t.equal(sneaky.status, 4);
  t.notMatch(sneaky.err, /was imported/);
});

await t.test("a broken extension gets exit 4 with its file and member", async (t) => {
  const cases = {
    'faults: [{ name: "wipe", summary: "" }]': "faults.0.inject is missing",
    [`faults: [{ ${FAULT}, impairs: "all" }]`]: "faults.0.impairs",
    [`faults: [{ ${FAULT}, fields: { forMs: 1 } }]`]:
      "faults.0.fields.forMs is a field of every step",
    [`faults: [{ ${FAULT} }, { ${FAULT} }]`]: "faults lists a name twice",
    [`faults: [{ ${FAULT}, name: "kill-host" }]`]: "already a fault named kill-host",
    'checkers: [{ name: "calm" }]': "checkers.0.check is missing",
    'checkers: [{ name: "durability", check() {} }]': "checkers.0 has the name of a built-in",
  };
  const dir = t.testdir({});
  for (const [index, [members, problem]] of Object.entries(cases).entries()) {
    writeFileSync(join(dir, `${index}.mjs`), adapterWith(members));
    const { status, err } = await commandHere(
      dir,
      "run",
      "any/kill-primary",
      `--system=./${index}.mjs`,
    );
    t.equal(status, 4, problem);
    t.match(err.replace(/\s+/g, " "), new RegExp(`${index}\\.mjs: .*${problem}`));
  }
});
