/**
 * Builds dist/: compiled JavaScript, one bundle per process type, and run-time assets. Removes
 * output whose source is gone, so that a renamed module leaves no stale copy. Type checking is left
 * to the `types` gate, since it would double the build time. Does nothing if dist/ is current.
 *
 * Usage: node .config/build.mjs [--declaration]
 *
 * --declaration also emits type declarations for users of the package.
 */
import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { inspectBuild } from "./build-stamp.mjs";
import { bundleLibraries, LIBRARIES } from "./bundle-libraries.mjs";
import { FORWARDERS } from "./entry-points.mjs";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "..");
const DIST = join(ROOT, "dist");
const ASSETS = [
  { folder: "harness/guests/compose", name: /\.sh$/ },
  { folder: "node/guests", name: /\.wasm$/ },
  { folder: "chaos/scenarios", name: /\.(json|yaml)$/ },
  { folder: "reports/html/assets", name: /\.(css|js)$/ },
];

/** Paths relative to the root; empty when the folder does not exist. */
function filesIn(folder) {
  if (!existsSync(join(ROOT, folder))) return [];
  return readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(ROOT, join(entry.parentPath, entry.name)));
}

const assetsIn = (prefix) =>
  ASSETS.flatMap(({ folder, name }) =>
    filesIn(join(prefix, folder)).filter((path) => name.test(path)),
  );

function isStale(path) {
  const source = relative("dist", path);
  if (source.startsWith(`${LIBRARIES}/`) || FORWARDERS.has(source)) return false;
  if (source.startsWith("bin/")) return !BUNDLED.has(source) && !source.startsWith(`${HARNESS}/`);
  if (existsSync(join(ROOT, source))) return false;
  const compiled = /^(.*)\.(?:js|js\.map|d\.ts)$/.exec(source);
  if (compiled !== null) return !existsSync(join(ROOT, `${compiled[1]}.ts`));
  return assetsIn("dist").includes(path);
}

function copyIfChanged(path) {
  const source = join(ROOT, path);
  const target = join(DIST, path);
  if (existsSync(target) && readFileSync(target).equals(readFileSync(source))) return;
  mkdirSync(dirname(target), { recursive: true });
  copyFileSync(source, target);
}

function writeForwarders() {
  for (const [path, text] of FORWARDERS) {
    mkdirSync(dirname(join(DIST, path)), { recursive: true });
    writeFileSync(join(DIST, path), text);
  }
}

/**
 * Programs that a run starts repeatedly. Each is bundled into one file in `dist/bin/`, since
 * loading a hundred modules takes half of a host's start-up time.
 */
const PROGRAMS = {
  host: "node/main.js",
  "machine-worker": "node/io/shared/machine/machine-worker.js",
  workload: "harness/workload/main.js",
  "compose-agent": "harness/bed/compose/agent/main.js",
  holder: "harness/bed/containers/holder/main.js",
  proxy: "harness/bed/proxy/embedded/main.js",
};

/** The harness's entry points. They share chunks, so that a process has one copy of each class. */
const HARNESS = "bin/harness";
const HARNESS_ENTRIES = {
  cli: "chaos/cli/main.js",
  controller: "chaos/cli/compose-worker.js",
  api: "chaos/index.js",
  worker: "chaos/uses/ci/worker.js",
};
/** Packages that most commands load. The others stay in node_modules. */
const INLINED = [
  "@exodus/bytes",
  "execa",
  "minimatch",
  "pure-rand",
  "simple-statistics",
  "valibot",
  "ws",
  "yaml",
];

const FOR_NODE = {
  absWorkingDir: ROOT,
  metafile: true,
  bundle: true,
  platform: "node",
  format: "esm",
  target: "node20",
  // Some dependencies are CommonJS and `require` Node's built-in modules.
  banner: {
    js: 'import { createRequire as requireOf } from "node:module";\nconst require = requireOf(import.meta.url);',
  },
  logLevel: "warning",
};

const LICENSES = "bin/LICENSES";
const BUNDLED = new Set([
  LICENSES,
  "bin/agent.script",
  ...Object.keys(PROGRAMS).map((name) => `bin/${name}.js`),
]);
/** The innermost package of a path, since npm nests some. */
const PACKAGE = /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/;

/** For a package that ships no license text, such as toxiproxy-node-client. */
function declaredLicense(folder) {
  const { license, author } = JSON.parse(readFileSync(join(ROOT, folder, "package.json"), "utf8"));
  if (typeof license !== "string" || typeof author !== "string")
    throw new Error(`${folder} names no license`);
  return `By ${author}, under the ${license} license: https://spdx.org/licenses/${license}.html\n`;
}

/** Writes the licenses of the bundled packages, which must ship with their code. */
function writeLicenses(inputs) {
  const folders = new Set(inputs.flatMap((path) => PACKAGE.exec(path)?.[0] ?? []));
  const texts = [...folders].sort().map((folder) => {
    const file = readdirSync(join(ROOT, folder)).find((name) => /^licen[cs]e/i.test(name));
    const text =
      file === undefined ? declaredLicense(folder) : readFileSync(join(ROOT, folder, file), "utf8");
    return `${folder.split("node_modules/").at(-1)}\n\n${text}`;
  });
  writeFileSync(join(DIST, LICENSES), texts.join("\n---\n\n"));
}

