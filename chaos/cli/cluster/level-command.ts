/**
 * `faultline level`. Between Levels 2 and 3 the VM keeps running; to or from Level 1 it restarts.
 */
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import type { Level } from "../../plan/system.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { type ClusterOptions, connect } from "./cluster-commands.ts";
import { requireVm, vmCommand } from "./operator-command.ts";

export async function levelCommand(
  vm: string,
  level: Level,
  options: ClusterOptions,
  shell: Shell,
): Promise<number> {
  const cluster = await connect(options, shell);
  const { level: before } = await cluster.ask("status", {});
  if (before !== 1 && level !== 1)
    return vmCommand(vm, { operator: "level", level }, options, shell);
  await requireVm(vm, options, shell);
  const restarted = before !== level;
  if (restarted) {
    await cluster.ask("restart-at-level", { level });
    shell.err(`restarting ${vm} at Level ${level}: its clients are disconnected\n`);
    await cluster.untilRestarted(shell.signal);
    if (shell.signal.aborted) return STATUS.interrupted;
  }
  const after = await (await connect({ ...options, cluster: cluster.file.name }, shell)).ask(
    "status",
    {},
  );
  const isDone = !restarted || (after.level === level && after.hosts.some(({ runs }) => runs));
  const done = restarted
    ? `was restarted at Level ${level}, with its data`
    : "is already at Level 1";
  const why = `${vm} ${isDone ? done : `does not run at Level ${level}: see the output of faultline up`}`;
  const document = { vm, level: after.level, restarted, proof: { hasBitten: isDone, why } };
  shell.out(`${options.json ? canonicalJson(document, 2) : why}\n`);
  return isDone ? STATUS.done : EXIT_STATUS.fail;
}
