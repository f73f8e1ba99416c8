/** Operator commands, such as `migrate`, on a live cluster. */
import { EXIT_STATUS } from "../../harness/check/verdict.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { type ClusterOptions, connect } from "./cluster-commands.ts";
import { UsageError } from "./failure.ts";
import { type Shell, STATUS } from "./shell.ts";

export async function operatorCommand(
  fields: Readonly<Record<string, unknown>>,
  options: ClusterOptions & { readonly host?: string | undefined },
  shell: Shell,
): Promise<number> {
  const asked = { host: options.host ?? null, fields };
  const view = await connect(options, shell).ask("operator", asked);
  const isDone = view.proof?.hasBitten === true;
  if (options.json) shell.out(`${canonicalJson(view, 2)}\n`);
  else shell.out(`${view.proof?.why ?? "no answer"}\n`);
  return isDone ? STATUS.done : EXIT_STATUS.fail;
}

/** @throws UsageError for a VM that the cluster does not have */
export async function vmCommand(
  vm: string,
  fields: Readonly<Record<string, unknown>>,
  options: ClusterOptions,
  shell: Shell,
): Promise<number> {
  const { name, vm: own } = await connect(options, shell).ask("status", {});
  if (vm !== own) {
    throw new UsageError(`${name} has no VM "${vm}"`, `Its VM is ${own}.`);
  }
  return operatorCommand(fields, { ...options, host: "active" }, shell);
}
