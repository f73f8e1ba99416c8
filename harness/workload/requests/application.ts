/** Sends the requests of a file to one application, and keeps its login and its cookies. */
import { addSecret } from "../../support/secrets.ts";
import type { HttpFailure, HttpReply, HttpRequest, HttpSender } from "../clients/http.ts";
import { type Request, type RequestFile, urlOf } from "./file.ts";
import { nextId } from "./ids.ts";
import { mapLeaves, parseJson } from "./json.ts";
import { type Part, type Reference, render, type Values } from "./variables.ts";

export interface Exchange {
  readonly request: Request;
  readonly id: number;
  readonly values: Values;
  /** Null without a complete reply. */
  readonly reply: HttpReply | null;
  /** Null for a 2xx. */
  readonly failure: HttpFailure | null;
  /** What later requests use of it. */
  readonly picked: Values;
  /** A value that a later request needs, and that the reply lacks. */
  readonly missing?: Reference | undefined;
}

/** What is needed to read one write back. */
export type Write = Pick<Exchange, "id" | "picked" | "missing">;

const REDIRECTS_MAX = 5;
/** An application may lock an account that logs in too often. */
const LOGIN_EVERY_MS = 500;
/** In the reply to `setup`, a shorter value that no request uses is a word or a count. */
const SECRET_LENGTH_MIN = 8;
const HEADERS = { accept: "*/*", "user-agent": "faultline" };

export class Application {
  readonly file: RequestFile;
  /** False if a second `setup` fails, or does not reach the same data. */
  mayLogInAgain = true;
  /** The values of the last `setup` that succeeded. */
  #session: Values | null;
  #login: Promise<Exchange> | null = null;
  #loginAt = Number.NEGATIVE_INFINITY;
  /** Every `setup` sends the same values, so that it logs in the same user. */
  readonly #identity: { readonly id: number; readonly values: Values };
  /** By host name, and then by cookie name. */
  readonly #cookies = new Map<string, Map<string, string>>();

  constructor(file: RequestFile) {
    const drawn = file.setup?.parts.flatMap((it) =>
      "draw" in it ? [[it, it.draw()] as const] : [],
    );
    this.file = file;
    this.#session = file.setup === undefined ? new Map() : null;
    this.#identity = { id: nextId(), values: new Map(drawn) };
  }

