/** Explains a `--workload` that is the input of another tool, before Node fails to import it. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { quoted } from "../../../harness/support/command-line.ts";
import { MIB } from "../../../harness/support/input/text-file.ts";
import { readOrEmpty } from "../../../harness/support/read-or-empty.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";

const INIT = "faultline init --guest ./compose.yml --workload";
const K6_IMPORT = /^\s*(?:import\b[^;'"]*|\}\s*from\s*)["']k6(?:\/[\w/-]+)?["']/m;
const OPENAPI = /^["']?(?:openapi|swagger)["']?\s*:|"(?:openapi|swagger)"\s*:\s*"\d/m;
const LOOKED_AT_MIB_MAX = 32;

/** @throws UsageError */
export function refuseForeignWorkload(workload: string, command: string, cwd: string): void {
  if (workload.includes("://")) return;
  const refusal = (what: string, hint: string): UsageError =>
    new UsageError(`${workload} is ${what}`, `${hint} See docs/guides/recording.md.`);
  if (/\.har(\.gz)?$/i.test(workload) && command !== "init")
    throw refusal(
      `a recording, which ${command} does not send`,
      `Turn it into request files: ${INIT} ${quoted(workload)}.`,
    );
  if (/\.zip$/i.test(workload))
    throw refusal("an archive", "Let Playwright record to a path that ends in .har.");
  const record = (client: string): string =>
    `Record ${client} as a HAR file, and run ${INIT} ./session.har.`;
  const path = resolve(cwd, workload);
  if (/\.[cm]?[jt]s$/i.test(workload) && K6_IMPORT.test(textOf(path)))
    throw refusal(
      "a k6 script, which Faultline cannot run",
      record("one iteration with mitmproxy"),
    );
  if (!/\.(json|ya?ml)$/i.test(workload)) return;
  if (OPENAPI.test(textOf(path)))
    throw refusal("an OpenAPI file, which has no login or values to send", record("a session"));
  throw refusal("no request file or recording", "The name of a recording must end in .har.");
}

/** Empty unless it is a plain file of a moderate size. */
function textOf(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats?.isFile() && stats.size <= LOOKED_AT_MIB_MAX * MIB ? readOrEmpty(path) : "";
}
