/**
 * Links the guest in node/guests/sqlite with the WebAssembly build that the SQLite project
 * publishes. SQLite's code is not changed. Its system calls are replaced, so that the result imports
 * only the guest ABI.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import binaryen from "binaryen";

const { resolve } = createRequire(import.meta.url);
const SQLITE = resolve("@sqlite.org/sqlite-wasm/sqlite3.wasm");
const MERGE = resolve("binaryen/bin/wasm-merge");

/** The guest's data and callbacks lie above SQLite's stack and function table. */
const MEMORY_BASE = 640 * 1024;
const TABLE_BASE = 768;
const TABLE_SIZE = 800;
const PAGES_MIN = 32;
export const SQLITE_FLAGS = [
  ...["--runtime=stub", "--importMemory", "--zeroFilledMemory", "--importTable", "-O3"],
  ...[`--initialMemory=${PAGES_MIN}`, "--maximumMemory=1024"],
  ...[`--memoryBase=${MEMORY_BASE}`, `--tableBase=${TABLE_BASE}`],
];

const FEATURES = ["mutable-globals", "sign-ext", "nontrapping-float-to-int", "bulk-memory"];
const { MutableGlobals, SignExt, NontrappingFPToInt, BulkMemory, BulkMemoryOpt } =
  binaryen.Features;
const TABLE = "__indirect_function_table";
const ENOSYS = 52;

/** @returns the linked module's bytes */
export function linkSqlite(guestWasm, scratch) {
  const guest = read(guestWasm);
  guest.addTableImport(binaryen.Table.getName(guest.getTableByIndex(0)), "sqlite", TABLE);
  const own = exportsOf(guest);
  const sqlite = withoutSystem(read(withLessMemory(readFileSync(SQLITE))), own);
  const [first, second, merged] = ["guest", "sqlite", "merged"].map((it) => join(scratch, it));
  writeFileSync(first, guest.emitBinary());
  writeFileSync(second, sqlite.emitBinary());
  const flags = FEATURES.map((feature) => `--enable-${feature}`);
  const words = [MERGE, first, "guest", second, "sqlite", "-o", merged, ...flags];
  execFileSync(process.execPath, words, { stdio: "inherit" });

  const linked = read(readFileSync(merged));
  const abi = own.filter((name) => name !== "memory" && !name.startsWith("_"));
  for (const name of exportsOf(linked)) if (!abi.includes(name)) linked.removeExport(name);
  linked.runPasses(["remove-unused-module-elements"]);
  if (!linked.validate()) throw new Error("the linked module is invalid");
  return Buffer.from(linked.emitBinary());
}

/** SQLite's build asks for 16 MiB, which would all be copied and compared at Level 3. */
function withLessMemory(wasm) {
  const memoryImport = Buffer.from("\x03env\x06memory\x02\x01", "latin1");
  const at = wasm.indexOf(memoryImport) + memoryImport.length;
  if (wasm.readUInt16BE(at) !== 0x8002) throw new Error("SQLite does not import 256 pages");
  // LEB128, padded to the same two bytes.
  wasm.set([0x80 | PAGES_MIN, 0], at);
  return wasm;
}

/** Takes memory and the guest's own exports from the guest. Every other import fails when called. */
function withoutSystem(sqlite, provided) {
  const table = sqlite.getTableByIndex(0);
  const stackTop = binaryen.Const.getValueI32(
    binaryen.getGlobalInfo(sqlite.getGlobalByIndex(0)).init,
  );
  if (stackTop >= MEMORY_BASE || binaryen.Table.getInitial(table) > TABLE_BASE)
    throw new Error("this SQLite build needs a higher MEMORY_BASE or TABLE_BASE");
  binaryen.Table.setInitial(table, TABLE_SIZE);
  sqlite.addMemoryImport("mimport$0", "guest", "memory", false);
  const imports = Array.from({ length: sqlite.getNumFunctions() }, (_, index) =>
    binaryen.getFunctionInfo(sqlite.getFunctionByIndex(index)),
  ).filter(({ module }) => module);
  for (const { name, module, base, params, results } of imports) {
    sqlite.removeFunction(name);
    if (provided.includes(base)) sqlite.addFunctionImport(name, "guest", base, params, results);
    else sqlite.addFunction(name, params, results, [], failure(sqlite, { module, base, results }));
  }
  return sqlite;
}

function failure(sqlite, { module, base, results }) {
  if (results === binaryen.none) return sqlite.nop();
  if (results === binaryen.f64) return sqlite.f64.const(0);
  if (module.startsWith("wasi")) return sqlite.i32.const(ENOSYS);
  // The others report that the heap cannot grow, and that there is no monotonic clock.
  return sqlite.i32.const(/^__syscall|map_js$/.test(base) ? -ENOSYS : 0);
}

function read(bytes) {
  const module = binaryen.readBinary(bytes);
  module.setFeatures(MutableGlobals | SignExt | NontrappingFPToInt | BulkMemory | BulkMemoryOpt);
  return module;
}

function exportsOf(module) {
  return Array.from(
    { length: module.getNumExports() },
    (_, index) => binaryen.getExportInfo(module.getExportByIndex(index)).name,
  );
}
