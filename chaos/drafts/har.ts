/**
 * Reads a recording: a HAR file of Chrome, Firefox, Playwright or mitmproxy. It is parsed as a stream,
 * and only the replies that can hold a key or a token are kept. No message quotes its content.
 */
import { statSync } from "node:fs";
import { JSONParser } from "@streamparser/json";
import { Parser } from "htmlparser2";
import * as v from "valibot";
import { MIB, streamText } from "../../harness/support/input/text-file.ts";
import { UsageError } from "../../harness/support/usage-error.ts";

export const RECORDING_MIB_MAX = 256;
export const REQUESTS_MAX = 20_000;
/** A longer reply is a download or a listing, and gives no key. */
const REPLY_LENGTH_MAX = 2 * MIB;
const RECORD_AGAIN = "Export it again: see docs/guides/recording.md.";
const RECORD_LESS = "Record a shorter session, with each kind of write once.";

export type Headers = ReadonlyMap<string, string>;

/** A field of a multipart form. An upload has a `fileName`, and its content is never kept. */
export interface FormPart {
  readonly name: string;
  readonly value: string;
  readonly fileName?: string | undefined;
  readonly contentType?: string | undefined;
}

/** One request with its reply. Headers have names in lower case. */
export interface Entry {
  /** Its place in the recording. */
  readonly index: number;
  readonly method: string;
  readonly url: URL;
  readonly headers: Headers;
  readonly type: string;
  /** Undefined if the request had a body that the recording lacks. */
  readonly body: string | undefined;
  readonly parts: readonly FormPart[];
  readonly status: number;
  readonly replyHeaders: Headers;
  readonly isPage: boolean;
  /** Empty unless it is JSON or HTML. */
  readonly reply: string;
  /** The names of the password inputs in the recording's pages. */
  readonly passwords: ReadonlySet<string>;
}

export interface Recording {
  /** In the order in which they were sent. */
  readonly entries: readonly Entry[];
  /** Chrome has removed the cookies and the header `Authorization`. */
  readonly isSanitised: boolean;
}

const text = v.nullish(v.string(), "");
const pairs = v.nullish(v.array(v.object({ name: v.string(), value: text })), []);
const part = v.object({ name: v.string(), value: text, fileName: text, contentType: text });
const content = { mimeType: text, text, encoding: text };
const ENTRY = v.object({
  startedDateTime: text,
  request: v.object({
    method: v.pipe(v.string(), v.regex(/^[A-Za-z-]+$/)),
    url: v.string(),
    headers: pairs,
    postData: v.nullish(v.object({ ...content, params: v.nullish(v.array(part), []) }), {}),
  }),
  response: v.nullish(
    v.object({
      status: v.nullish(v.number(), 0),
      headers: pairs,
      content: v.nullish(v.object(content), {}),
    }),
    {},
  ),
});

type Given = v.InferOutput<typeof ENTRY>;
type Dated = Omit<Entry, "index" | "passwords"> & { readonly sentAt: number };

export function isRecording(path: string): boolean {
  return /\.har(\.gz)?$/i.test(path) && !path.includes("://");
}

/** @throws UsageError */
export async function readRecording(path: string, signal?: AbortSignal): Promise<Recording> {
  const found: Dated[] = [];
  let creator: unknown;
  let count = 0;
  const parser = new JSONParser({
    paths: ["$.log.entries.*", "$.log.creator.name"],
    keepStack: false,
    // Without it, each escape in a reply adds a string.
    stringBufferSize: MIB,
  });
  parser.onValue = ({ key, value }) => {
    if (key === "name") {
      creator = value;
      return;
    }
    count += 1;
    if (count > REQUESTS_MAX)
      throw new UsageError(`${path} has more than ${REQUESTS_MAX} requests`, RECORD_LESS);
    found.push(...entryOf(checked(value, `request ${count} of ${path}`)));
  };
  await feed(parser, path, signal);
  if (count === 0) throw new UsageError(`${path} has no requests in log.entries`, RECORD_AGAIN);
  found.sort((one, other) => one.sentAt - other.sentAt);
  const entries: Entry[] = [];
  const passwords = new Set(found.flatMap(passwordInputsOf));
  for (const entry of found)
    entries.push(await withParts({ ...entry, passwords, index: entries.length }));
  const hasLogin = ({ headers }: Entry): boolean =>
    headers.has("cookie") || headers.has("authorization");
  return { entries, isSanitised: creator === "WebInspector" && !entries.some(hasLogin) };
}

