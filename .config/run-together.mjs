/**
 * Runs several test files in one process, which loads tap and warms up the code only once. Each
 * file gets its own fixture folder, timeout and teardowns, and fails if it leaves anything behind
 * that the next file could notice.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";

// tap would take the arguments for its own.
const files = process.argv.splice(2);
const { default: t } = await import("tap");

// A teardown of the root test would make tap end it at the first pause.
const teardowns = [];
t.teardown = (act) => teardowns.push(act);
t.after = t.teardown;
for (const hook of ["beforeEach", "afterEach", "intercept", "capture", "chdir"]) {
  t[hook] = () => {
    throw new Error(`t.${hook} on the root test would affect other files; use it in a subtest`);
  };
}

// A file that ends the process or the root test would otherwise hide the files after it.
const unfinished = new Set(files);
process.on("exit", () => {
  if (unfinished.size === 0) return;
  console.log(`not ok - did not run: ${[...unfinished].join(", ")}`);
  process.exitCode = 1;
});

const sharedState = () => ({
  "the working directory": process.cwd(),
  "the environment": JSON.stringify(process.env),
  "the exit code": process.exitCode,
});

for (const file of files) {
  t.setTimeout(1_000 * Number(process.env.TAP_TIMEOUT ?? 30));
  // Subtests name their folders after this one. tap's default is the same for every file.
  t.testdirName = resolve(".tap/fixtures", `${process.pid}-${file.replaceAll(/[^\w.]/g, "-")}`);
  const before = { count: t.count, state: sharedState(), cpu: process.cpuUsage() };
  const start = performance.now();
  t.comment(file);
  await import(pathToFileURL(file).href).catch((error) => t.error(error, `${file} threw`));
  if (!t.idle) t.fail(`${file} did not await its tests`);
  if (t.count > before.count) unfinished.delete(file);
  for (const act of teardowns.splice(0).reverse()) await act();
  for (const [what, value] of Object.entries(sharedState())) {
    if (value !== before.state[what]) t.fail(`${file} changed ${what}`);
  }
  const { user, system } = process.cpuUsage(before.cpu);
  const took = Math.round(performance.now() - start);
  t.comment(`${file} took ${took} ms, with ${Math.round((user + system) / 1_000)} ms of CPU time`);
  // The next file may compute for seconds without letting the pipe drain.
  await new Promise((resolve) => process.stdout.write("", resolve));
}
