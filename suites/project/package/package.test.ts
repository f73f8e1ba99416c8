/**
 * The packed package works in a user's project: the CLI runs a scenario, and plain tap runs the
 * suite from docs/guides/suites.md. It is installed into an empty project, which needs the npm
 * registry.
 */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { fullSizeTest } from "../../support/size.ts";
import { monorepoWith, runSmokeJob } from "./generated-ci.ts";

/** Catches folders packed by mistake: source maps or the suites would each add several MB. */
const UNPACKED_MAX = 20_000_000;
const INSTALL_WITHIN_MS = 240_000;

t.setTimeout(1_200_000);
const project = realpathSync(mkdtempSync(join(tmpdir(), "faultline-package-")));
t.teardown(() => rmSync(project, { recursive: true, force: true }));

const { NODE_OPTIONS: _hooks, ...env } = process.env;
const options = { cwd: project, env, extendEnv: false, reject: false, stdin: "ignore" } as const;

const { stdout: head } = await execa("git", ["rev-parse", "HEAD"]);

function npm(...args: readonly string[]) {
  return execa("npm", args, { ...options, timeout: INSTALL_WITHIN_MS });
}

/** First code block of that kind. */
function codeIn(document: string, language: string): string {
  const code = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, "m").exec(document)?.[1];
  if (code === undefined) throw new Error(`no ${language} code`);
  return code;
}

/** The API's declarations and all that they import. `skipLibCheck` would hide a missing one. */
function neededDeclarations(): readonly string[] {
  const needed = new Set(["dist/chaos/index.d.ts"]);
  for (const file of needed) {
    const imports = readFileSync(file, "utf8").matchAll(/(?:from |import\()"(\.[^"]+)\.[jt]s"/g);
    for (const [, path] of imports) needed.add(join(file, "..", `${path}.d.ts`));
  }
  return [...needed];
}

