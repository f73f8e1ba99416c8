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
    return this.#named(`GET ${url}`, async () => {
      return parseAnswer<Data>(await this.#call("GET", url));
    });
  }

  override post<Data>(url: string, body?: unknown): Promise<Answer<Data>> {
    return this.#named(`POST ${url}`, async () => {
      return parseAnswer<Data>(await this.#call("POST", url, body));
    });
  }

  override delete(url: string): Promise<void> {
    return this.#named(`DELETE ${url}`, async () => void (await this.#call("DELETE", url)));
  }

  override getText(url: string): Promise<string> {
    return this.#named(`GET ${url}`, () => this.#call("GET", url));
  }

  #call(method: string, url: string, body?: unknown): Promise<string> {
    return call({ method, url, body }, this.#deadlineMs);
  }

  async #named<Value>(what: string, work: () => Promise<Value>): Promise<Value> {
    try {
      return await work();
    } catch (cause: unknown) {
      throw new HarnessError("PROXY_FAILED", `${what}: ${messageOf(cause)}`, {
        hint: this.#hint,
        cause,
      });
    }
  }
}

/** @throws Error with the message from the server or the operating system */
async function call(
  { method, url, body }: { readonly method: string; readonly url: string; readonly body: unknown },
  deadlineMs: number,
): Promise<string> {
  const headers = { "content-type": "application/json" };
  const init = body === undefined ? { method } : { method, headers, body: JSON.stringify(body) };
  const { status, text } = await fetchText(url, init, deadlineMs);
  if (status >= 400) throw new Error(`status ${status}: ${text.trim().slice(0, 500)}`);
  return text;
}

/** The type is only asserted by the client. This project validates the data where it reads it. */
function parseAnswer<Data>(text: string): Answer<Data> {
  // An empty response (204) has no data, which the client's types cannot express.
  return { data: (text === "" ? undefined : JSON.parse(text)) as Data };
}
