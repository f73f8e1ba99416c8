/** Builds HAR files, and the request files that they become. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import * as v from "valibot";
import { draftsOf } from "../../../chaos/drafts/drafts.ts";
import { PRIVATE_FILE, prepareFolder } from "../../../chaos/drafts/folder.ts";
import { readRecording } from "../../../chaos/drafts/har.ts";
import { hostsOf } from "../../../chaos/drafts/origins.ts";
import { configSchema } from "../../../harness/docker/file/deployment.ts";
import { nodesOf } from "../../../harness/docker/file/stack.ts";
import { readOrEmpty } from "../../../harness/support/read-or-empty.ts";

export const ORIGIN = "http://localhost:8080";
export const PASSWORD = 'open "sesame" {{7}}';
export const TOKEN = "tK9xq2LmZ8vB4nR7wYp3";
export const FORM = "application/x-www-form-urlencoded";

const app = {
  build: { context: "." },
  ports: [{ target: 80, published: "8080" }],
  volumes: [{ type: "volume", source: "data", target: "/data" }],
};
export const NODES = nodesOf(v.parse(configSchema, { name: "notes", services: { app } }));

export interface Exchange {
  /** Such as `POST /notes`. */
  readonly line: string;
  readonly body?: unknown;
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly status?: number;
  /** A text is a page. */
  readonly reply?: unknown;
  readonly replyHeaders?: Readonly<Record<string, string>>;
}

export const LOGIN: Exchange = {
  line: "POST /api/login",
  body: { user: "ann", password: PASSWORD },
  reply: { token: TOKEN },
};
export const BEARER = { Authorization: `Bearer ${TOKEN}` };

const textOf = (content: unknown): string =>
  typeof content === "string" ? content : JSON.stringify(content);
const pairsOf = (headers: object = {}) =>
  Object.entries(headers).map(([name, value]: [string, unknown]) => ({ name, value }));

export function entryOf(exchange: Exchange, origin = ORIGIN) {
  const { line, body, type = "application/json", status = 200, reply = {} } = exchange;
  const [method, path = ""] = line.split(" ");
  const mimeType = typeof reply === "string" ? "text/html" : "application/json";
  return {
    request: {
      method,
      url: path.startsWith("/") ? origin + path : path,
      headers: pairsOf(exchange.headers),
      ...(body !== undefined && { postData: { mimeType: type, text: textOf(body) } }),
    },
    response: {
      status,
      headers: pairsOf(exchange.replyHeaders),
      content: { mimeType, text: textOf(reply) },
    },
  };
}

export function harOf(entries: readonly object[], creator = "Playwright"): string {
  return JSON.stringify({ log: { creator: { name: creator }, entries } });
}

export async function recordingOf(folder: string, text: string | Buffer) {
  const path = join(folder, "session.har");
  writeFileSync(path, text);
  return readRecording(path);
}

/** The drafts before any trial. `files` has the likeliest text of each. */
export async function drafted(t: Test, exchanges: readonly Exchange[], creator?: string) {
  const root = t.testdir({ ".git": {} });
  const entries = exchanges.map((exchange) => entryOf(exchange));
  const recording = await recordingOf(root, harOf(entries, creator));
  const entrance = { url: "http://app:80", publishedUrl: ORIGIN, evidence: "a test" };
  const all = draftsOf(recording, hostsOf(recording.entries, NODES, entrance), "app");
  const folder = join(root, "requests");
  prepareFolder(folder, all);
  return {
    ...all,
    folder,
    setup: readFileSync(join(folder, "setup.http"), "utf8"),
    privateText: readOrEmpty(join(folder, PRIVATE_FILE)),
    files: Object.fromEntries(all.drafts.map(({ name, texts }) => [name, texts[0] ?? ""])),
  };
}
