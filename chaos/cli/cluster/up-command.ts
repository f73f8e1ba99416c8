/** `faultline up`: prints how to use the cluster, then its status until it stops. */

import { isNative } from "../../../harness/guests/guest.ts";
import { guestOf, loadGuest } from "../../../harness/guests/registry.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { expandSystemFlags, loadSystem, systemOf } from "../../../harness/systems/registry.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import { refuseCommandInSetup } from "../../../harness/workload/requests/commands/uses.ts";
import { requestFileAt } from "../../../harness/workload/requests/syntax/file.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { requireHostsOf } from "../../plan/load.ts";
import { withCommandsAt } from "../../uses/cluster/commands.ts";
import { startConsole } from "../../uses/cluster/console/console.ts";
import { probeClientOf } from "../../uses/cluster/console/latency-probe.ts";
import { type UpOptions, withCluster } from "../../uses/cluster/up.ts";
import { progressTo } from "../shared/progress.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { printSkippedReads } from "../shared/workload-notes.ts";
import { renderCluster, statusPrinter } from "./cluster-text.ts";
import { placeOf } from "./place.ts";

/** @returns the exit status: 0 after `down`, 130 after Ctrl-C */
export async function upCommand(
  typed: UpOptions & { readonly console?: number | true; readonly workload?: string | undefined },
  shell: Shell,
): Promise<number> {
  const given = expandSystemFlags(typed);
  const port = given.console === true ? 0 : given.console;
  const system = given.system === undefined ? undefined : await loadSystem(given.system, shell.cwd);
  if (system !== undefined && systemOf({ system }).servers === undefined) {
    throw new UsageError(
      "up --system is for adapters",
      "Use --level 1 for a pool, and 2 or 3 for a pair.",
    );
  }
  const guest = await loadGuest(given.guest, shell.cwd);
  if (given.workload !== undefined) requireProbedUrl(given.workload, { system, guest }, port);
  const file = traitsOf(given.workload).requests
    ? await loadWorkload(given.workload, shell.cwd)
    : undefined;
  if (system !== undefined)
    printSkippedReads(file, { who: "the console", runsSetup: false }, shell);
  else if (file !== undefined) refuseCommandInSetup(requestFileAt(file), "a live cluster");
  // The console's distance slider needs two sites. Other systems place their own nodes.
  const sites = port === undefined || system !== undefined ? {} : ({ sites: "two" } as const);
  // The console sends the requests to a system without VMs.
  const requestFile = system === undefined ? file : undefined;
  const options: UpOptions = { ...sites, ...given, system, guest, requestFile };
  const place = placeOf(
    { ...given, cluster: given.name === "demo" ? undefined : given.name },
    shell,
  );
  const progress = progressTo(shell, { isQuiet: false });
  const onProgress = (line: string): void => progress(withCommandsAt(line, place));
  const onError = (message: string): void => shell.err(`${message}\n`);
  let consoleUrl: string | null = null;
  await withCluster(options, { ...shell, onProgress, onError }, async (service, spec) => {
    if (file !== undefined) requireHostsOf(file, spec);
    const client =
      requestFile === undefined
        ? probeClientOf(service.rig, spec, file ?? given.workload)
        : undefined;
    if (requestFile !== undefined)
      onProgress(`sending the write of ${given.workload} every second`);
    const stopConsole =
      port === undefined
        ? undefined
        : await startConsole(service, port, consoleUrl, { place, client });
    consoleUrl = service.consoleUrl;
    const status = service.status();
    for (const { vm, level } of status.vms ?? []) {
      const started = service.rig.vmLevels?.[vm] ?? level;
      if (level !== null && level !== started)
        onProgress(
          `${vm} keeps Level ${level}, set by command. To undo that: \`faultline level ${vm} ${started}\``,
        );
    }
    const runDir = shortPath(status.runDir, shell.cwd);
    const failureTimeoutMs = systemOf(spec).vms?.failureTimeoutMs(spec);
    const banner = {
      ...options,
      guest: service.guest,
      consoleUrl,
      runDir,
      place,
      failureTimeoutMs,
    };
    if (!options.controller) shell.out(renderCluster(status, banner, shell.outScreen));
    else if (consoleUrl !== null) onProgress("for the web console's link, run `faultline console`");
    const print = statusPrinter(shell.out, shell.outScreen, place, shell.startedAt);
    await service.run(shell.signal, print).finally(stopConsole);
  });
  return shell.signal.aborted ? STATUS.interrupted : STATUS.done;
}

/**
 * Refuses a `--workload` that `up` would not use. The cluster sends a request file to a native
 * guest. The web console sends a URL, and the requests to a compose file's services.
 * `expandSystemFlags` has already turned the URL of any other protocol into a system option.
 */
function requireProbedUrl(
  workload: string,
  target: Pick<UpOptions, "system" | "guest">,
  consolePort?: number,
): void {
  const isFile = traitsOf(workload).requests !== undefined;
  const isHttp = isFile || (/^https?:\/\//i.test(workload) && URL.canParse(workload));
  const hasProgram = isNative(guestOf(target));
  if (isFile && hasProgram) return;
  const isServer = hasProgram || systemOf(target).stack !== undefined;
  if (isHttp && isServer && consolePort !== undefined) return;
  if (hasProgram)
    throw new UsageError(
      "up --workload takes a .http file, or a URL with --console, which requests it",
      "Example: --guest ./my-app.mjs --workload ./requests.http",
    );
  throw new UsageError(
    "up --workload takes a URL or a .http file that the console of a compose file measures",
    "Example: --system ./docker-compose.yml --console --workload http://app:8080/orders",
  );
}
