/** Waits until an application serves the setup and the write of a `.http` request file. */
import { isRateLimited, RATE_LIMIT_ADVICE } from "../../../check/clients/rate-limit.ts";
import { REACH_HINT, UNREACHED } from "../../reach.ts";
import { nextId } from "../ids.ts";
import { lacking } from "../sending/application.ts";
import type { Exchange } from "../sending/exchange.ts";
import { cleaned, clipped, outputOf } from "../sending/quotes.ts";
import { RETRY_MS, type Reader } from "../sending/reader.ts";
import { isSuccess } from "../syntax/expectations.ts";
import { refusal } from "./transcript.ts";

/** A 4xx is rarely a sign of an application that is still starting. */
const REFUSED_FOR_MS = 2_000;

export const CORRECT = "Correct the request. If this reply means success, say so with # @expect.";

const CORRECT_COMMAND = "Correct the command. Try it with docker compose exec <service> sh.";

export type Progress = (line: string) => void;

/**
 * Sends the setup, unless that has been done, and then writes until one write is acknowledged.
 *
 * @returns null if the load was closed
 * @throws HarnessError BAD_REQUESTS with the exchange; WORKLOAD_FAILED if nothing is served
 */
export async function firstWrite(
  reader: Reader,
  readyMs: number,
  onProgress?: Progress,
): Promise<Exchange | null> {
  const { application, via } = reader;
  await untilServed(reader, readyMs, "setup", () => application.setUp(via), onProgress);
  const noun = application.file.reads.length === 0 ? "request" : "write";
  return untilServed(reader, readyMs, noun, () => application.write(via, nextId()), onProgress);
}

/** As `firstWrite`. It also refuses a write that has not reached the cluster, before a second one. */
export async function firstWriteToCluster(
  reader: Reader,
  readyMs: number,
  onProgress?: Progress,
): Promise<Exchange | null> {
  const { application, via, lagMs, isEmulated } = reader;
  await untilServed(reader, readyMs, "setup", () => application.setUp(via), onProgress);
  const sentAtMs = reader.now();
  const first = await firstWrite(reader, readyMs, onProgress);
  if (first === null || (await reader.hasReached(sentAtMs, isEmulated ? readyMs : lagMs)))
    return first;
  const hint = `${REACH_HINT} If it does so later, raise --workload-option drainMs.`;
  throw refusal(reader, `${first.request.at}: the first write ${UNREACHED}`, [first], hint);
}

/**
 * Null if there was nothing left to send, or the load was closed. A long wait names its failure, so
 * that the user need not sit it out to learn of a wrong request.
 */
async function untilServed(
  reader: Reader,
  readyMs: number,
  noun: string,
  send: () => Promise<Exchange | null>,
  onProgress?: Progress,
): Promise<Exchange | null> {
  const began = reader.now();
  reader.application.setupMs = Math.max(reader.application.setupMs, readyMs);
  const reportedStatuses = new Set<number | undefined>();
  for (let done = await send(); done !== null && !reader.isClosed(); done = await send()) {
    const { request, reply, failure, missing } = done;
    if (missing !== undefined)
      throw refusal(reader, `${lacking(missing)} in this exchange`, [done], "Correct the path.");
    if (failure === null) return done;
    const isRefused = reply !== null && reply.status < 500;
    // A proxy replies with 404 until it knows its backend, and GraphQL with a 200 while it starts.
    const mayBeStarting = !isRefused || reply.status === 404 || isSuccess(reply.status);
    if (reader.now() - began > (mayBeStarting ? readyMs : REFUSED_FOR_MS)) {
      const why = `${request.at}: the ${noun} failed before any fault (${failure.error})`;
      const advice = isRateLimited(failure) ? `${RATE_LIMIT_ADVICE}.` : CORRECT;
      if (request.command !== undefined) throw refusal(reader, why, [done], CORRECT_COMMAND);
      if (isRefused) throw refusal(reader, why, [done], advice);
      const hint =
        reply === null
          ? "Check the URL and its port, and the logs in the run folder."
          : "The request reached a server, which failed. The services' logs are in the run folder.";
      throw refusal(reader, why, [done], hint, "WORKLOAD_FAILED");
    }
    if (reader.now() - began > REFUSED_FOR_MS && !reportedStatuses.has(reply?.status)) {
      reportedStatuses.add(reply?.status);
      const said = reply?.exitStatus ? `: ${clipped(cleaned(outputOf(done), reader))}` : "";
      const why = `${request.at}: the ${noun} failed (${reader.hideSecrets(failure.error)}${said})`;
      onProgress?.(`${why}; retrying for up to ${readyMs / 1_000} s`);
    }
    await reader.pause(RETRY_MS);
  }
  return null;
}
