/**
 * npx and `npm run` start a command through `sh -c` and forward signals only to that shell.
 * Some shells (dash) exit without passing them on, which would leave a cluster running.
 */

const POLL_MS = 100;
const STARTS_FAULTLINE = /(^|[\s/])(faultline|cli\/bin\.js|\.config\/start\.mjs)(\s|$)/;
/** A script such as `faultline up &` is meant to outlive its shell. */
const DETACHES = /(?<![&>])&(?!&)|\b(nohup|setsid)\b/;

/** If npm started this process in the foreground, calls `onGone` when npm's shell exits. */
export function watchLauncher(env: NodeJS.ProcessEnv, onGone: () => void): void {
  const script = env["npm_lifecycle_script"]?.replaceAll(/["']/g, "") ?? "";
  if (!STARTS_FAULTLINE.test(script) || DETACHES.test(script)) return;
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    onGone();
  }, POLL_MS).unref();
}
