/** Commands that look at, break, mend and end a cluster that `faultline up` keeps. */
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { EXIT_STATUS } from "../../harness/check/verdict.ts";
import {
  type ClusterFile,
  clusterFolder,
  findCluster,
  readClusters,
} from "../../harness/cluster/cluster-file.ts";
import type { ClusterStatus, ControlRequest, FaultView } from "../../harness/cluster/control.ts";
import { askCluster } from "../../harness/cluster/control-client.ts";
import { HarnessError } from "../../harness/errors.ts";
import { pause } from "../../harness/process/deadline.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { type CheckResult, RECORD_SCHEMA } from "../../harness/record/types.ts";
import { wrap } from "../../reports/screen.ts";
import { describeRealFaults } from "../faults/registry.ts";
import { faultFields } from "../timeline/by-hand.ts";
import { commandFor, drawAgain, faultLine, renderHosts, statusLines } from "./cluster-text.ts";
import { UsageError } from "./failure.ts";
import { type Shell, STATUS } from "./shell.ts";

export interface ClusterOptions {
  /** Undefined: the only one that runs. */
  readonly cluster?: string | undefined;
  readonly out: string;
  readonly json: boolean;
}

const LOOK_EVERY_MS = 500;
/** An idle machine needs well under a second, one with a load of 30 some 5 s. */
const GONE_WITHIN_MS = 20_000;
const GONE_POLL_MS = 20;
const TAIL_BYTES = 65_536;

function find({ cluster, out }: ClusterOptions, { cwd }: Shell): ClusterFile {
  return findCluster(clusterFolder(resolve(cwd, out)), cluster ?? null);
}

/** What the cluster answers is what it is asked for: both are this program. */
async function ask<Value>(cluster: ClusterFile, asked: ControlRequest): Promise<Value> {
  return (await askCluster(cluster, asked)) as Value;
}

export async function downCommand(options: ClusterOptions, shell: Shell): Promise<number> {
  const cluster = find(options, shell);
  const folder = clusterFolder(resolve(shell.cwd, options.out));
  await ask<null>(cluster, { op: "down" });
  const deadline = performance.now() + GONE_WITHIN_MS;
  while (readClusters(folder).some(({ pid }) => pid === cluster.pid)) {
    if (performance.now() > deadline) {
      const message = `cluster ${cluster.name} did not stop within ${GONE_WITHIN_MS} ms`;
      throw new HarnessError("LEFTOVERS", message, {
        hint: `Kill process ${cluster.pid}; the cluster's other processes exit with it.`,
      });
    }
    await pause(GONE_POLL_MS);
  }
  if (!options.json) shell.out(`cluster ${cluster.name} has ended\n`);
  return STATUS.done;
}

export async function statusCommand(
  options: ClusterOptions & { readonly watch: boolean },
  shell: Shell,
): Promise<number> {
  const cluster = find(options, shell);
  const { out, outScreen, signal } = shell;
  const { watch } = options;
  let height = 0;
  let shown = "";
  for (;;) {
    const status = await ask<ClusterStatus>(cluster, { op: "status" });
    if (options.json)
      out(`${canonicalJson({ ...status, schema: RECORD_SCHEMA }, watch ? 0 : 2)}\n`);
    else if (!watch || outScreen.isTty) {
      const lines = statusLines(status, outScreen);
      out(watch ? drawAgain(lines, height) : `${lines.join("\n")}\n`);
      height = lines.length;
    } else if (renderHosts(status) !== shown) {
      shown = renderHosts(status);
      out(`${(status.now / 1_000_000).toFixed(1).padStart(7)} s  ${shown}\n`);
    }
    if (!watch) return STATUS.done;
    await pause(LOOK_EVERY_MS);
    if (signal.aborted) return STATUS.interrupted;
  }
}

export interface FaultOptions extends ClusterOptions {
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
}

/** How a person says what a plan's field says. */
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
  };
  const given = Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  );
  const cluster = find(options, shell);
  const asked = { op: "fault", fields: given, forMs: options.for ?? null } as const;
  const view = await ask<FaultView>(cluster, asked);
  if (options.json) shell.out(`${canonicalJson(view, 2)}\n`);
  else {
    const heal = commandFor(`heal ${view.id}`, options.out);
    const end = view.forMs === null ? `until: ${heal}` : `for ${view.forMs} ms`;
    shell.out(`#${view.id}  ${view.fault} of ${view.target}, ${end}\n`);
  }
  return STATUS.done;
}

function listFaults({ json }: ClusterOptions, shell: Shell): void {
  const faults = describeRealFaults().map(({ fault, summary }) => {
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
  const healed = await ask<readonly FaultView[]>(find(options, shell), { op: "heal", id });
  if (options.json) shell.out(`${canonicalJson({ healed }, 2)}\n`);
  else if (healed.length === 0) shell.out("no faults to heal\n");
  else shell.out(`${healed.map(faultLine).join("\n")}\n`);
  return STATUS.done;
}

export async function operatorCommand(
  fields: Readonly<Record<string, unknown>>,
  options: ClusterOptions & { readonly host?: string | undefined },
  shell: Shell,
): Promise<number> {
  const asked = { op: "operator", host: options.host ?? null, fields } as const;
  const view = await ask<FaultView>(find(options, shell), asked);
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
  const { name, vm: own } = await ask<ClusterStatus>(find(options, shell), { op: "status" });
  if (vm !== own) {
    throw new UsageError(`${name} has no VM "${vm}"`, `Its VM is ${own}.`);
  }
  return operatorCommand(fields, { ...options, host: "active" }, shell);
}

export async function clusterAudit(options: ClusterOptions, shell: Shell): Promise<number> {
  const check = await ask<CheckResult>(find(options, shell), { op: "audit" });
  if (options.json) shell.out(`${canonicalJson(check, 2)}\n`);
  else shell.out(`${check.verdict.toUpperCase()}  ${check.why}\n`);
  return EXIT_STATUS[check.verdict];
}

/** @throws UsageError for a process that the cluster does not have */
export async function logsCommand(
  name: string,
  options: ClusterOptions & { readonly follow: boolean },
  shell: Shell,
): Promise<number> {
  const cluster = find(options, shell);
  const path = join(cluster.runDir, `${name}.log`);
  const size = statSync(path, { throwIfNoEntry: false })?.size;
  if (size === undefined) {
    throw new UsageError(
      `${cluster.name} has no log of "${name}"`,
      "Name a host: a or b; or q1, s1, toxiproxy. In containers, use docker compose logs.",
    );
  }
  const file = openSync(path, "r");
  try {
    let at = options.follow ? Math.max(0, size - TAIL_BYTES) : 0;
    for (;;) {
      const chunk = Buffer.alloc(TAIL_BYTES);
      const count = readSync(file, chunk, 0, chunk.length, at);
      at += count;
      if (count > 0) shell.out(chunk.toString("utf8", 0, count));
      if (count === chunk.length) continue;
      if (!options.follow) return STATUS.done;
      await pause(LOOK_EVERY_MS);
      if (shell.signal.aborted) return STATUS.interrupted;
    }
  } finally {
    closeSync(file);
  }
}
