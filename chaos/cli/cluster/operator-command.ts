/**
 * Sends operator commands, such as `migrate`, to a running cluster and prints the outcome. The
 * reply has the same shape as that of a fault: `proof.hasBitten` means that the command took
 * effect.
 */

import { pause } from "../../../harness/bed/process/deadline.ts";
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Level } from "../../plan/system.ts";
import { commandAt } from "../../uses/cluster/commands.ts";
import { progressTo } from "../shared/progress.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { hintLines } from "./alert-text.ts";
import { type ClusterOptions, connect } from "./cluster-commands.ts";
import { placeOf } from "./place.ts";
import { vmState } from "./vm-text.ts";

export async function operatorCommand(
  fields: Readonly<Record<string, unknown>>,
  options: ClusterOptions & {
    readonly host?: string | undefined;
    readonly vm?: string | undefined;
  },
  shell: Shell,
): Promise<number> {
  const asked = { host: options.host ?? null, fields: { ...fields, vm: options.vm } };
  const view = await (await connect(options, shell)).ask("operator", asked);
  const isDone = view.proof?.hasBitten === true;
  if (options.json) shell.out(`${canonicalJson(view, 2)}\n`);
  else shell.out(`${view.proof?.why ?? "no answer"}\n`);
  if (!options.json && view.hint !== undefined)
    shell.out(
      `${hintLines(view.hint, shell.outScreen.width, placeOf(options, shell)).join("\n")}\n`,
    );
  if (view.proof?.isInProgress === true) return EXIT_STATUS.unknown;
  return isDone ? STATUS.done : EXIT_STATUS.fail;
}

/** @throws UsageError for a VM that the cluster does not have */
export async function vmCommand(
  vm: string,
  fields: Readonly<Record<string, unknown>>,
  options: ClusterOptions,
  shell: Shell,
): Promise<number> {
  await requireVm(vm, options, shell);
  return operatorCommand(fields, { ...options, host: "active", vm }, shell);
}

/** @throws UsageError for a VM that the cluster does not have */
async function requireVm(vm: string, options: ClusterOptions, shell: Shell): Promise<void> {
  const status = await (await connect(options, shell)).ask("status", {});
  const names = status.vms?.map((vm) => vm.vm) ?? [status.vm];
  if (names.includes(vm)) return;
  const hint = `Its ${names.length === 1 ? "VM is" : "VMs are"} ${names.join(", ")}.`;
  throw new UsageError(`${status.name} has no VM "${vm}"`, hint);
}

/**
 * Changes a VM's protection level. Between Levels 2 (mirrored disk) and 3 (lockstep) the VM keeps
 * running. A change to or from Level 1 (a pool of hosts with shared storage) restarts it.
 */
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

const POLL_MS = 50;
/** How long a pair that is in sync gets to become redundant. A fault may keep it from that. */
const REDUNDANT_WITHIN_MS = 5_000;

/** Starts copying an unprotected VM to the other host. With `--wait`, prints the progress. */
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

/**
 * Prints progress until the copy is complete. Ctrl-C ends the wait but not the copy. The wait fails
 * if someone runs `unprotect` meanwhile.
 */
async function followCopy(vm: string, options: ClusterOptions, shell: Shell): Promise<number> {
  const cluster = await connect(options, shell);
  const onProgress = progressTo(shell, { isQuiet: false });
  let shown = "";
  let copyingAt = performance.now();
  while (!shell.signal.aborted) {
    // The hosts may report their new state only after the command's reply.
    await pause(POLL_MS);
    const { vms, others } = await cluster.ask("status", {});
    const status = vms?.find((status) => status.vm === vm);
    if (status === undefined) return EXIT_STATUS.fail;
    if (vmState(status) !== shown) onProgress(`${vm}: ${vmState(status)}`);
    shown = vmState(status);
    // Without a quorum service (q1, q2), a pair gets no further than being in sync.
    const hasQuorum = others.some(({ name, alive }) => alive && name.startsWith("q"));
    if (status.redundant || (status.inSync === true && !hasQuorum)) return STATUS.done;
    if (status.inSync !== true) copyingAt = performance.now();
    else if (performance.now() - copyingAt > REDUNDANT_WITHIN_MS) return STATUS.done;
    if (status.hosts.every(({ derived }) => derived === "unprotected")) return EXIT_STATUS.fail;
  }
  return STATUS.interrupted;
}
