/**
 * The commands `status`, `console`, `logs`, `audit` and `down`. Each is a client of a live cluster:
 * one that `faultline up` keeps running in another process.
 */
import { resolve } from "node:path";
import { pause, poll } from "../../../harness/bed/process/deadline.ts";
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { ClusterClient } from "../../uses/cluster/client.ts";
import { clusterFolder, readClusters } from "../../uses/cluster/control/cluster-file.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { statusLines, statusPrinter } from "./cluster-text.ts";
import { placeOf } from "./place.ts";

export interface ClusterOptions {
  /** The cluster's name. Undefined selects the only running cluster. */
  readonly cluster?: string | undefined;
  readonly out: string;
  readonly json: boolean;
}

const WATCH_EVERY_MS = 500;
const CONTROLLER_WITHIN_MS = 60_000;

/**
 * Finds the cluster. Under Docker Compose it first waits for the controller, the container that
 * manages the cluster, which may still be starting.
 */
export async function connect(options: ClusterOptions, shell: Shell): Promise<ClusterClient> {
  const out = resolve(shell.cwd, options.out);
  const isStarting = (): boolean =>
    placeOf(options, shell).isInCompose === true && readClusters(clusterFolder(out)).length === 0;
  if (isStarting()) shell.err("waiting for the controller to start\n");
  await poll(() => !isStarting() || shell.signal.aborted, CONTROLLER_WITHIN_MS, 100);
  return new ClusterClient(out, options.cluster);
}

export async function downCommand(options: ClusterOptions, shell: Shell): Promise<number> {
  const cluster = await connect(options, shell);
  await cluster.down();
  if (!options.json) shell.out(`cluster ${cluster.file.name} has ended\n`);
  return STATUS.done;
}

export async function statusCommand(
  options: ClusterOptions & { readonly watch: boolean },
  shell: Shell,
): Promise<number> {
  const cluster = await connect(options, shell);
  const { out, outScreen, signal } = shell;
  const { watch, json } = options;
  const place = placeOf(options, shell);
  const print = statusPrinter(out, outScreen, place);
  for (;;) {
    const status = await cluster.ask("status", {});
    if (json) out(`${canonicalJson({ ...status, schema: RECORD_SCHEMA }, watch ? 0 : 2)}\n`);
    else if (watch) print(status);
    else out(`${statusLines(status, outScreen, place).join("\n")}\n`);
    if (!watch) return STATUS.done;
    await pause(WATCH_EVERY_MS);
    if (signal.aborted) return STATUS.interrupted;
  }
}

export async function consoleCommand(options: ClusterOptions, shell: Shell): Promise<number> {
  const cluster = await connect(options, shell);
  const url = await cluster.ask("console", {});
  if (url === null) {
    const hint = "Start it with `faultline up --console`.";
    throw new UsageError(`cluster ${cluster.file.name} has no web console`, hint);
  }
  shell.out(`${options.json ? canonicalJson({ url }, 2) : url}\n`);
  return STATUS.done;
}

export async function clusterAudit(options: ClusterOptions, shell: Shell): Promise<number> {
  const check = await (await connect(options, shell)).ask("audit", {});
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
  if (placeOf(options, shell).isInCompose === true)
    throw new UsageError(
      "Docker keeps the logs of this cluster",
      `Run \`faultline logs ${name}\`.`,
    );
  const followUntil = options.follow ? shell.signal : undefined;
  for await (const text of (await connect(options, shell)).log(name, followUntil)) shell.out(text);
  return options.follow ? STATUS.interrupted : STATUS.done;
}
