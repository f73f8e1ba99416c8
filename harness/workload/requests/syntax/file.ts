/**
 * Reads a request file: a `.http` file with which a user tests their own application. It has a
 * write that stores `{{id}}`, reads that find the id again, and the setup requests that they
 * need, such as a login. Other requests are ignored. See docs/reference/http-syntax.md.
 */

import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import { addNamesakeSecret, addSecret, isWording } from "../../../support/secrets.ts";
import { credentialsIn, namesIn } from "./credentials.ts";
import { Environments } from "./environments.ts";
import { noteOnIgnored, refuseMeant } from "./ignored.ts";
import { Inputs, SENT_INPUTS_VARIABLE, type SentInputs } from "./inputs.ts";
import { parseJson } from "./json.ts";
import { credentialsOf, isLogin } from "./login.ts";
import { type Line, mistake } from "./mistake.ts";
import { compileReads, needsId, refuseIdleLines } from "./reads.ts";
import { compileRequest, type Read, type Request, urlOf } from "./request.ts";
import { nameOf, rolesOf } from "./roles.ts";
import { type Block, parseSyntax, type Syntax } from "./syntax.ts";
import { type Part, render, type Sources } from "./variables.ts";

export type Origin = Line;

export interface RequestFile {
  /** The requests that are sent first, in order. */
  readonly setup: readonly Request[];
  /** The requests of one write, in order. Without a read, they only measure downtime. */
  readonly writes: readonly Request[];
  /** The last of those, whose reply acknowledges the write. */
  readonly write: Request;
  /** A plain `read` comes first. */
  readonly reads: readonly Read[];
  /** Its requests are only timed, so the proof need not prepare any check of the data. */
  readonly isOnlyTimed?: boolean;
  /** Where requests may go, each with its first line. That of the write comes first. */
  readonly origins: readonly Origin[];
  /** Notes for the user on the parts of the file that are not used. */
  readonly notes: readonly string[];
  /** The one among them that names the requests that are not sent. */
  readonly ignored: string | undefined;
  /** The files and variables that it was made from. */
  readonly inputs: SentInputs;
}

export function isRequestFile(workload = ""): boolean {
  return /\.(http|rest)$/i.test(workload) && !workload.includes("://");
}

/** Every other request file in its folder starts with its variables and requests. */
export const SETUP_FILE = "setup.http";

/** Whether a folder's entry gets a run. Editors and macOS leave hidden files such as `._a.http`. */
export function isWriteFile(name: string): boolean {
  return isRequestFile(name) && name !== SETUP_FILE && !name.startsWith(".");
}

const loaded = new Map<string, RequestFile>();

/**
 * Reads a file once. Call it only with what the user typed.
 * @param path absolute
 * @throws HarnessError BAD_SCENARIO with the line of the mistake; UsageError if it is unreadable
 */
export function requestFileAt(path: string): RequestFile {
  const file = loaded.get(path) ?? readRequestFile(path);
  loaded.set(path, file);
  return file;
}

function readRequestFile(path: string): RequestFile {
  // biome-ignore lint/style/noProcessEnv: the file names variables of the user's environment
  const env = process.env;
  const sentFile = env[SENT_INPUTS_VARIABLE];
  const sent =
    sentFile === undefined ? undefined : (JSON.parse(readFileSync(sentFile, "utf8")) as SentInputs);
  const inputs = new Inputs(env, sent);
  return compileFile(inputs.text(path), path, inputs);
}

export function parseRequestFile(
  text: string,
  path: string,
  env: SentInputs["variables"],
): RequestFile {
  return compileFile(text, path, new Inputs(env));
}