  /** Sends `setup`, unless that is under way. Null if the file has none. */
  logIn(via: HttpSender): Promise<Exchange> | null {
    const { setup } = this.file;
    if (setup === undefined) return null;
    this.#login ??= this.#exchange(via, setup, this.#identity).then((done) => {
      const { reply, picked, failure, missing } = done;
      for (const value of picked.values()) addSecret(value);
      if (failure === null)
        mapLeaves(
          parseJson(reply?.body ?? ""),
          (it) => it.length >= SECRET_LENGTH_MIN && addSecret(it),
        );
      if (failure === null && missing === undefined) this.#session = picked;
      [this.#login, this.#loginAt] = [null, performance.now()];
      return done;
    });
    return this.#login;
  }

  /** Sends the write once, whatever happens. */
  write(via: HttpSender, id: number): Promise<Exchange> {
    return this.#inSession(via, this.file.write, { id, picked: new Map() });
  }

  read(via: HttpSender, request: Request, write: Write): Promise<Exchange> {
    return this.#inSession(via, request, write);
  }

  /** A refused request stays failed. Only later ones get the new login. */
  async #inSession(via: HttpSender, request: Request, { id, picked }: Write): Promise<Exchange> {
    const first = this.#session === null ? await this.logIn(via) : null;
    if (first !== null && this.#session === null) {
      const why = first.missing === undefined ? first.failure?.error : lacking(first.missing);
      return { ...first, failure: { kind: "fail", error: `setup: ${why}` } };
    }
    const sentAt = performance.now();
    const values = new Map([...(this.#session ?? []), ...picked]);
    const done = await this.#exchange(via, request, { id, values });
    const isLoggedOut = /^(30.|40[13])$/.test(String(done.reply?.status));
    if (isLoggedOut && this.mayLogInAgain && sentAt > this.#loginAt + LOGIN_EVERY_MS)
      void this.logIn(via);
    return done;
  }

  async #exchange(
    via: HttpSender,
    request: Request,
    { id, values }: Pick<Exchange, "id" | "values">,
  ): Promise<Exchange> {
    const { setup, write, read, origins } = this.file;
    const sent = messageOf(request, id, values);
    const url = urlOf(render(request.url, id, values), origins[0]?.text);
    const reply = await this.#send(via, request, url, sent);
    const base = { request, id, values, picked: new Map<Part, string>() };
    if ("error" in reply) return { ...base, reply: null, failure: reply };
    const { status } = reply;
    if (status >= 300) {
      // A write may have been stored before a 5xx or a redirect.
      const kind = read === undefined || (status >= 400 && status < 500) ? "fail" : "info";
      return {
        ...base,
        reply,
        failure: { kind, error: `status ${status}, expected 2xx`, body: reply.body },
      };
    }
    const name = request === setup ? "setup" : request === write ? "write" : null;
    let missing: Reference | undefined;
    for (const part of [...write.parts, ...(read?.parts ?? [])]) {
      if (!("pick" in part) || part.from !== name) continue;
      const value = part.pick({ request: sent, response: reply });
      if (value === undefined) missing ??= part;
      else base.picked.set(part, value);
    }
    return { ...base, reply, failure: null, missing };
  }

  async #send(
    via: HttpSender,
    request: Request,
    url: URL | null,
    message: Omit<HttpRequest, "url">,
    redirects = request.flags.includes("no-redirect") ? 0 : REDIRECTS_MAX,
  ): Promise<HttpReply | HttpFailure> {
    const { origins, setup } = this.file;
    if (url === null || !origins.some(({ text }) => text === url.origin))
      return {
        kind: "fail",
        error: `${request.at}: the URL has a host that the file does not name`,
      };
    const jar = this.#cookies.get(url.hostname) ?? new Map<string, string>();
    const hasJar = !request.flags.includes("no-cookie-jar");
    const cookie = [message.headers["cookie"] ?? [], hasJar ? [...jar.values()] : []]
      .flat()
      .join("; ");
    const headers = { ...message.headers, ...(cookie === "" ? {} : { cookie }) };
    this.#cookies.set(url.hostname, jar);
    const reply = await via.send({ ...message, url, headers });
    if ("error" in reply) return reply;
    if (hasJar) store(jar, reply, request === setup);
    const next = redirects > 0 ? redirectOf(reply, url) : null;
    const isResent = reply.status >= 307 || message.method === "GET";
    // Any other redirect of a write or a read may lead to a login page that replies with 200.
    const isSlash = next?.pathname.replace(/\/$/, "") === url.pathname.replace(/\/$/, "");
    if (next === null || (request !== setup && !(isSlash && isResent))) return reply;
    const onward = isResent ? message : { method: "GET", headers: HEADERS, body: "" };
    return this.#send(via, request, next, onward, redirects - 1);
  }
}

export function lacking({ at, text }: Reference): string {
  return `${at}: {{${text}}} matches nothing`;
}

function messageOf(request: Request, id: number, values: Values): Omit<HttpRequest, "url"> {
  const own = new Map<string, string>();
  for (const [name, template] of request.headers) {
    const all = [own.get(name) ?? [], render(template, id, values)].flat();
    own.set(name, all.join(name === "cookie" ? "; " : ", "));
  }
  own.delete("content-length");
  const [, user, password] =
    /^basic +([^\s:]+)[ :](.*)/i.exec(own.get("authorization") ?? "") ?? [];
  if (user !== undefined) {
    const login = Buffer.from(`${user}:${password}`).toString("base64");
    addSecret(login);
    own.set("authorization", `Basic ${login}`);
  }
  const headers = { ...HEADERS, ...Object.fromEntries(own) };
  return { method: request.method, headers, body: render(request.body, id, values) };
}

/** Null unless the reply redirects within the same origin. */
function redirectOf({ status, headers: { location } }: HttpReply, from: URL): URL | null {
  if (![301, 302, 303, 307, 308].includes(status) || !URL.canParse(location ?? "//", from.href))
    return null;
  const to = new URL(location ?? "", from);
  return to.origin === from.origin ? to : null;
}

function store(jar: Map<string, string>, { headers }: HttpReply, isSecret: boolean): void {
  for (const cookie of headers["set-cookie"] ?? []) {
    const [pair = "", name = "", value = ""] = /^([^=;]+)=([^;]*)/.exec(cookie) ?? [];
    const expires = Date.parse(/;\s*expires=([^;]+)/i.exec(cookie)?.[1] ?? "");
    if (isSecret) addSecret(value);
    if (pair === "" || /;\s*max-age=(0|-)/i.test(cookie) || expires < Date.now()) jar.delete(name);
    else jar.set(name, pair);
  }
}
