/**
 * The client through which commands such as `status` and `fault` reach a live cluster: one that
 * `faultline up` keeps running in another process.
 */
import { open } from "node:fs/promises";
import { join } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { pause, poll } from "../../../harness/bed/process/deadline.ts";
import { fetchText } from "../../../harness/bed/process/fetch-text.ts";
import { decodeError, HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import {
  type ClusterFile,
  clusterFolder,
  findCluster,
  readClusters,
} from "./control/cluster-file.ts";
import { type ControlAnswer, type ControlRequest, SECRET_HEADER } from "./control/control.ts";
import type { AnswerOf, ArgsOf, Op } from "./requests.ts";

/** Generous, because a heavily loaded machine needs several seconds. */
const GONE_WITHIN_MS = 20_000;
const GONE_POLL_MS = 20;
const RESTARTED_WITHIN_MS = 60_000;
const LOG_POLL_MS = 500;
const TAIL_BYTES = 65_536;
const LOST_HINT = "Look at the terminal in which faultline up runs.";

export class ClusterClient {
  readonly file: ClusterFile;
  readonly #folder: string;

  /** Finds the named cluster under the output folder, or the only one. Throws NO_CLUSTER. */
  constructor(out: string, name?: string) {
    this.#folder = clusterFolder(out);
    this.file = findCluster(this.#folder, name ?? null);
  }

  async ask<Name extends Op>(op: Name, args: ArgsOf<Name>): Promise<AnswerOf<Name>> {
    return (await askCluster(this.file, { ...args, op })) as AnswerOf<Name>;
  }

  /** Stops the cluster and waits until it is gone. */
  async down(): Promise<void> {
    const { name, pid } = this.file;
    await this.ask("down", {});
    const isGone = (): boolean => readClusters(this.#folder).every((it) => it.pid !== pid);
    if (await poll(isGone, GONE_WITHIN_MS, GONE_POLL_MS)) return;
    const message = `cluster ${name} did not stop within ${GONE_WITHIN_MS} ms`;
    const hint = `Kill process ${pid}; the cluster's other processes exit with it.`;
    throw new HarnessError("LEFTOVERS", message, { hint });
  }

  /** Waits until the cluster has stopped and started again. It then needs a new client. */
  async untilRestarted(signal: AbortSignal): Promise<void> {
    const { name, pid, secret } = this.file;
    const isBack = (cluster: ClusterFile): boolean =>
      cluster.pid === pid && cluster.secret !== secret;
    const isOver = (): boolean => signal.aborted || readClusters(this.#folder).some(isBack);
    if (await poll(isOver, RESTARTED_WITHIN_MS, GONE_POLL_MS)) return;
    const message = `cluster ${name} did not come back`;
    throw new HarnessError("CLUSTER_LOST", message, { hint: LOST_HINT });
  }

  /** Yields a process's log. With `followUntil`, yields its tail and then new text as it comes. */
  async *log(name: string, followUntil?: AbortSignal): AsyncGenerator<string> {
    const file = await open(join(this.file.runDir, `${name}.log`)).catch(() => {
      throw new UsageError(
        `${this.file.name} has no log of "${name}"`,
        "Name a process that `faultline status` lists, or toxiproxy.",
      );
    });
    try {
      const chunk = Buffer.alloc(TAIL_BYTES);
      const decoder = new StringDecoder();
      let at = followUntil === undefined ? 0 : Math.max(0, (await file.stat()).size - TAIL_BYTES);
      while (followUntil?.aborted !== true) {
        const { bytesRead } = await file.read(chunk, 0, chunk.length, at);
        at += bytesRead;
        if (bytesRead > 0) yield decoder.write(chunk.subarray(0, bytesRead));
        else if (followUntil === undefined) return;
        // The log has been rotated.
        else if ((await file.stat()).size < at) at = 0;
        else await pause(LOG_POLL_MS);
      }
    } finally {
      await file.close();
    }
  }
}

/** Generous, because auditing large disks or starting a host can be slow. */
const ANSWER_WITHIN_MS = 30_000;

/**
 * @returns the cluster's reply, whose shape depends on the request
 * @throws HarnessError CLUSTER_LOST if there is no reply; the cluster's own code if it refuses
 */
export async function askCluster(cluster: ClusterFile, asked: ControlRequest): Promise<unknown> {
  const { address, port } = cluster.control;
  let answer: ControlAnswer;
  try {
    const init = {
      method: "POST",
      headers: { [SECRET_HEADER]: cluster.secret, connection: "close" },
      body: JSON.stringify(asked),
    };
    const { text } = await fetchText(`http://${address}:${port}/`, init, ANSWER_WITHIN_MS);
    // Not validated, because the server is also Faultline.
    answer = JSON.parse(text) as ControlAnswer;
  } catch (cause: unknown) {
    const message = `cluster ${cluster.name} at ${address}:${port}: ${messageOf(cause)}`;
    throw new HarnessError("CLUSTER_LOST", message, { hint: LOST_HINT, cause });
  }
  if (answer.ok) return answer.value;
  throw decodeError(answer);
}
