/**
 * Compiles every guest from `<folder>/<name>/index.ts` to `<folder>/<name>.wasm`. Checks its
 * WebAssembly text against the rules that make it deterministic and keep all state in memory.
 *
 * Usage: node .config/build-guests.mjs [--check] [folder]
 *
 * --check writes nothing, and verifies that the committed files match the build byte for byte.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { main as compileScript, createMemoryStream } from "assemblyscript/asc";
import { linkSqlite, SQLITE_FLAGS } from "./link-sqlite.mjs";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "..");
/** No name section and no source map: both would embed the build machine's paths. */
const FLAGS = [
  "--runtime=stub",
  "--importMemory",
  "--noExportMemory",
  "--zeroFilledMemory",
  "--initialMemory=16",
  "--maximumMemory=1024",
  "-O3",
];
/** A guest's own data begins here (layout.ts). The compiler's constants must stay below. */
const CONSTANTS_END = 0x10000;

const RULES = [
  {
    name: "imports only the guest ABI",
    isKeptByLinker: true,
    breaks: (line) =>
      /\(import /.test(line) && !/\(import ("faultline" |"env" "(memory|abort)")/.test(line),
  },
  { name: "computes without floats", breaks: (line) => /\bf(32|64)\b/.test(line) },
  { name: "never grows its memory", breaks: (line) => /\bmemory\.grow\b/.test(line) },
  {
    name: "keeps no state outside linear memory",
    breaks: (line) =>
      /\(global \S+ \(mut /.test(line) && !/\(global \$~argumentsLength /.test(line),
  },
  {
    name: "has its constants below its own data",
    isKeptByLinker: true,
    breaks: (line) => Number(/\(data \S+ \(i32\.const (\d+)\)/.exec(line)?.[1]) >= CONSTANTS_END,
  },
];

/** The rules that a guest's WebAssembly text breaks, each with the first offending line. */
function broken(text, isLinked) {
  // Strip the contents of data segments, which could match any rule.
  const lines = text.split("\n").map((line) => line.replace(/(\(data [^"]*)".*$/, "$1"));
  if (!lines.some((line) => line.includes("(func "))) return ["has functions: none was found"];
  const rules = RULES.filter(({ isKeptByLinker }) => !(isLinked && isKeptByLinker));
  return rules.flatMap(({ name, breaks }) => {
    const line = lines.find(breaks);
    return line === undefined ? [] : [`${name}: ${line.trim()}`];
  });
}

/** Compiles in this process, since loading the compiler takes longer than compiling most guests. */
async function compile(source, flags, scratch) {
  const wasm = join(scratch, "guest.wasm");
  const text = join(scratch, "guest.wat");
  const [from, binary, readable] = [source, wasm, text].map((path) => relative(ROOT, path));
  const said = createMemoryStream();
  const { error } = await compileScript(
    [from, ...flags, "--baseDir", ROOT, "-o", binary, "-t", readable],
    { stdout: said, stderr: said },
  );
  if (error !== null) return { why: `does not compile\n${said.toString()}` };
  return { wasm: readFileSync(wasm), text: readFileSync(text, "utf8") };
}

async function build({ source, target, isLinked, isCheck, scratch }) {
  const { wasm: own, text, why } = await compile(source, isLinked ? SQLITE_FLAGS : FLAGS, scratch);
  if (why !== undefined) return [why];
  const faults = broken(text, isLinked);
  if (faults.length > 0) return faults.map((fault) => `breaks the rule: ${fault}`);
  const wasm = isLinked ? linkSqlite(own, scratch) : own;
  if (!isCheck) writeFileSync(target, wasm);
  else if (!existsSync(target)) return ["is not built"];
  else if (!readFileSync(target).equals(wasm)) return ["differs from what its sources give"];
  return [];
}

const isCheck = process.argv.includes("--check");
const folder = resolve(
  process.argv.slice(2).find((it) => !it.startsWith("-")) ?? join(ROOT, "node/guests"),
);
const names = readdirSync(folder, { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && existsSync(join(folder, entry.name, "index.ts")))
  .map((entry) => entry.name)
  .sort();
const scratch = mkdtempSync(join(tmpdir(), "faultline-guests-"));
try {
  for (const name of names) {
    const target = join(folder, `${name}.wasm`);
    const faults = await build({
      source: join(folder, name, "index.ts"),
      target,
      isLinked: name === "sqlite",
      isCheck,
      scratch,
    });
    for (const fault of faults) console.log(`FAILED  ${name} ${fault}`);
    if (faults.length > 0) process.exitCode = 1;
    else console.log(`ok      ${name} ${isCheck ? "is what its sources give" : "is built"}`);
  }
} finally {
  rmSync(scratch, { recursive: true });
}
if (names.length === 0) {
  console.log(`FAILED  no guest in ${folder}`);
  process.exitCode = 1;
}
