/* c8 ignore start */
/** Builds before `npx tap`. `faultline suite` also starts tap, but is itself running from dist/. */
import { spawnSync } from "node:child_process";

if (process.env.FAULTLINE_OUT === undefined) {
  // tap adds its module hooks to every child's environment, and the compiler fails under them.
  const build = ["-u", "NODE_OPTIONS", process.execPath, ".config/build.mjs"];
  process.exitCode = spawnSync("env", build, { stdio: "inherit" }).status ?? 1;
}