function compileFile(text: string, path: string, inputs: Inputs): RequestFile {
  const shared = sharedSetupOf(path, inputs);
  const syntax = joined(shared, parseSyntax(text, basename(path)));
  const roles = rolesOf(syntax.blocks, basename(path));
  refuseSharedWrite(roles.writes.find((block) => shared.blocks.includes(block)));
  const folder = dirname(path);
  const environments = new Environments(folder, syntax.environment, inputs);
  const sources = { ...syntax, roles, environments, inputs, folder };
  const writes = roles.writes.map((block) => compileRequest(block, sources));
  const write = writes.at(-1);
  invariant(write !== undefined, "a file has a write");
  const reads = compileReads(sources, setupOf(writes, sources));
  const setup = setupOf([...writes, ...reads], sources);
  const sent = [...writes, ...setup, ...reads];
  const unsent = syntax.blocks.filter((block) => !sent.some((used) => used.block === block));
  const sendsId = writes.some((request) => uses(request, "id"));
  if (!sendsId && reads.some(needsId)) {
    const hint =
      "If the read shows a number that each write moves, put # @total and its path above it.";
    throw mistake(write, "the write must send {{id}}, by which the read finds it", hint);
  }
  refuseIdleLines([...setup, ...writes], writes, reads);
  refuseMeant(unsent, { ...roles, reads: reads.map(({ block }) => block) }, sendsId);
  refuseLookUp(setup, setupOf(writes, sources));
  refuseIdleRetry(sent, reads.length > 0 ? writes : []);
  const origins = sent.flatMap((request) => originOf(request, request !== writes[0]));
  hideSecretsOf(sent, origins);
  const ignoredOf = (isShared: boolean): string | undefined =>
    noteOnIgnored(unsent.filter((block) => shared.blocks.includes(block) === isShared));
  const ignored = [ignoredOf(true) ?? [], ignoredOf(false) ?? []].flat().join("; ") || undefined;
  const notes = [
    ignored ?? [],
    notesOnSetup(setup, writes, sources),
    environments.note ?? [],
    sent.flatMap((used) => used.notes),
  ];
  return {
    setup,
    writes,
    write,
    reads,
    origins,
    notes: notes.flat(),
    ignored,
    inputs: inputs.used,
  };
}

function sharedSetupOf(path: string, inputs: Inputs): Syntax {
  const setupPath = join(dirname(path), SETUP_FILE);
  const applies = basename(path).toLowerCase() !== SETUP_FILE && inputs.exists(setupPath);
  const shared = parseSyntax(applies ? inputs.text(setupPath) : "", SETUP_FILE);
  refuseSharedWrite(shared.blocks.find((block) => /^write(?:$|[-_])/.test(nameOf(block))));
  return shared;
}

/** It would be tested in place of each file's own write. */
function refuseSharedWrite(write: Block | undefined): void {
  if (write === undefined) return;
  const why = `every request file beside ${SETUP_FILE} starts with it, so it cannot have the write`;
  throw mistake(write.start, why, `Move the write to another file, or rename ${SETUP_FILE}.`);
}

function joined(top: Syntax, own: Syntax): Syntax {
  const environment = top.environment ?? own.environment;
  if (own.environment !== undefined && own.environment.text !== environment?.text)
    throw mistake(own.environment, `${environment?.at} already chooses an environment`);
  const offset = top.blocks.length;
  const variables = new Map(top.variables);
  for (const [name, lines] of own.variables) {
    const moved = lines.map((line) => ({ ...line, before: line.before + offset }));
    variables.set(name, [...(variables.get(name) ?? []), ...moved]);
  }
  const blocks = own.blocks.map((block) => ({ ...block, index: block.index + offset }));
  return { blocks: [...top.blocks, ...blocks], variables, environment };
}

/** @param retried the requests that can be retried */
function refuseIdleRetry(sent: readonly Request[], retried: readonly Request[]): void {
  const idle = sent.find((it) => it.flags.includes("retry") && !retried.includes(it));
  const line = idle?.block.directives.find(({ name }) => name === "retry");
  if (line !== undefined)
    throw mistake(line, "@retry applies only to the write of a file that also has a read");
}

