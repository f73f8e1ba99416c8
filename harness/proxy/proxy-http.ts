import { HttpClient } from "toxiproxy-node-client/dist/HttpClient.js";
import { HarnessError, messageOf } from "../errors.ts";
import { fetchText } from "../process/fetch-text.ts";

/** Longest that a call may take. The server answers within milliseconds; a removed toxic may wait up to 5 s for a blocked writer. */
const CALL_DEADLINE_MS = 8_000;

interface Answer<Data> {
  data: Data;
}

/**
 * Carries the calls of toxiproxy-node-client. The client's own transport has no deadline, reports a refused connection without its
 * cause, and drops the status and the text of an error; it is exchanged for this one (`Toxiproxy.api`), so no call can escape.
 *
 * Every method throws HarnessError PROXY_FAILED: no answer in time, no connection (with its cause), a status of 400 and above (with the
 * server's words), or an answer that is no JSON.
 */
export class ProxyHttp extends HttpClient {
  readonly #hint: string;
  readonly #deadlineMs: number;

  /**
   * @param hint of every error: where to look depends on who runs the server
   * @param deadlineMs longest that a call may take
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

/** @throws Error whose message says what the server or the system said */
async function call(
  { method, url, body }: { readonly method: string; readonly url: string; readonly body: unknown },
  deadlineMs: number,
): Promise<string> {
  const init: RequestInit = { method };
  if (body !== undefined) {
    init.body = JSON.stringify(body);
    init.headers = { "content-type": "application/json" };
  }
  const { status, text } = await fetchText(url, init, deadlineMs);
  if (status >= 400) throw new Error(`status ${status}: ${text.trim().slice(0, 500)}`);
  return text;
}

/** The shape of an answer is the client's claim, checked where this project reads it. */
function parseAnswer<Data>(text: string): Answer<Data> {
  // An empty answer (204) has no data; the client's types cannot say so.
  return { data: (text === "" ? undefined : JSON.parse(text)) as Data };
}
