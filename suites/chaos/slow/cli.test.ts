/**
 * The CLI's contract with scripts: exit status, pure JSON, plain errors with a hint, and the run's
 * folder as the last line. The tests start the built command, or run tables of command lines in
 * this process. Runs use the simulator (`--bed sim`).
 */
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import t from "tap";
import { progressTo } from "../../../chaos/cli/shared/progress.ts";
import { judgeCores } from "../../../chaos/cli/start/doctor/diagnose.ts";
import type { Finding } from "../../../chaos/cli/start/doctor/finding.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { commandHere, inShell } from "../cli/here.ts";

const BIN = join(process.cwd(), "harness/cli/bin.js");
const cwd = realpathSync(mkdtempSync(join(tmpdir(), "faultline-cli-")));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));

interface Ended {
  readonly status: number | undefined;
  readonly out: string;
  readonly err: string;
}

/**
 * Runs the built command as a user would. Test tools inject their hooks into every Node process
 * through NODE_OPTIONS, so that variable is removed.
 */
async function faultline(
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<Ended> {
  const { NODE_OPTIONS: _hooks, ...inherited } = process.env;
  const { exitCode, stdout, stderr } = await execa(process.execPath, [BIN, ...args], {
    cwd,
    env: { ...inherited, ...env },
    extendEnv: false,
    reject: false,
    stdin: "ignore",
    timeout: HUNG_AFTER_MS,
    stripFinalNewline: false,
  });
  return { status: exitCode, out: stdout, err: stderr };
}

const SHORT = ["--workload", "short"];

const parsed = (text: string): Record<string, unknown> => {
  const value: unknown = JSON.parse(text);
  if (typeof value !== "object" || value === null) throw new Error("expected an object");
  return { ...value };
};

await t.test("a run in sim passes, and its last line is the folder", async (t) => {
  const { status, out } = await faultline([
    "run",
    "level2/kill-active",
    "--bed",
    "sim",
    "--seed",
    "7",
  ]);
  t.equal(status, 0, `status; ${out.replace(/\s+/g, " ").slice(0, 300)}`);
  t.match(out, /^PASS {2}level2\/kill-active {2}seed 7, bed sim/);
  const folder = out.trimEnd().split("\n").at(-1) ?? "";
  t.match(folder, /^\.faultline\/runs\/[^/]+-level2-kill-active-7$/);
  for (const name of [
    "plan.json",
    "setup.json",
    "history.ndjson",
    "events.ndjson",
    "verdict.json",
    "environment.json",
  ]) {
    t.ok(existsSync(join(cwd, folder, name)), name);
  }
  t.equal(
    realpathSync(join(cwd, ".faultline/runs/latest")),
    realpathSync(join(cwd, folder)),
    "latest names it",
  );
  t.end();
});

await t.test("with --json stdout is the verdict document and nothing else", async (t) => {
  const args = ["run", "level2/kill-active", "--bed", "sim", "--seed", "8", "--workload", "short"];
  const { status, out, err } = await faultline([...args, "--json"]);
  t.equal(status, 0);
  t.equal(err, "");
  const verdict = parsed(out);
  t.match(verdict, { schema: 2, verdict: "pass", seed: 8, bed: "sim", broken: null });
  const stored = readFileSync(join(cwd, ".faultline/runs/latest/verdict.json"), "utf8");
  t.same(parsed(stored), verdict, "it is what the folder holds");
  t.end();
});

await t.test("one seed gives byte-identical history and events", async (t) => {
  const read = (): readonly string[] => {
    const folder = realpathSync(join(cwd, ".faultline/runs/latest"));
    return ["history.ndjson", "events.ndjson"].map((name) =>
      readFileSync(join(folder, name), "utf8"),
    );
  };
  // The previous test left this run, with the same seed.
  const one = read();
  await faultline(["run", "level2/kill-active", "--bed", "sim", "--seed", "8", ...SHORT]);
  const two = read();
  t.ok((one[0]?.length ?? 0) > 10_000, "there is a history");
  t.ok(one[0] === two[0], "history");
  t.ok(one[1] === two[1], "events");
  t.end();
});

await t.test(
  "a batch of seeds ends with its numbers, the same however many threads run it",
  async (t) => {
    const args = ["run", "level2/kill-active", "--bed", "sim", ...SHORT];
    const text = await faultline([...args, "--seeds", "1..2"]);
    t.equal(text.status, 0, text.out);
    t.match(text.out, /n = 2: 0 fail, 0 broken, 0 unknown, 2 pass/);
    const run = async (jobs: string): Promise<string> => {
      const how = ["--seeds", "4..7", "--jobs", jobs, "--json", "--out", `j${jobs}`];
      const { status, out, err } = await faultline([...args, ...how]);
      t.equal(status, 0, err);
      t.equal(err, "");
      return out.replaceAll(/"[^"]*\/runs\/[^"]*-(\d+)"/g, '"$1"');
    };
    const one = await run("1");
    t.match(parsed(one), { n: 4, verdict: "pass", interruptionMs: { n: 4 } });
    t.match(parsed(one), { results: [{ seed: 4 }, { seed: 5 }, { seed: 6 }, { seed: 7 }] });
    t.equal(await run("3"), one);
    t.end();
  },
);

await t.test("Ctrl-C ends every thread of a batch, and every run that was begun", async (t) => {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const args = ["run", "level2/kill-active", "--bed", "sim", ...SHORT, "--seeds", "1..100000"];
  const batch = execa(process.execPath, [BIN, ...args, "--jobs", "2", "--out", "cut"], {
    ...{ cwd, env, extendEnv: false, reject: false, stdin: "ignore", timeout: HUNG_AFTER_MS },
  });
  let said = "";
  await new Promise<void>((resolve) => {
    batch.stderr.on("data", (text: Buffer) => {
      said += text.toString();
      if (said.includes("seed 3: pass")) resolve();
    });
  });
  batch.kill("SIGINT");
  const { exitCode } = await batch;
  t.equal(exitCode, 130);
  const runs = join(cwd, "cut", "runs");
  const folders = readdirSync(runs).filter((name) => name !== "latest");
  t.ok(folders.length >= 3, "some were begun");
  for (const name of folders) t.ok(existsSync(join(runs, name, "verdict.json")), name);
  t.end();
});

await t.test("wrong usage ends with 4, a reason and a hint, and starts nothing", async (t) => {
  const table: readonly (readonly [string, readonly string[], RegExp])[] = [
    ["no command", [], /Usage: faultline/],
    ["unknown command", ["ran"], /unknown command 'ran'/],
    ["no scenario", ["run"], /name a scenario, or use --all/],
    ["unknown option", ["run", "level2/kill-active", "--sede", "7"], /unknown option '--sede'/],
    ["a seed that is none", ["run", "level2/kill-active", "--seed", "x"], /whole number/],
    ["a range turned round", ["run", "level2/kill-active", "--seeds", "5..1"], /must not be above/],
    [
      "an unknown bed",
      ["run", "level2/kill-active", "--bed", "cloud"],
      /Allowed choices are local, sim/,
    ],
    ["an unknown scenario", ["run", "level2/nope"], /\[BAD_SCENARIO\].*\nhint: .*faultline list/],
    [
      "a bed that is not its",
      ["run", "level2/isolate-active", "--bed", "local"],
      /hint: Use --bed sim/,
    ],
    [
      "threads for one run",
      ["run", "level2/kill-active", "--bed", "sim", "--seed", "1", "--jobs", "2"],
      /hint: /,
    ],
    [
      "two kinds of seeds",
      ["run", "level2/kill-active", "--seed", "1", "--seeds", "1..2"],
      /hint: /,
    ],
    ["a scenario file with a mistake", ["run", "bad.yaml"], /bad\.yaml:2:1: /],
  ];
  writeFileSync(join(cwd, "bad.yaml"), "name: [\n");
  for (const [what, args, expected] of table) {
    const { status, out, err } = await commandHere(cwd, ...args);
    t.equal(status, 4, what);
    t.match(err, expected, what);
    t.equal(out, "", `${what}: stdout`);
  }
  t.match(await faultline(["ran"]), { status: 4, err: /unknown command 'ran'/, out: "" });
  t.end();
});

await t.test("a harness failure exits 3 with code and hint, and leaves a record", async (t) => {
  const args = ["run", "level2/kill-active", "--bed", "local", "--seed", "7", "--json"];
  const { status, out } = await faultline(args, { FAULTLINE_TOXIPROXY: "/nowhere/toxiproxy" });
  t.equal(status, 3);
  t.match(parsed(out), { verdict: "broken", broken: { code: "PROXY_NOT_FOUND" } });
  t.ok(existsSync(join(cwd, ".faultline/runs/latest/plan.json")), "plan.json");
  t.end();
});

await t.test("a folder that cannot be made ends with 3 and names it", async (t) => {
  writeFileSync(join(cwd, "file"), "");
  const commands = [
    ["run", "level2/kill-active", "--bed", "sim"],
    ["sim", "--seeds", "1..1"],
  ];
  for (const command of commands) {
    const { status, err } = await faultline([...command, "--out", "file"]);
    t.equal(status, 3);
    t.match(err, /\[RUN_FOLDER\]: .*\nhint: .*--out/, command.join(" "));
  }
  t.end();
});

await t.test("--plan runs the plan of an earlier run unchanged", async (t) => {
  await faultline(["run", "level2/kill-active", "--bed", "sim", "--seed", "7", ...SHORT]);
  const first = realpathSync(join(cwd, ".faultline/runs/latest"));
  const plan = join(first, "plan.json");
  const { status } = await faultline(["run", "level2/kill-active", "--plan", plan]);
  t.equal(status, 0);
  const second = realpathSync(join(cwd, ".faultline/runs/latest"));
  t.not(first, second);
  for (const name of ["plan.json", "history.ndjson"]) {
    t.ok(
      readFileSync(join(first, name), "utf8") === readFileSync(join(second, name), "utf8"),
      name,
    );
  }
  const refused = await faultline(["run", "level2/isolate-active", "--plan", plan]);
  t.equal(refused.status, 4);
  t.match(refused.err, /is a plan of level2\/kill-active/);
  t.end();
});

await t.test("list and doctor print text and JSON", async (t) => {
  const list = await faultline(["list"]);
  t.equal(list.status, 0);
  t.match(list.out, /level2\/kill-active.*\n[\s\S]*kill-host/);
  const listed = parsed((await faultline(["list", "--json"])).out);
  t.match(listed, { schema: 1, faults: [{}, {}] });
  t.match(JSON.stringify(listed["scenarios"]), /"level2\/isolate-active"/);
  const noEngine = { DOCKER_HOST: `unix://${join(cwd, "none.sock")}` };
  const doctor = await faultline(["doctor"], { ...noEngine, FAULTLINE_TOXIPROXY: "embedded" });
  t.match(doctor.out, /^Can it run.*\n +no +Test failover[^$]*warn +Docker engine/);
  t.match(doctor.out, "Not ready for your compose file");
  t.equal(doctor.status, 0, doctor.out);
  t.match(doctor.out, /ok +node[^$]*proxy +round trip through embedded/);
  for (const [dead, name] of [
    ["/nowhere", "toxiproxy"],
    ["/bin/true", "proxy"],
    ["http://127.0.0.1:9", "proxy"],
  ] as const) {
    const sick = await faultline(["doctor", "--json"], { ...noEngine, FAULTLINE_TOXIPROXY: dead });
    t.equal(sick.status, 3, dead);
    const { isReady, findings } = parsed(sick.out);
    t.equal(isReady, false);
    const missing = (findings as readonly Finding[]).filter(({ state }) => state === "missing");
    t.match(missing, [{ name, hint: /FAULTLINE_TOXIPROXY|Give it/ }], `${dead} has one line`);
  }
  t.end();
});

await t.test("doctor warns when the load exceeds the number of cores", (t) => {
  t.match(judgeCores(2, 0.9), { state: "ok", hint: null });
  t.match(judgeCores(2, 1.9), { state: "warn", found: "2, 1.9 busy", hint: /unreliable/ });
  t.match(judgeCores(2, 11, 64), { state: "ok", found: "2 (limited; the machine has 64)" });
  t.match(judgeCores(1, 0), { state: "warn" });
  t.end();
});

await t.test("a suite leaves its records where --out says, and they are listed", async (t) => {
  symlinkSync(join(process.cwd(), "node_modules"), join(cwd, "node_modules"));
  // With other plugins tap rebuilds itself.
  copyFileSync(".taprc", join(cwd, ".taprc"));
  symlinkSync(join(process.cwd(), ".config"), join(cwd, ".config"));
  const api = pathToFileURL(join(process.cwd(), "dist/chaos/index.js")).href;
  writeFileSync(
    join(cwd, "mine.test.mjs"),
    `import t from "tap";
import { startCluster } from ${JSON.stringify(api)};
const cluster = await startCluster({ name: "mine", bed: "sim", seed: 3 });
await cluster.close();
t.pass("it was there");
`,
  );
  const { status, out, err } = await faultline(["suite", "mine.test.mjs", "--out", "mine"]);
  t.equal(status, 0, out + err);
  t.match(out, /\nRecords:\n {2}UNKNOWN +mine\/runs\/\S+-mine-3\n$/);
  t.end();
});

await t.test("progress is never truncated, and wraps only in a terminal", async (t) => {
  const line = `no Toxiproxy: go install: ${"because of this ".repeat(9)}and that`;
  const { err } = await inShell(cwd, (shell) => {
    progressTo(shell, { isQuiet: false })(line);
    const errScreen = { ...shell.errScreen, isTty: true };
    progressTo({ ...shell, errScreen }, { isQuiet: false })(line);
    return 0;
  });
  const [whole = "", ...wrapped] = err.trimEnd().split("\n");
  t.ok(whole.endsWith(line), whole);
  t.equal(wrapped.map((part) => part.slice(9)).join(" "), line);
  t.ok(
    wrapped.every((part) => part.length <= 80),
    "80 columns",
  );
  t.end();
});

await t.test("a shell completes the command, also behind npx", async (t) => {
  const { out } = await commandHere(cwd, "completion", "bash");
  const completed = async (words: string, binding = ""): Promise<string> => {
    const count = words.split(" ").length - 1;
    const ask = `set -- $(complete -p \${COMP_WORDS[0]}); while [ $# -gt 1 ] && [ "$1" != -F ]; do shift; done; $2`;
    const script = `${binding}\n${out}\nCOMP_WORDS=(${words}); COMP_CWORD=${count}\n${ask}\necho "\${COMPREPLY[*]}"`;
    return (await execa("bash", ["--norc", "-c", script], { cwd })).stdout;
  };
  t.equal(await completed("faultline run --see"), "--seed --seeds");
  t.equal(await completed("npx faultline run --see"), "--seed --seeds");
  t.equal(await completed("npx faultline compl"), "completion");
  t.equal(await completed("npx fau"), "faultline");
  const own = "mine() { COMPREPLY=(mine); }; complete -F mine npx";
  t.equal(await completed("npx fau", own), "mine", "one that was there stays");
  t.end();
});

await t.test("the help leads with the three uses, and with their usual flags", async (t) => {
  const firstGroup = async (heading: string, ...command: string[]) => {
    const groups = (await commandHere(cwd, ...command, "--help")).out.split("\n\n");
    const group = groups.find((text) => new RegExp(`^.*:\\n {2}${heading}`).test(text)) ?? "";
    return group.match(/(?<=^ {2})\S+/gm)?.join(" ");
  };
  t.equal(await firstGroup("[a-z]+ {2}"), "init run up limits");
  for (const [command, flags] of Object.entries({
    init: "--guest --workload --level",
    run: "--guest --workload --failovers --level --max-downtime --reporter --bed",
    up: "--console --level --distance --port --data",
    limits: "--distance --objective --guest --workload --request --bed",
  }))
    t.equal(await firstGroup("--", command), flags, command);
});

await t.test("every command has a help with its options and defaults", async (t) => {
  const commands = (await faultline(["--help"])).out;
  t.notMatch(commands, /^Commands:/m, "every command belongs to a group");
  const names = [...commands.matchAll(/^ {2}([a-z-]+) /gm)].map(([, name = ""]) => name);
  t.ok(names.length >= 19, names.join(" "));
  for (const args of [["--help"], ...names.map((name) => [name, "--help"])]) {
    const { status, out, err } = await commandHere(cwd, ...args);
    t.equal(status, 0, args.join(" "));
    t.match(out, /Usage: faultline/);
    t.equal(err, "");
    t.ok(
      out.split("\n").every((line) => line.length <= 80),
      "80 columns",
    );
  }
  const { status, out } = await faultline(["--version"]);
  t.equal(status, 0);
  t.match(out, /^\d+\.\d+\.\d+\n$/);
  t.end();
});
