/** `faultline protect`: starts the copy, and with `--wait` follows it. */

import { pause } from "../../../harness/bed/process/deadline.ts";
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { commandAt } from "../../live/commands.ts";
import { progressTo } from "../shared/progress.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { type ClusterOptions, connect } from "./cluster-commands.ts";
import { vmCommand } from "./operator-command.ts";
import { placeOf } from "./place.ts";
import { vmState } from "./vm-text.ts";

const POLL_MS = 50;

export async function protectCommand(
  vm: string,
  options: ClusterOptions & { readonly level: string; readonly wait: boolean },
  shell: Shell,
): Promise<number> {
  const fields = { operator: "protect", level: Number(options.level) };
  const status = await vmCommand(vm, fields, options, shell);
  if (status !== STATUS.done) return status;
  if (options.wait) return followCopy(vm, options, shell);
  if (!options.json)
    shell.out(`progress: ${commandAt("status --watch", placeOf(options, shell))}\n`);
  return STATUS.done;
}

/** Ctrl-C ends only the wait. An `unprotect` from elsewhere makes it fail. */
async function followCopy(vm: string, options: ClusterOptions, shell: Shell): Promise<number> {
  const cluster = await connect(options, shell);
  const onProgress = progressTo(shell, { isQuiet: false });
  let shown = "";
  while (!shell.signal.aborted) {
    // The hosts' own reports may trail the reply.
    await pause(POLL_MS);
    const status = (await cluster.ask("status", {})).vms?.find((it) => it.vm === vm);
    if (status === undefined) return EXIT_STATUS.fail;
    if (vmState(status) !== shown) onProgress(`${vm}: ${vmState(status)}`);
    shown = vmState(status);
    if (status.redundant) return STATUS.done;
    if (status.hosts.every(({ derived }) => derived === "unprotected")) return EXIT_STATUS.fail;
  }
  return STATUS.interrupted;
}
