/** Operator commands, such as `migrate`, on a live cluster. */
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { UsageError } from "../shared/failure.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { hintLines } from "./alert-text.ts";
import { type ClusterOptions, connect } from "./cluster-commands.ts";
import { placeOf } from "./place.ts";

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
export async function requireVm(vm: string, options: ClusterOptions, shell: Shell): Promise<void> {
  const status = await (await connect(options, shell)).ask("status", {});
  const names = status.vms?.map((it) => it.vm) ?? [status.vm];
  if (names.includes(vm)) return;
  const hint = `Its ${names.length === 1 ? "VM is" : "VMs are"} ${names.join(", ")}.`;
  throw new UsageError(`${status.name} has no VM "${vm}"`, hint);
}
