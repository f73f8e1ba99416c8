/**
 * The paths in Faultline's image that users' faultline.yml files name. Such a file outlives the
 * release that wrote it, so no path may leave this table. The build writes a forwarder at each path,
 * and a program that moves changes only its line here.
 */
import { posix } from "node:path";

const GUEST = "harness/guests/compose";
const CHECK = `${GUEST}/check/main.js`;
const SET_UP = `${GUEST}/scripts/set-up.sh`;
const HOST = `${GUEST}/scripts/host.sh`;

/** Each program by the path that runs it. Both are below dist/. */
const ENTRY_POINTS = {
  "bin/entry/check.js": CHECK,
  "bin/entry/set-up.sh": SET_UP,
  "bin/entry/host.sh": HOST,
  // Release 0.10.0.
  "harness/systems/compose-guest/check/main.js": CHECK,
  "harness/systems/compose-guest/scripts/set-up.sh": SET_UP,
  "harness/systems/compose-guest/scripts/host.sh": HOST,
  // Release 0.9.0 and earlier.
  "harness/systems/vm/guests/service/check/main.js": `${GUEST}/check/outdated.js`,
};

function forwarderOf(path, program) {
  const target = posix.relative(posix.dirname(path), program);
  if (path.endsWith(".js")) return `import "${target}";\n`;
  const shell = program === HOST ? "busybox sh" : "sh";
  return `exec ${shell} "\${0%/*}/${target}" "$@"\n`;
}

/** The text of each forwarder, by its path below dist/. */
export const FORWARDERS = new Map(
  Object.entries(ENTRY_POINTS).map(([path, program]) => [path, forwarderOf(path, program)]),
);