/** The links of packed pages, and the pages in the product's messages, that the package lacks. */
function deadReferences(paths: readonly string[]): readonly string[] {
  const targetsIn = (file: string, pattern: RegExp): readonly string[] =>
    [...readFileSync(file, "utf8").matchAll(pattern)].map(([, target = ""]) => target);
  const links = paths
    .filter((path) => path.endsWith(".md"))
    .flatMap((page) =>
      targetsIn(page, /\]\((?!https?:)([^)#]+)/g).map((target) => join(dirname(page), target)),
    );
  // The package has most of these modules only in its bundles.
  const cited = readdirSync("dist", { recursive: true, encoding: "utf8" })
    .map((path) => `dist/${path}`)
    .filter((path) => /^dist\/(?!bin\/|suites\/).*\.js$/.test(path))
    .flatMap((file) => targetsIn(file, /^(?!\s*(?:\/\/|\/?\*)).*?\b(docs\/[\w/-]+\.md)/gm));
  return [...new Set([...links, ...cited])].filter((target) => !paths.includes(target));
}

await t.test("it is packed with what a user needs, and no more", async (t) => {
  const args = ["pack", "--json", "--pack-destination", project];
  const how = { env, extendEnv: false, timeout: INSTALL_WITHIN_MS } as const;
  const packed = await execa("npm", args, how);
  const [{ filename, unpackedSize, files }] = JSON.parse(packed.stdout) as [
    { filename: string; unpackedSize: number; files: { path: string }[] },
  ];
  t.ok(unpackedSize <= UNPACKED_MAX, `${(unpackedSize / 1e6).toFixed(2)} MB unpacked`);
  const paths = files.map(({ path }) => path);
  for (const path of ["README.md", "LICENSE", "dist/node/guests/kv.wasm", "harness/cli/bin.js"]) {
    t.ok(paths.includes(path), path);
  }
  const missing = neededDeclarations().filter((path) => !paths.includes(path));
  t.same(missing, [], "the API's declarations are whole");
  t.same(deadReferences(paths), [], "its links and hints lead to packed files");
  const needed = ["docs/guides/install.md", "docs/internals/events.md"];
  for (const page of needed) {
    t.same(deadReferences(paths.filter((path) => path !== page)), [page], `control: ${page}`);
  }
  t.notOk(paths.some((path) => path.startsWith("dist/suites") || path.endsWith(".map")));
  writeFileSync(join(project, "package.json"), '{ "name": "mine", "type": "module" }\n');
  const installed = await npm(
    "install",
    "--no-audit",
    "--no-fund",
    join(project, filename),
    "tap@21.8.0",
  );
  t.equal(installed.exitCode, 0, installed.stderr.slice(-500));
});

await t.test("a scenario runs by command, through the embedded proxy too", async (t) => {
  for (const proxy of ["", "embedded"]) {
    const run = await execa(
      "npx",
      ["--no-install", "faultline", "run", "level2/kill-active", "--json"],
      {
        ...options,
        env: { ...env, FAULTLINE_TOXIPROXY: proxy },
        timeout: 120_000,
      },
    );
    t.equal(run.exitCode, 0, run.stderr.slice(-500));
    const verdict = JSON.parse(run.stdout) as { verdict: string; proxy: string; commit: string };
    t.match(verdict, {
      verdict: "pass",
      proxy: proxy === "" ? /proxy/ : /^embedded/,
      commit: head,
    });
  }
});

await t.test("threads and pages work with source maps, which the package lacks", async (t) => {
  const run = execa({ ...options, env: { ...env, NODE_OPTIONS: "--enable-source-maps" } });
  const sim = await run`npx --no-install faultline sim level2/kill-active --seeds 1..2 --jobs 2`;
  t.equal(sim.exitCode, 0, sim.stderr.slice(-500));
  const report = await run`npx --no-install faultline report`;
  t.equal(report.exitCode, 0, report.stderr.slice(-500));
});

await t.test("the suite of the documentation passes with plain tap, and by command", async (t) => {
  const document = readFileSync("docs/guides/suites.md", "utf8");
  mkdirSync(join(project, "suites"));
  writeFileSync(join(project, "suites/survives.test.mjs"), codeIn(document, "js"));
  const plain = await execa("npx", ["tap", "--disable-coverage", "suites/survives.test.mjs"], {
    ...options,
    timeout: 180_000,
  });
  t.equal(plain.exitCode, 0, plain.stdout.slice(-2_000));
  const ours = await execa(
    "npx",
    ["--no-install", "faultline", "suite", "suites/survives.test.mjs"],
    {
      ...options,
      timeout: 180_000,
    },
  );
  t.equal(ours.exitCode, 0, ours.stdout.slice(-2_000));
  t.match(ours.stdout, /Records:\n {2}PASS +\.faultline\/runs\/\S+mine-host-loss-\d+\n {2}PASS/);
});

await fullSizeTest(
  "a TypeScript suite runs in a CommonJS project, also beside TypeScript 7",
  async (t) => {
    const cwd = join(project, "commonjs");
    mkdirSync(cwd);
    writeFileSync(join(cwd, "package.json"), "{}");
    const suite = codeIn(readFileSync("docs/guides/suites.md", "utf8"), "js");
    writeFileSync(
      join(cwd, "a.test.ts"),
      suite.replace("const cluster", "const _: 1 = 1, cluster"),
    );
    const run = () =>
      execa("npx", ["--no-install", "faultline", "suite", "a.test.ts"], { ...options, cwd });
    t.match((await run()).stdout, /Records:\n {2}PASS/);
    t.equal((await npm("install", "--no-audit", "--no-fund", "typescript@7.1.2")).exitCode, 0);
    t.match((await run()).stdout, /Records:\n {2}PASS/);
  },
);

await t.test("its types are there", async (t) => {
  writeFileSync(
    join(project, "typed.mts"),
    'import { type Cluster, startCluster } from "faultline";\nexport const cluster: Promise<Cluster> = startCluster({ bed: "sim", seed: 1 });\n',
  );
  const tsc = join(process.cwd(), "node_modules/typescript/bin/tsc");
  const flags = [
    "--noEmit",
    "--strict",
    "--module",
    "nodenext",
    "--skipLibCheck",
    "--types",
    "node",
  ];
  const roots = ["--typeRoots", join(process.cwd(), "node_modules/@types")];
  const checked = await execa(process.execPath, [tsc, ...flags, ...roots, "typed.mts"], options);
  t.equal(checked.exitCode, 0, checked.stdout);
});

await fullSizeTest("installed from a git URL, it runs the files that init writes", async (t) => {
  const cwd = join(project, "from-git");
  mkdirSync(cwd);
  writeFileSync(join(cwd, "package.json"), "{}");
  const run = execa({ ...options, cwd, reject: true, timeout: INSTALL_WITHIN_MS });
  await run`npm install git+file://${process.cwd()}#${head} tap@21.8.0`;
  await run`npx --no-install faultline init`;
  const { stdout } = await run`npx --no-install faultline run scenarios/failover.yaml --json`;
  t.has(JSON.parse(stdout), { verdict: "pass", commit: head });
  t.match((await run`npx --no-install faultline suite suites/failover.test.mjs`).stdout, "PASS");
});

// To try others: PACKAGE_MANAGERS="npm@11.19.1 yarn@1.22.22 yarn@4.19.0"
for (const manager of (env["PACKAGE_MANAGERS"] ?? "pnpm@12.31.0").split(" ")) {
  await t.test(
    `the generated workflow passes in a monorepo with ${manager}`,
    { timeout: 600_000 },
    async (t) => {
      // Outside the other project, whose packages Node would find.
      const folder = realpathSync(mkdtempSync(join(tmpdir(), "faultline-monorepo-")));
      t.teardown(() => rmSync(folder, { recursive: true, force: true }));
      const tarball = readdirSync(project).find((name) => name.endsWith(".tgz")) ?? "";
      const runner = await monorepoWith(manager, join(project, tarball), folder, env);
      const output = await runSmokeJob(runner.repository, "chaos-apps-shop.yml", runner.env);
      t.match(output, /PASS {2}1 passed.*Records:\n {2}PASS/s);
      t.ok(readdirSync(join(runner.repository, "results")).includes("history.html"));
    },
  );
}

await t.test("the bundled clients load without their packages", async (t) => {
  const cwd = join(project, "node_modules/faultline");
  const code =
    'console.log((await import("#etcd3")).Etcd3.name, (await import("#bullmq")).Queue.name)';
  const loaded = await execa(process.execPath, ["--input-type=module", "-e", code], {
    ...options,
    cwd,
  });
  t.equal(loaded.stdout, "Etcd3 Queue", loaded.stderr);
});

await t.test("plain tap runs a TypeScript test of this repository", async (t) => {
  const { stdout } = await execa("npx", ["tap", "suites/node/quick/wire/hello.test.ts"], {
    ...options,
    cwd: process.cwd(),
    env: { PATH: env["PATH"], HOME: env["HOME"] },
  });
  t.match(stdout, /^ok 1 - suites\/node\/quick\/wire\/hello/m);
});
