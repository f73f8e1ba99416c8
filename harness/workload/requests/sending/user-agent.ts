/**
 * Sends one request of a user's `.http` file as an editor's HTTP client would, with cookies and
 * redirects. `UserAgent.send` contacts only the hosts that the file names.
 */
import type { HttpFailure, HttpReply, HttpSender } from "../../clients/http.ts";
import type { RequestFile } from "../syntax/file.ts";
import { DEFAULT_HEADERS, type Outgoing, type Request, urlOf } from "../syntax/request.ts";
import { render } from "../syntax/variables.ts";
import type { Cookies } from "./cookies.ts";
import { hideIssuedCookie, hideRenewedCookie } from "./issued-secrets.ts";

const REDIRECTS_MAX = 5;
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];

/** One request of the file, with the sender and the cookie jar to use for it. */
export interface Visit {
  readonly via: Pick<HttpSender, "send" | "run">;
  readonly request: Request;
  readonly jar: Cookies;
}

export class UserAgent {
  readonly #file: RequestFile;
  /** The origin to which the file sends each `Host` header. A reply's links have that host. */
  readonly #originByHost = new Map<string, string>();

  constructor(file: RequestFile) {
    this.#file = file;
    for (const { headers, at } of [...file.reads, ...file.setup, ...file.writes]) {
      const host = headers.find(([name]) => name === "host")?.[1];
      const origin = file.origins.find((line) => line.at === at);
      if (host !== undefined && origin !== undefined)
        this.#originByHost.set(render(host, 0, new Map()).toLowerCase(), origin.text);
    }
  }

  /** Never rejects. */
  async send(visit: Visit, address: string, message: Outgoing): Promise<HttpReply | HttpFailure> {
    const url = urlOf(address, this.#file.origins[0]?.text);
    const redirects = visit.request.flags.includes("no-redirect") ? 0 : REDIRECTS_MAX;
    const reply = url === null ? null : await this.#follow(visit, url, message, redirects);
    const error = `${visit.request.at}: the URL has a host that the file does not name`;
    return reply ?? { kind: "fail", error };
  }

  /** Null if the file does not name the host. */
  async #follow(
    visit: Visit,
    url: URL,
    message: Outgoing,
    redirects: number,
  ): Promise<HttpReply | HttpFailure | null> {
    const isNamed = this.#file.origins.some(({ text }) => text === url.origin);
    const origin = isNamed ? url.origin : this.#originByHost.get(url.host);
    if (origin === undefined) return null;
    const target = isNamed ? url : new URL(origin + url.pathname + url.search);
    const headers = isNamed ? message.headers : { ...message.headers, host: url.host };
    const reply = await this.#sendOnce(visit, target, { ...message, headers });
    if ("error" in reply || redirects === 0) return reply;
    const next = redirectOf(reply, url);
    if (next === null) return reply;
    const isResent = reply.status >= 307 || message.method === "GET";
    const isSameHost = next.origin === url.origin || next.host === headers["host"];
    const isSlash = next.pathname.replace(/\/$/, "") === url.pathname.replace(/\/$/, "");
    const isSetup = this.#file.setup.includes(visit.request);
    // Any other redirect of a write or a read may lead to a login page that replies with 200.
    if (!isSameHost || !(isSetup || (isSlash && isResent))) return reply;
    if (isResent) return (await this.#follow(visit, next, message, redirects - 1)) ?? reply;
    const { host } = headers;
    const page = {
      method: "GET",
      headers: { ...DEFAULT_HEADERS, ...(host && { host }) },
      body: "",
    };
    const landing = await this.#follow(visit, next, page, redirects - 1);
    // The server accepted the form, so a failure of the landing page does not fail the request.
    return landing === null || "error" in landing || landing.status >= 400 ? reply : landing;
  }

  async #sendOnce(
    { via, request, jar }: Visit,
    url: URL,
    message: Outgoing,
  ): Promise<HttpReply | HttpFailure> {
    if (request.flags.includes("no-cookie-jar")) return via.send({ ...message, url });
    // Cookies are matched as for https: behind a TLS proxy, a service sets Secure ones over http.
    const site = urlOf(`https://${message.headers["host"] ?? url.host}${url.pathname}`) ?? url;
    const cookies = [message.headers["cookie"], jar.headerFor(site)];
    const cookie = cookies.filter(Boolean).join("; ");
    const headers = { ...message.headers, ...(cookie === "" ? {} : { cookie }) };
    const reply = await via.send({ ...message, url, headers });
    if ("error" in reply) return reply;
    const stored = await jar.store(reply.headers["set-cookie"] ?? [], site);
    const hide = this.#file.setup.includes(request) ? hideIssuedCookie : hideRenewedCookie;
    for (const { key, value } of stored) hide(key, value);
    return reply;
  }
}

function redirectOf({ status, headers: { location } }: HttpReply, from: URL): URL | null {
  if (!REDIRECT_STATUSES.includes(status) || location === undefined) return null;
  return URL.canParse(location, from.href) ? new URL(location, from) : null;
}