function passwordInputsOf({ isPage, reply }: Dated): readonly string[] {
  const names: string[] = [];
  const onopentag = (_: string, { type, name }: Readonly<Record<string, string>>): void => {
    if (type?.toLowerCase() === "password" && name !== undefined) names.push(name);
  };
  if (isPage && /password/i.test(reply)) new Parser({ onopentag }).end(reply);
  return names;
}

async function feed(parser: JSONParser, path: string, signal?: AbortSignal): Promise<void> {
  const requireFit = (bytes: number): void => {
    if (bytes <= RECORDING_MIB_MAX * MIB) return;
    const message = `${path} is larger than the limit of ${RECORDING_MIB_MAX} MiB`;
    throw new UsageError(message, RECORD_LESS);
  };
  // A pipe or a gzipped file shows its size only while it is read.
  let bytes = 0;
  try {
    for await (const piece of streamText(path, signal)) {
      if (bytes === 0) requireFit(statSync(path).size);
      bytes += Buffer.byteLength(piece);
      requireFit(bytes);
      parser.write(piece);
    }
    if (!parser.isEnded) parser.end();
  } catch (error: unknown) {
    if (error instanceof UsageError || signal?.aborted === true) throw error;
    throw new UsageError(`${path} is not valid JSON, or is cut off`, RECORD_AGAIN);
  }
}

function checked(value: unknown, place: string): Given {
  const { success, output, issues } = v.safeParse(ENTRY, value);
  if (success) return output;
  const field = v.getDotPath(issues[0]) ?? "request";
  throw new UsageError(`${place} has no valid ${field}`, RECORD_AGAIN);
}

/** Empty for `data:` and other URLs that no server gets. */
function entryOf({ startedDateTime, request, response }: Given): readonly Dated[] {
  if (!/^https?:/i.test(request.url) || !URL.canParse(request.url)) return [];
  const headers = headersOf(request.headers);
  const { postData } = request;
  const type = headers.get("content-type") ?? postData.mimeType;
  const isForm = /x-www-form-urlencoded/i.test(type);
  const pairs = postData.params.map(({ name, value }): [string, string] => [name, value]);
  const body = textOf(postData) || (isForm ? new URLSearchParams(pairs).toString() : "");
  const hadBody = Number(headers.get("content-length") ?? Number(/^multipart/i.test(type))) > 0;
  const { mimeType } = response.content;
  const reply = /json|html/i.test(mimeType) ? textOf(response.content) : "";
  const entry = {
    sentAt: Date.parse(startedDateTime) || 0,
    method: request.method.toUpperCase(),
    url: new URL(request.url),
    headers,
    type,
    body: body === "" && hadBody ? undefined : body,
    parts: postData.params.map(({ fileName, ...rest }) =>
      fileName === "" ? rest : { ...rest, fileName, value: "" },
    ),
    status: response.status,
    replyHeaders: headersOf(response.headers),
    isPage: /html/i.test(mimeType),
    reply: reply.length > REPLY_LENGTH_MAX ? "" : reply,
  };
  return [entry];
}

function textOf({ text, encoding }: { readonly text: string; readonly encoding: string }): string {
  return encoding === "base64" ? Buffer.from(text, "base64").toString() : text;
}

/** Repeated headers become lines, as in Firefox's files. */
function headersOf(pairs: Given["request"]["headers"]): Headers {
  const headers = new Map<string, string>();
  for (const { name, value } of pairs) {
    const earlier = headers.get(name.toLowerCase());
    headers.set(name.toLowerCase(), earlier === undefined ? value : `${earlier}\n${value}`);
  }
  return headers;
}

/** Only some recorders list the parts of a multipart form, and Chrome's list lacks the files. */
async function withParts(entry: Entry): Promise<Entry> {
  const { type, body = "", parts } = entry;
  if (!/^multipart\/form-data/i.test(type)) return { ...entry, parts: [] };
  try {
    const form = await new Response(body, { headers: { "content-type": type } }).formData();
    const parsed = [...form].map(([name, value]) =>
      typeof value === "string"
        ? { name, value }
        : { name, value: "", fileName: value.name, contentType: value.type },
    );
    return { ...entry, body: "", parts: parsed };
  } catch {
    return { ...entry, body: parts.length > 0 ? "" : undefined };
  }
}
