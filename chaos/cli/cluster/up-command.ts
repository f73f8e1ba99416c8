/** `faultline up`: prints how to use the cluster, then its status until it stops. */

import { shortPath } from "../../../harness/support/command-line.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { loadSystem, systemOf } from "../../../harness/systems/registry.ts";
import { loadGuest } from "../../../harness/systems/vm/guests/registry.ts";
import { startConsole } from "../../live/console/console.ts";
import { type UpOptions, withCluster } from "../../live/up.ts";
import { progressTo } from "../shared/progress.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { renderCluster, statusPrinter } from "./cluster-text.ts";

/** @returns the exit status: 0 after `down`, 130 after Ctrl-C */
export async function upCommand(
  given: UpOptions & { readonly console?: number | true },
  shell: Shell,
): Promise<number> {
  const port = given.console === true ? 0 : given.console;
  const system = given.system === undefined ? undefined : await loadSystem(given.system, shell.cwd);
  if (system !== undefined && systemOf({ system }).level !== 0) {
    throw new UsageError(
      "up --system is for adapters",
      "Use --level 1 for a pool, and 2 or 3 for a pair.",
    );
  }
  if (system !== undefined && port !== undefined) {
    throw new UsageError(
      `${given.system} does not support --console`,
      "Use faultline status --watch.",
    );
  }
  // The console's distance slider needs two sites.
  const sites = port === undefined ? {} : ({ sites: "two" } as const);
  const guest = await loadGuest(given.guest, shell.cwd);
  const options: UpOptions = { ...sites, ...given, system, guest };
  const onProgress = progressTo(shell, { isQuiet: false });
  const onError = (message: string): void => shell.err(`${message}\n`);
  let consoleUrl: string | null = null;
  await withCluster(options, { ...shell, onProgress, onError }, async (service) => {
    const stopConsole =
      port === undefined ? undefined : await startConsole(service, port, consoleUrl);
    consoleUrl = service.consoleUrl;
    const status = service.status();
    const place = { ...options, consoleUrl, runDir: shortPath(status.runDir, shell.cwd) };
    if (!options.controller) shell.out(renderCluster(status, place, shell.outScreen));
    else if (consoleUrl !== null) onProgress("for the web console's link, run: faultline console");
    await service.run(shell.signal, statusPrinter(shell.out, shell.outScreen)).finally(stopConsole);
  });
  return shell.signal.aborted ? STATUS.interrupted : STATUS.done;
}
