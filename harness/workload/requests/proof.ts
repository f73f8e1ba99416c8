/** Proves, before any fault, that a file's requests work and that its read can be trusted. */
import { HarnessError, type HarnessErrorCode } from "../../support/errors.ts";
import { HIDDEN, hideSecrets } from "../../support/secrets.ts";
import { type Exchange, lacking } from "./application.ts";
import type { Request } from "./file.ts";
import { nextId } from "./ids.ts";
import { mapLeaves, parseJson } from "./json.ts";
import { inParallel, type Reader, Search } from "./search.ts";
import { SEE_REFERENCE } from "./syntax.ts";
import { render } from "./variables.ts";

/** With one more write, this exceeds the usual sizes of a page. The read-back looks for larger ones. */
const BURST = 100;
const RETRY_MS = 500;
/** A 4xx is rarely a sign of an application that is still starting. */
const REFUSED_FOR_MS = 2_000;
const SHOWN_MAX = 400;
/** JSON has no spaces at which a terminal report could wrap it. */
const LONG_WORD = /\S{60}(?=\S)/g;

/**
 * @returns how many rows of a listing one write has
 * @throws HarnessError BAD_REQUESTS with the exchange; WORKLOAD_FAILED if nothing is served
 */
export async function prove(reader: Reader, readyMs: number): Promise<number> {
  const { application, via } = reader;
  const { read, isListing } = application.file;
  application.mayLogInAgain = false;
  await untilServed(reader, readyMs, "setup", () => application.logIn(via));
  const noun = read === undefined ? "request" : "write";
  const write = await untilServed(reader, readyMs, noun, () => application.write(via, nextId()));
  application.mayLogInAgain = read === undefined;
  if (read === undefined || write === null) return 1;

  const search = new Search(reader, read);
  await search.drain([write]);
  const refuse = (why: string, hint: string, code?: HarnessErrorCode): HarnessError =>
    failed(reader, `${read.at}: ${why}`, [write, search.last], hint, code);
  if (!search.counts.has(write.id)) {
    const hint =
      "The read must reply with a 2xx whose body holds the id. A listing must fit one page.";
    throw refuse(`the read did not find the write with id ${write.id}`, hint);
  }
  const id = nextId();
  const values = [...write.picked].map(
    ([part, it]) => [part, it.replaceAll(`${write.id}`, `${id}`)] as const,
  );
  await search.drain([{ id, picked: new Map(values) }], 0);
  if (search.counts.has(id)) {
    const hint =
      "The reply repeats the request. Read by a key from the write's reply, or list all writes.";
    throw refuse(`the read found id ${id}, which was never written`, hint);
  }

  const [again, repeated] = [await application.logIn(via), new Search(reader, read)];
  if (again?.failure === null) await repeated.drain([write], 0);
  application.mayLogInAgain = repeated.counts.has(write.id);
  return isListing ? proveListing(reader, read, readyMs) : 1;
}

async function proveListing(reader: Reader, read: Request, readyMs: number): Promise<number> {
  const { application, via } = reader;
  // The count of rows must come from at least one write, even if a rate limit refuses the others.
  const next = () => application.write(via, nextId());
  const writes = [(await untilServed(reader, readyMs, "second write", next)) ?? []].flat();
  await inParallel(Array.from({ length: BURST }, nextId), async (id) => {
    const write = await application.write(via, id);
    if (write.failure === null) writes.push(write);
  });
  const search = new Search(reader, read);
  await search.drain(writes);
  const counts = writes.flatMap(({ id }) => search.listing.counts.get(id) ?? []);
  // An application that loses writes under a burst is for the run to report.
  if (counts.length === writes.length || (await search.addOne()) === "found")
    return counts.sort((a, b) => a - b)[counts.length >> 1] ?? 1;
  const why = `${read.at}: without any fault, the read lists only ${counts.length} of ${writes.length} writes`;
  const hint = "If it has pages, ask for a larger one, or read one write by its id.";
  throw failed(reader, why, [search.last], hint);
}

/** Null if there is no such request, or the load was closed. */
async function untilServed(
  reader: Reader,
  readyMs: number,
  noun: string,
  send: () => Promise<Exchange> | null,
): Promise<Exchange | null> {
  const began = reader.now();
  for (let done = await send(); done !== null && !reader.isClosed(); done = await send()) {
    const { request, reply, failure, missing } = done;
    if (missing !== undefined)
      throw failed(reader, `${lacking(missing)} in this exchange`, [done], "Correct the path.");
    if (failure === null) return done;
    const isRefused = reply !== null && reply.status < 500;
    // A proxy replies with 404 until it knows its backend.
    const patienceMs = isRefused && reply.status !== 404 ? REFUSED_FOR_MS : readyMs;
    if (reader.now() - began > patienceMs) {
      const why = `${request.at}: the ${noun} failed before any fault (${failure.error})`;
      if (isRefused)
        throw failed(reader, why, [done], "Correct the request, so that it gets a 2xx.");
      const hint = "Check the URL and its port, and the logs in the run folder.";
      throw failed(reader, why, [done], hint, "WORKLOAD_FAILED");
    }
    await reader.pause(RETRY_MS);
  }
  return null;
}

function failed(
  { application }: Reader,
  why: string,
  exchanges: readonly (Exchange | null)[],
  hint: string,
  code: HarnessErrorCode = "BAD_REQUESTS",
): HarnessError {
  const shown = exchanges.flatMap((it) =>
    it ? linesOf(it, it.request === application.file.setup) : [],
  );
  return new HarnessError(code, [why, ...shown].join("\n"), { hint: `${hint} ${SEE_REFERENCE}` });
}

/** Leaves out headers and the body of a setup, which may spell out a password. */
function linesOf({ request, id, values, reply, failure }: Exchange, isSetup: boolean): string[] {
  const secret = request.parts.filter(({ from }) => from === "environment" || from === "setup");
  const masked = new Map([...values, ...secret.map((it) => [it, HIDDEN] as const)]);
  const { status, headers, body = "" } = reply ?? {};
  const isSecret = isSetup && (status ?? 0) < 400;
  const location = isSetup || !headers?.location ? "" : ` Location: ${headers.location}`;
  const lines = [
    `> ${request.method} ${render(request.url, id, masked).replace(/\/\/[^/]*@/, "//")}`,
    `> ${isSetup ? "" : render(request.body, id, masked)}`,
    `< ${status ?? failure?.error}${location}`,
    `< ${isSecret && body !== "" ? mapLeaves(parseJson(body) ?? "", () => HIDDEN) : body}`,
  ];
  return lines
    .map((it) => hideSecrets(it).replace(/\s+/g, " ").trim())
    .filter(({ length }) => length > 1)
    .map((it) => (it.length > SHOWN_MAX ? `${it.slice(0, SHOWN_MAX)}…` : it))
    .map((it) => it.replace(LONG_WORD, "$&\n"));
}
