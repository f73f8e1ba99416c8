/** `fault` and `heal` on a live cluster. */
import { canonicalJson } from "../../../harness/record/json.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { wrap } from "../../../reports/support/screen.ts";
import { describeFaults } from "../../faults/registry.ts";
import { faultFields } from "../../run/timeline/by-hand.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { type ClusterOptions, connect } from "./cluster-commands.ts";
import { commandFor, faultLine } from "./cluster-text.ts";

export interface FaultOptions extends ClusterOptions {
  readonly vm?: string | undefined;
  readonly on?: string | undefined;
  /** Unit: milliseconds; undefined: until it is healed. */
  readonly for?: number | undefined;
  readonly way?: string | undefined;
  readonly channels?: string | undefined;
  readonly latency?: number | undefined;
  readonly jitter?: number | undefined;
  readonly rate?: number | undefined;
  readonly loss?: number | undefined;
  readonly down?: number | undefined;
  readonly up?: number | undefined;
  readonly first?: string | undefined;
  readonly secondAfter?: number | undefined;
  readonly cut?: string | undefined;
  readonly how?: string | undefined;
  readonly slow?: number | undefined;
  readonly replace?: boolean | undefined;
  readonly restart?: boolean | undefined;
  readonly blocks?: string | undefined;
  readonly place?: string | undefined;
  readonly by?: string | undefined;
  readonly percent?: string | undefined;
}

/** The flag for each field of a fault. */
const FAULT_FLAGS: Readonly<Record<string, string>> = {
  on: "--on",
  way: "--way",
  channels: "--channels",
  latencyMs: "--latency",
  jitterMs: "--jitter",
  rateKBps: "--rate",
  lossPercent: "--loss",
  downMs: "--down",
  upMs: "--up",
  first: "--first",
  secondAfterMs: "--second-after",
  cut: "--cut",
  how: "--how",
  slowMs: "--slow",
  replace: "--replace",
  restart: "--restart",
  blocks: "--blocks",
  place: "--place",
  byMs: "--by",
  percent: "--percent",
};

export async function faultCommand(
  fault: string,
  options: FaultOptions,
  shell: Shell,
): Promise<number> {
  if (fault === "list") {
    listFaults(options, shell);
    return STATUS.done;
  }
  const fields = {
    fault,
    on: options.on,
    vm: options.vm,
    way: options.way,
    channels: options.channels?.split(","),
    latencyMs: options.latency,
    jitterMs: options.jitter,
    rateKBps: options.rate,
    lossPercent: options.loss,
    downMs: options.down,
    upMs: options.up,
    first: options.first,
    secondAfterMs: options.secondAfter,
    cut: options.cut,
    how: options.how ?? (options.slow === undefined ? undefined : "slow"),
    slowMs: options.slow,
    replace: options.replace,
    restart: options.restart,
    blocks: options.blocks,
    place: options.place,
    byMs: options.by,
    percent: options.percent,
  };
  const given = Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  );
  const asked = { fields: given, forMs: options.for ?? null };
  const view = await connect(options, shell).ask("fault", asked);
  if (options.json) shell.out(`${canonicalJson(view, 2)}\n`);
  else {
    const heal = commandFor(`heal ${view.id}`, options.out);
    const end = view.forMs === null ? `until: ${heal}` : `for ${view.forMs} ms`;
    shell.out(`#${view.id}  ${view.fault} of ${view.target}, ${end}\n`);
  }
  return STATUS.done;
}

function listFaults({ json }: ClusterOptions, shell: Shell): void {
  const faults = describeFaults().map(({ fault, summary }) => {
    return { fault, summary, takes: faultFields(fault) };
  });
  if (json) {
    shell.out(`${canonicalJson({ schema: RECORD_SCHEMA, faults }, 2)}\n`);
    return;
  }
  const margin = " ".repeat(18);
  for (const { fault, summary, takes } of faults) {
    const flags = takes.flatMap((field) => FAULT_FLAGS[field] ?? []).join(" ");
    const [first = "", ...rest] = wrap(summary, shell.outScreen.width - margin.length);
    const lines = [`  ${fault.padEnd(16)}${first}`, ...[...rest, flags].map((it) => margin + it)];
    shell.out(`${lines.join("\n")}\n`);
  }
}

export async function healCommand(
  id: number | null,
  options: ClusterOptions,
  shell: Shell,
): Promise<number> {
  const healed = await connect(options, shell).ask("heal", { id });
  if (options.json) shell.out(`${canonicalJson({ healed }, 2)}\n`);
  else if (healed.length === 0) shell.out("no faults to heal\n");
  else shell.out(`${healed.map(faultLine).join("\n")}\n`);
  return STATUS.done;
}
