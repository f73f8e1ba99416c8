/** Compiles the reads of a `.http` request file, and decides how each finds a write. */
import { USUAL_STATUS } from "../../../check/requests/answers.ts";
import {
  allowancesOf,
  allowedNamesOf,
  allowLinesOf,
  ignoredNamesOf,
  ignoreLinesIn,
} from "./allowances.ts";
import { mistake } from "./mistake.ts";
import { compileRequest, type Read, type Request } from "./request.ts";
import { blocksNamedLike, nameOf } from "./roles.ts";
import type { Block } from "./syntax.ts";
import { totalLinesOf, totalPathsOf } from "./totals.ts";
import type { Sources } from "./variables.ts";

/**
 * A plain `read` comes first, and then those named `read-…`.
 * @param setup that of the write, which may have such a name too
 * @throws HarnessError BAD_SCENARIO
 */
export function compileReads(sources: Sources, setup: readonly Request[]): readonly Read[] {
  const { blocks, roles } = sources;
  const taken = [...roles.writes, ...setup.map(({ block }) => block)];
  const named = blocksNamedLike(blocks, "read").filter((block) => !taken.includes(block));
  const all = [...roles.reads, ...named];
  const withAll = { ...sources, roles: { ...roles, reads: all } };
  const compiled = new Map<Block, Read>();
  // A read may use the replies of those above it.
  for (const block of all.toSorted((left, right) => left.index - right.index))
    compiled.set(block, compileRead(block, withAll, compiled));
  const reads = all.flatMap((block) => compiled.get(block) ?? []);
  const second = reads.find((read) => reads.find(({ name }) => name === read.name) !== read);
  if (second === undefined) return reads;
  throw mistake(second, `there is already a request named ${second.name}`, "Rename one.");
}

/** Whether the read can check nothing unless the write sends its id. */
export function needsId({ block, by, totals }: Read): boolean {
  const hasRule = block.directives.some(({ name }) => name === "expect");
  return by === "id" || (!hasRule && totals === undefined);
}

function compileRead(block: Block, sources: Sources, earlier: ReadonlyMap<Block, Read>): Read {
  const { writes } = sources.roles;
  const request = compileRequest(block, sources);
  const ownParts = request.parts.flatMap((part) => {
    if (part.from === "read") return earlier.get(part.source)?.ownParts ?? [];
    return part.from === "id" || part.from === "write" ? part : [];
  });
  const replies = ownParts.flatMap((part) =>
    part.from === "write" && part.side === "response" ? part.source : [],
  );
  const isListing = ownParts.length === 0;
  if (isListing && request.content !== undefined)
    throw mistake(request, "a read of a file must use {{id}} or a value of the write's reply");
  const totals = totalsOf(request, isListing);
  const byReply = replies.some((source) => source === writes.at(-1)) ? "reply" : "step";
  const ofAll = totals === "rows" ? "rows" : "listing";
  const by = replies.length > 0 ? byReply : isListing ? ofAll : "id";
  const allows = allowancesOf(block, writes, totals !== undefined);
  const allowedNames = [
    ...allowedNamesOf(block, false),
    ...(totals === undefined ? [] : writes.flatMap((write) => allowedNamesOf(write, true))),
  ];
  // By its exit status alone, a command such as `test -f` tells a write from an absent one.
  const isByStatus = request.command !== undefined && !isListing;
  const rules = request.rules.map((it) => (isByStatus && it === USUAL_STATUS ? "status 0" : it));
  const ignoredNames = ignoredNamesOf(block, totals === "rows");
  const ignores = ignoredNames.length > 0 && { ignores: ignoredNames.map(({ name }) => name) };
  const optional = { ...(allows && { allows }), ...(totals && { totals }), ...ignores };
  const names = { allowedNames, ignoredNames };
  return { ...request, rules, name: nameOf(block), by, ownParts, ...names, ...optional };
}

function totalsOf({ block, command }: Request, isListing: boolean): Read["totals"] {
  const [line] = totalLinesOf(block);
  if (line === undefined) return command?.kind === "count" ? "rows" : undefined;
  if (command?.kind === "count")
    throw mistake(line, "each table of a COUNT is a total already", "Remove the line.");
  if (isListing) return totalPathsOf(block);
  const hint = "Put it above a read that uses neither {{id}} nor the write's reply.";
  throw mistake(line, "a total is about all writes, but this read asks for one", hint);
}

/**
 * Refuses an `@allow`, an `@ignore` or a `@total` that would have no effect.
 * @param others the requests that are sent and are no reads, with `writes` among them
 */
export function refuseIdleLines(
  others: readonly Request[],
  writes: readonly Request[],
  reads: readonly Read[],
): void {
  const [total] = others.flatMap(({ block }) => totalLinesOf(block));
  if (total !== undefined) throw mistake(total, "@total applies only to a read");
  const [ignore] = others.flatMap(({ block }) => ignoreLinesIn(block));
  if (ignore !== undefined)
    throw mistake(ignore, "@ignore applies only to a read", "Put it above the read.");
  const [idle] = others
    .filter((request) => reads.length === 0 || !writes.includes(request))
    .flatMap(({ block }) => allowLinesOf(block));
  if (idle !== undefined)
    throw mistake(idle, "@allow applies only to a read, or to the write of a file that has one");
  const hasTotals = reads.some(({ totals }) => totals !== undefined);
  const [named] = [
    ...reads.flatMap(({ totals, allowedNames }) => (totals === undefined ? allowedNames : [])),
    ...(hasTotals ? [] : writes.flatMap(({ block }) => allowedNamesOf(block, true))),
  ];
  if (named === undefined) return;
  const hint =
    "Only a COUNT and a read with @total have those. Remove it, or give a loss its time.";
  throw mistake(
    named,
    `cannot allow that for ${JSON.stringify(named.name)}, which is no table or total`,
    hint,
  );
}
