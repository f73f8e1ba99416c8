/** `faultline up`: prints how to use the cluster, then its status until it stops. */
import { shortPath } from "../../harness/command-line.ts";
import { type UpOptions, withCluster } from "../live/up.ts";
import { renderCluster, statusPrinter } from "./cluster-text.ts";
import { progressTo } from "./progress.ts";
import { type Shell, STATUS } from "./shell.ts";

/** @returns the exit status: 0 after `down`, 130 after Ctrl-C */
export async function upCommand(options: UpOptions, shell: Shell): Promise<number> {
  const onProgress = progressTo(shell, { isQuiet: false });
  const onError = (message: string): void => shell.err(`${message}\n`);
  await withCluster(options, { ...shell, onProgress, onError }, async (service) => {
    const status = service.status();
    const place = { ...options, runDir: shortPath(status.runDir, shell.cwd) };
    if (!options.controller) shell.out(renderCluster(status, place, shell.outScreen));
    await service.run(shell.signal, statusPrinter(shell.out, shell.outScreen));
  });
  return shell.signal.aborted ? STATUS.interrupted : STATUS.done;
}
