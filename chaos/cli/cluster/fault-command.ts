/** The commands `fault` and `heal`, which inject and end faults on a running cluster. */
import { canonicalJson } from "../../../harness/record/json.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { wrap } from "../../../reports/support/screen.ts";
import { describeFaults } from "../../faults/registry.ts";
import { commandAt } from "../../uses/cluster/commands.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { type ClusterOptions, connect } from "./cluster-commands.ts";
import { faultLine } from "./cluster-text.ts";
import { fieldsOfFlags, flagsOf } from "./fault-flags.ts";
import { placeOf } from "./place.ts";

export interface FaultOptions extends ClusterOptions {
  readonly vm?: string | undefined;
  readonly option?: Readonly<Record<string, string>> | undefined;
  readonly on?: string | undefined;
  /** The fault's duration in milliseconds. Undefined: it lasts until it is healed. */
  readonly for?: number | undefined;
}

export async function faultCommand(
  fault: string,
  options: FaultOptions,
  shell: Shell,
): Promise<number> {
  if (fault === "list") {
    listFaults(options, shell);
    return STATUS.done;
  }
  const fields = { fault, on: options.on, vm: options.vm, ...fieldsOfFlags(options) };
  const given = Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  );
  const asked = { fields: { ...options.option, ...given }, forMs: options.for ?? null };
  const view = await (await connect(options, shell)).ask("fault", asked);
  if (options.json) shell.out(`${canonicalJson(view, 2)}\n`);
  else {
    const heal = commandAt(`heal ${view.id}`, placeOf(options, shell));
    const end = view.forMs === null ? `until: ${heal}` : `for ${view.forMs} ms`;
    shell.out(`#${view.id}  ${view.fault} of ${view.target}, ${end}\n`);
  }
  return STATUS.done;
}

function listFaults({ json }: ClusterOptions, shell: Shell): void {
  const faults = describeFaults().map(({ fault, summary, takes }) => ({ fault, summary, takes }));
  if (json) {
    shell.out(`${canonicalJson({ schema: RECORD_SCHEMA, faults }, 2)}\n`);
    return;
  }
  const margin = " ".repeat(18);
  for (const { fault, summary } of faults) {
    const flags = flagsOf(fault).join(" ");
    const [first = "", ...rest] = wrap(summary, shell.outScreen.width - margin.length);
    const lines = [
      `  ${fault.padEnd(16)}${first}`,
      ...[...rest, flags].map((line) => margin + line),
    ];
    shell.out(`${lines.join("\n")}\n`);
  }
}

export async function healCommand(
  id: number | null,
  options: ClusterOptions,
  shell: Shell,
): Promise<number> {
  const healed = await (await connect(options, shell)).ask("heal", { id });
  if (options.json) shell.out(`${canonicalJson({ healed }, 2)}\n`);
  else if (healed.length === 0) shell.out("no faults to heal\n");
  else shell.out(`${healed.map(faultLine).join("\n")}\n`);
  return STATUS.done;
}