function hideSecretsOf(sent: readonly Request[], origins: readonly Origin[]): void {
  const credentials = sent.flatMap(credentialsIn);
  const names = sent.flatMap(namesIn);
  const namesakes = credentials.filter((it) => names.includes(it) && isWording(it));
  const hide = (secret: string): void =>
    namesakes.includes(secret) ? addNamesakeSecret(secret) : addSecret(secret);
  for (const part of sent.flatMap(({ parts }) => parts)) {
    // Records name the services, so an address is no secret.
    if (part.from === "environment" && !origins.some((origin) => origin.text.includes(part.text)))
      // A value for a JSON body is escaped, and an application may repeat it as it is.
      for (const secret of [part.text, parseJson(`"${part.text}"`)])
        if (typeof secret === "string") hide(secret);
  }
  for (const credential of credentials) hide(credential);
}

/** A request that creates something for the write may be meant as the write's first step. */
function notesOnSetup(
  setup: readonly Request[],
  writes: readonly Request[],
  { roles }: Sources,
): readonly string[] {
  const used = writes.flatMap(setupUsedBy);
  const credentials = credentialsOf(setup, [...setup, ...writes]);
  return setup
    .filter(({ block }) => used.includes(block) && !roles.setup.includes(block))
    .filter((request) => request.method !== "GET" && !isLogin(request, credentials))
    .filter(({ command }) => command === undefined)
    .map(
      ({ at, block }) =>
        `${at}: ${nameOf(block)} is sent only once, as setup. To send it with each write, name both requests write-…; otherwise name it setup-…`,
    );
}

function uses({ parts }: Request, source: Part["from"]): boolean {
  return parts.some(({ from }) => from === source);
}

function setupUsedBy({ parts }: Request): readonly Block[] {
  return parts.flatMap((part) => (part.from === "setup" ? part.source : []));
}

/** In the order of the file, except that a request comes after those that it refers to. */
function setupOf(users: readonly Request[], sources: Sources): readonly Request[] {
  const needed = new Map<Block, Request>();
  // The loop also visits what it appends.
  const queue = [...sources.roles.setup, ...users.flatMap(setupUsedBy)];
  for (const block of queue) {
    if (needed.has(block)) continue;
    const request = compileRequest(block, sources);
    needed.set(block, request);
    queue.push(...setupUsedBy(request));
  }
  const ordered = new Set<Request>();
  const add = (block: Block, waiting: readonly Block[]): void => {
    const request = needed.get(block);
    if (request === undefined || ordered.has(request)) return;
    if (waiting.includes(block))
      throw mistake(request, "this request and another each need the other's reply");
    for (const earlier of setupUsedBy(request)) add(earlier, [...waiting, block]);
    ordered.add(request);
  };
  for (const block of sources.blocks) add(block, []);
  return [...ordered];
}

/**
 * Refuses a request that looks a write up for a read. As setup, it would be sent before any write.
 * @param ofWrite the setup that the file would have without its reads
 */
function refuseLookUp(setup: readonly Request[], ofWrite: readonly Request[]): void {
  const lookUp = setup.find(
    (it) => uses(it, "id") && !ofWrite.some(({ block }) => block === it.block),
  );
  if (lookUp === undefined) return;
  const why = `only a read refers to this request, so it is sent once, before any write, and its {{id}} is that of no write`;
  const hint = "To send it for each write, name it read-…. To send it once, name it setup-….";
  throw mistake(lookUp, why, hint);
}

/** @param mayFollow the whole URL may be one that an earlier request returned */
function originOf(request: Request, mayFollow: boolean): readonly Origin[] {
  const { url, at, command } = request;
  if (command !== undefined) return [];
  const end = url.findIndex(({ from }) => from !== "file" && from !== "environment");
  const start = render(end < 0 ? url : url.slice(0, end), 0, new Map());
  if (start === "" && mayFollow) return [];
  const origin = urlOf(start)?.origin;
  if (origin !== undefined) return [{ text: origin, at }];
  throw mistake({ at }, "the URL must start like http://shop:8080/");
}