async function bundleConsole() {
  const files = ["index.html", "icon.svg", "main.tsx", "console.css"];
  const { metafile } = await build({
    absWorkingDir: ROOT,
    metafile: true,
    entryPoints: files.map((name) => `reports/console/page/${name}`),
    outdir: join(DIST, "bin/console"),
    loader: { ".html": "copy", ".svg": "copy" },
    bundle: true,
    minify: true,
    format: "esm",
    target: "es2023",
    logLevel: "warning",
  });
  return metafile.inputs;
}

const inDist = (entries) =>
  Object.fromEntries(Object.entries(entries).map(([name, path]) => [name, join(DIST, path)]));

/** A bundled module keeps the URL of its own file, so that it still finds its assets. */
const keepModuleUrls = {
  name: "keep-module-urls",
  setup(bundler) {
    // Every file that passes the filter costs a round trip to the bundler's process.
    const users = ["node", "harness", "chaos", "reports"]
      .flatMap((folder) => filesIn(join("dist", folder)))
      .filter((path) => path.endsWith(".js"))
      .filter((path) => readFileSync(join(ROOT, path), "utf8").includes("import.meta"));
    const filter = new RegExp(users.map((path) => path.replaceAll(sep, ".")).join("|"));
    bundler.onLoad({ filter }, ({ path }) => {
      if (!path.startsWith(DIST + sep)) return undefined;
      const own = JSON.stringify(relative(join(DIST, HARNESS), path).replaceAll(sep, "/"));
      const source = readFileSync(path, "utf8");
      if (/import\.meta\.(?!url)/.test(source)) throw new Error(`${path}: use import.meta.url`);
      const url = `new URL(${own}, import.meta.url).href`;
      return { contents: source.replaceAll("import.meta.url", url) };
    });
  },
};

async function bundleHarness() {
  const { dependencies, optionalDependencies, imports } = JSON.parse(
    readFileSync(join(ROOT, "package.json"), "utf8"),
  );
  const packages = Object.keys({ ...dependencies, ...optionalDependencies, ...imports });
  const { metafile } = await build({
    ...FOR_NODE,
    entryPoints: inDist(HARNESS_ENTRIES),
    outdir: join(DIST, HARNESS),
    splitting: true,
    // Names stay, for stack traces. The indentation would be a twentieth of the package.
    minifyWhitespace: true,
    lineLimit: 200,
    external: packages.filter((name) => !INLINED.includes(name)),
    plugins: [keepModuleUrls],
  });
  for (const path of filesIn(join("dist", HARNESS))) {
    if (!(path.replaceAll(sep, "/") in metafile.outputs)) rmSync(join(ROOT, path));
  }
  return metafile.inputs;
}

/** esbuild's options for a script that evaluates to a function, which runs the program. */
const AS_SCRIPT = {
  format: "cjs",
  outExtension: { ".js": ".script" },
  banner: { js: '((require, moduleUrl) => {"use strict";' },
  footer: { js: "})" },
  define: { "import.meta.url": "moduleUrl" },
};

/** The agent of bed `ssh` is sent to a site as text, and runs there without a file. */
async function bundleAgent() {
  const entryPoints = inDist({ agent: "harness/bed/ssh/agent/main.js" });
  const outdir = join(DIST, "bin");
  const { metafile } = await build({ ...FOR_NODE, ...AS_SCRIPT, entryPoints, outdir });
  return metafile.inputs;
}

async function bundlePrograms() {
  const { metafile } = await build({
    ...FOR_NODE,
    entryPoints: inDist(PROGRAMS),
    outdir: join(DIST, "bin"),
    // Few runs need these, and they load their own files at run time.
    external: ["jiti", "@sqlite.org/sqlite-wasm"],
  });
  return metafile.inputs;
}

async function bundle() {
  const parts = [bundleAgent, bundlePrograms, bundleHarness, bundleConsole];
  const inputs = await Promise.all([...parts.map((part) => part()), bundleLibraries(FOR_NODE)]);
  writeLicenses(inputs.flatMap(Object.keys));
}

function compile(flags) {
  return spawnSync(
    process.execPath,
    [
      join(ROOT, "node_modules/typescript-native/bin/tsc"),
      "-p",
      join(ROOT, ".config/tsconfig.build.json"),
      ...flags,
    ],
    { stdio: ["ignore", "inherit", "inherit"] },
  );
}

const flags = process.argv.slice(2);
const last = inspectBuild(flags);
if (last.isCurrent) process.exit(0);
last.removeStamp();
// The incremental compiler would not notice that its output was deleted or edited.
if (!last.isIntact) rmSync(join(DIST, ".tsbuildinfo"), { force: true });

const start = performance.now();
process.stderr.write("building ...\n");
const compiler = compile(flags);
for (const path of filesIn("dist").filter(isStale)) rmSync(join(ROOT, path));
for (const path of assetsIn("")) copyIfChanged(path);
writeForwarders();
if (compiler.status === 0) await bundle();

const seconds = ((performance.now() - start) / 1000).toFixed(1);
if (compiler.status === 0) {
  last.writeStamp();
  process.stderr.write(`built in ${seconds} s\n`);
} else {
  process.stderr.write(`build failed after ${seconds} s\n`);
  process.exitCode = 1;
}
