import { HttpClient } from "toxiproxy-node-client/dist/HttpClient.js";
import { HarnessError, messageOf } from "../../support/errors.ts";
import { fetchText } from "../process/fetch-text.ts";

/**
 * Timeout of a call. The server replies within milliseconds, but removing a toxic may wait up to 5
 * s for a blocked writer.
 */
const CALL_DEADLINE_MS = 8_000;

interface Answer<Data> {
  data: Data;
}

/**
 * HTTP transport for toxiproxy-node-client. The client's own transport has no timeout, hides the
 * cause of a refused connection, and drops an error's status and text. This one replaces
 * `Toxiproxy.api`, so every call goes through it.
 *
 * Every method throws HarnessError PROXY_FAILED on a timeout, a connection failure (with its
 * cause), a status of 400 or above (with the server's message), or invalid JSON.
 */
export class ProxyHttp extends HttpClient {
  readonly #hint: string;
  readonly #deadlineMs: number;

  /**
   * @param hint attached to every error; depends on whether the harness runs the server
   * @param deadlineMs timeout of each call
   */
  constructor(hint: string, deadlineMs = CALL_DEADLINE_MS) {
    super();
    this.#hint = hint;
    this.#deadlineMs = deadlineMs;
  }

  override get<Data>(url: string): Promise<Answer<Data>> {
    return this.#call("GET", url, parseAnswer<Data>);
  }

  override post<Data>(url: string, body?: unknown): Promise<Answer<Data>> {
    return this.#call("POST", url, parseAnswer<Data>, body);
  }

  override delete(url: string): Promise<void> {
    return this.#call("DELETE", url, () => undefined);
  }

  override getText(url: string): Promise<string> {
    return this.#call("GET", url, String);
  }

  async #call<Value>(
    method: string,
    url: string,
    read: (text: string) => Value,
    body?: unknown,
  ): Promise<Value> {
    const headers = { "content-type": "application/json" };
    const init = body === undefined ? { method } : { method, headers, body: JSON.stringify(body) };
    try {
      const { status, text } = await fetchText(url, init, this.#deadlineMs);
      if (status >= 400) throw new Error(`status ${status}: ${text.trim().slice(0, 500)}`);
      return read(text);
    } catch (cause: unknown) {
      const message = `${method} ${url}: ${messageOf(cause)}`;
      throw new HarnessError("PROXY_FAILED", message, { hint: this.#hint, cause });
    }
  }
}

/** The type is only asserted by the client. This project validates the data where it reads it. */
function parseAnswer<Data>(text: string): Answer<Data> {
  // An empty response (204) has no data, which the client's types cannot express.
  return { data: (text === "" ? undefined : JSON.parse(text)) as Data };
}
