import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { text as readText } from "node:stream/consumers";
import { messageOf } from "../../support/errors.ts";

export interface TextRequest {
  readonly method: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/**
 * One HTTP request with a deadline, on a connection of its own. It avoids `fetch`, whose first call
 * compiles a parser and so delays the start of a cluster.
 *
 * @throws Error that names the cause
 */
export async function fetchText(
  url: string,
  { method, headers = {}, body }: TextRequest,
  withinMs: number,
): Promise<{ readonly status: number; readonly text: string }> {
  const send = url.startsWith("https:") ? (await import("node:https")).request : httpRequest;
  const deadline = new AbortController();
  const timer = setTimeout(() => deadline.abort(), withinMs);
  try {
    const request = send(url, { method, headers, agent: false, signal: deadline.signal });
    // After the response has begun, its stream reports the error too.
    request.on("error", () => undefined).end(body);
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return { status: response.statusCode ?? 0, text: await readText(response) };
  } catch (cause: unknown) {
    // A name with several addresses fails with one error for each.
    const reason: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
    const why = deadline.signal.aborted ? `no answer within ${withinMs} ms` : messageOf(reason);
    throw new Error(why, { cause });
  } finally {
    clearTimeout(timer);
  }
}
