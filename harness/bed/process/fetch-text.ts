import { messageOf } from "../../support/errors.ts";

/**
 * One HTTP request with a deadline.
 *
 * Node 20's first `fetch` never settles if the server closes the connection at once. The timer of
 * `AbortSignal.timeout` does not keep the process alive, so it would exit without a message.
 *
 * @throws Error that names the cause, which `fetch` hides behind "fetch failed"
 */
export async function fetchText(
  url: string,
  init: RequestInit,
  withinMs: number,
): Promise<{ readonly status: number; readonly text: string }> {
  const deadline = new AbortController();
  const timer = setTimeout(() => deadline.abort(), withinMs);
  try {
    const response = await fetch(url, { ...init, signal: deadline.signal });
    return { status: response.status, text: await response.text() };
  } catch (cause: unknown) {
    const reason = cause instanceof Error && cause.cause instanceof Error ? cause.cause : cause;
    const why = deadline.signal.aborted ? `no answer within ${withinMs} ms` : messageOf(reason);
    throw new Error(why, { cause });
  } finally {
    clearTimeout(timer);
  }
}
