/**
 * Builds the sources into dist/: compiled JavaScript, the processes of a run as one file each, and the files that the program reads at run time.
 * What has no source any more leaves dist/, so a renamed module cannot live on there. Whether the types are right is asked by the
 * gate `types`: here it would take twice as long.
 * Usage: node .config/build.mjs [--declaration], which writes the types for those who install the package too.
 */
import { spawnSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "..");
const DIST = join(ROOT, "dist");
const ASSETS = [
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
  if (source.startsWith("bin/")) return !BUNDLED.has(source);
  if (existsSync(join(ROOT, source))) return false;
  const compiled = /^(.*)\.(?:js|js\.map|d\.ts)$/.exec(source);
  if (compiled !== null) return !existsSync(join(ROOT, `${compiled[1]}.ts`));
  return assetsIn("dist").includes(path);
}

function copyIfNewer(path) {
  const target = join(DIST, path);
  const source = statSync(join(ROOT, path));
  if (existsSync(target) && statSync(target).mtimeMs >= source.mtimeMs) return;
  mkdirSync(dirname(target), { recursive: true });
  copyFileSync(join(ROOT, path), target);
}

/** What a run starts again and again, each in one file below `dist/bin/`: loading a hundred modules takes half of a host's start. */
const PROGRAMS = {
  host: "node/main.js",
  "machine-worker": "node/io/machine-worker.js",
  workload: "harness/workload/main.js",
};

const LICENSES = "bin/LICENSES";
const BUNDLED = new Set([LICENSES, ...Object.keys(PROGRAMS).map((name) => `bin/${name}.js`)]);
const PACKAGE = /^node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/;

/** The bundles carry parts of these packages, whose terms go with them. */
function writeLicenses(inputs) {
  const folders = new Set(inputs.flatMap((path) => PACKAGE.exec(path)?.[0] ?? []));
  const texts = [...folders].sort().map((folder) => {
    const file = readdirSync(join(ROOT, folder)).find((name) => /^licen[cs]e/i.test(name));
    if (file === undefined) throw new Error(`${folder} names no license`);
    return `${folder.replace("node_modules/", "")}\n\n${readFileSync(join(ROOT, folder, file), "utf8")}`;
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

async function bundle() {
  const { metafile } = await build({
    absWorkingDir: ROOT,
    metafile: true,
    entryPoints: Object.fromEntries(
      Object.entries(PROGRAMS).map(([name, path]) => [name, join(DIST, path)]),
    ),
    outdir: join(DIST, "bin"),
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node20",
    // Some dependencies are CommonJS, and ask for what Node itself has.
    banner: {
      js: 'import { createRequire } from "node:module";\nconst require = createRequire(import.meta.url);',
    },
    logLevel: "warning",
  });
  writeLicenses(Object.keys({ ...metafile.inputs, ...(await bundleConsole()) }));
}

const start = performance.now();
process.stderr.write("building ...\n");
const compiler = spawnSync(
  process.execPath,
  [
    join(ROOT, "node_modules/typescript-native/bin/tsc"),
    "-p",
    join(ROOT, ".config/tsconfig.build.json"),
    ...process.argv.slice(2),
  ],
  { stdio: ["ignore", "inherit", "inherit"] },
);
for (const path of filesIn("dist").filter(isStale)) rmSync(join(ROOT, path));
for (const path of assetsIn("")) copyIfNewer(path);
if (compiler.status === 0) await bundle();

const seconds = ((performance.now() - start) / 1000).toFixed(1);
if (compiler.status === 0) {
  process.stderr.write(`built in ${seconds} s\n`);
} else {
  process.stderr.write(`build failed after ${seconds} s\n`);
  process.exitCode = 1;
}
