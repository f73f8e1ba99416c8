/** Runs several test files in one process, which loads tap and warms up the code only once. */
import { pathToFileURL } from "node:url";

// tap names its fixture folders after the arguments, so they are removed before it loads.
const files = process.argv.splice(2);
const { default: t } = await import("tap");
const { tuneV8 } = await import("../dist/harness/bed/sim/tune-v8.js");
tuneV8();

// A teardown of the root test would make tap end it at the first pause.
const teardowns = [];
t.teardown = (act) => teardowns.push(act);

// A file that ends the process or the root test would otherwise hide the files after it.
const unfinished = new Set(files);
process.on("exit", () => {
  if (unfinished.size === 0) return;
  console.log(`not ok - did not run: ${[...unfinished].join(", ")}`);
  process.exitCode = 1;
});

for (const file of files) {
  // The timeout applies to each file.
  t.setTimeout(1_000 * Number(process.env.TAP_TIMEOUT ?? 30));
  const before = t.count;
  t.comment(file);
  await import(pathToFileURL(file).href).catch((error) => t.error(error, `${file} threw`));
  if (t.count > before) unfinished.delete(file);
  for (const act of teardowns.splice(0).reverse()) await act();
}
