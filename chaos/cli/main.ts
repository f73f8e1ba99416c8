/**
 * The entry point of the `faultline` command. Only this file reads the process's arguments,
 * environment, terminal and signals. Commands get them through a `Shell`.
 */
import { readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { watchLauncher } from "../../harness/bed/process/launcher.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { runnerCommandFilter } from "../../reports/support/runner-commands.ts";
import type { Screen } from "../../reports/support/screen.ts";
import { runProgram } from "./program.ts";
import { reportFailure } from "./shared/failure.ts";
import { type Shell, STATUS } from "./shared/shell.ts";

const WIDTH = { narrowest: 60, widest: 100, unknown: 80 } as const;
/** How long open handles may keep the process alive after its command has ended. */
const LINGER_MS = { finished: 2_000, interrupted: 200 } as const;

function screenOf(stream: NodeJS.WriteStream): Screen {
  const { NO_COLOR: noColour = "", TERM: term = "" } = process.env;
  const isTty = stream.isTTY;
  const columns = isTty ? stream.columns : WIDTH.unknown;
  const width = Math.min(WIDTH.widest, Math.max(WIDTH.narrowest, columns));
  return {
    width,
    messageWidth: Math.max(WIDTH.narrowest, Number(process.env["COLUMNS"]) || width),
    colour: isTty && noColour === "" && term !== "dumb",
    isTty,
    ...(isOnPath() ? { program: "faultline" } : {}),
  };
}

/**
 * Whether the user can type `faultline` without `npx`. Under npm and npx the answer is no, because
 * they add a folder to PATH that the user's shell does not have.
 */
function isOnPath(): boolean {
  const { PATH: path = "", npm_command: npm } = process.env;
  const folders = npm === undefined ? path.split(delimiter) : [];
  return folders.some((folder) => join(folder, "faultline") === process.argv[1]);
}

/** Drops output to a closed pipe, so that the run still finishes. */
function writerOf(stream: NodeJS.WriteStream): (text: string) => void {
  stream.on("error", () => undefined);
  const withoutCommands = runnerCommandFilter();
  return (text) => {
    stream.write(withoutCommands(text));
  };
}

function versionIn(root: string): string {
  const content: unknown = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const isPackage = typeof content === "object" && content !== null && "version" in content;
  return isPackage ? String(content.version) : "unknown";
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const interruption = new AbortController();
for (const name of SIGNALS) {
  process.on(name, () => {
    // A second signal skips the teardown. Child processes exit when their parent does.
    if (interruption.signal.aborted) process.exit(STATUS.interrupted);
    interruption.abort();
    process.stderr.write("interrupted: shutting down (interrupt again to exit at once)\n");
  });
}
watchLauncher(process.env, () => {
  if (!interruption.signal.aborted) process.kill(process.pid, "SIGTERM");
});

const root = packageRoot();
const shell: Shell = {
  env: process.env,
  cwd: process.cwd(),
  packageRoot: root,
  out: writerOf(process.stdout),
  err: writerOf(process.stderr),
  commandRunner: (text) => void process.stderr.write(text),
  outScreen: screenOf(process.stdout),
  errScreen: screenOf(process.stderr),
  signal: interruption.signal,
  exitOnSignal() {
    for (const name of SIGNALS) process.removeAllListeners(name);
  },
};

function crash(error: unknown): never {
  reportFailure(error, shell);
  // Never exit with Node's default of 1, which means that the system under test failed.
  process.exit(STATUS.crashed);
}
process.on("uncaughtException", crash);
process.on("unhandledRejection", crash);

process.exitCode = await runProgram(process.argv.slice(2), versionIn(root), shell);
setTimeout(
  () => process.exit(),
  LINGER_MS[shell.signal.aborted ? "interrupted" : "finished"],
).unref();
