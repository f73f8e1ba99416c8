/** Tests that a request with `# @retry` has no second effect if it is sent again without a fault. */
import { isDoubled, isMiss } from "../../../check/requests/readings.ts";
import { nameOfPath } from "../../../check/requests/tables.ts";
import { ignoreLinesOf } from "../../../check/stories/lines.ts";
import { stepOf } from "../../../check/totals/steps.ts";
import { tablesIn } from "../../../check/totals/tables.ts";
import { listed, typedName } from "../../../check/totals/wording.ts";
import { nextId } from "../ids.ts";
import { askAll, drain, type Wait } from "../sending/drain.ts";
import { Readings } from "../sending/readings.ts";
import { quietMsOf } from "../sending/rest.ts";
import type { Write } from "../sending/write.ts";
import { Counter } from "../totals/counter.ts";
import { withTally } from "../totals/tallies.ts";
import { refusal } from "./transcript.ts";

/** Something that a retry has changed. Without `isRow`, it is a value. */
interface Effect {
  readonly read: { readonly name: string; readonly at: string };
  /** Empty for a whole reply. */
  readonly name: string;
  readonly isRow: boolean;
}

/**
 * @param wait with the reads that follow single writes
 * @throws HarnessError BAD_REQUESTS with the lines that would accept the second effect
 */
export async function requireSafeRetries(wait: Wait): Promise<void> {
  const { reader } = wait;
  const { writes, isOnlyTimed } = reader.application.file;
  for (const [index, request] of isOnlyTimed ? [] : writes.entries()) {
    const effects = request.flags.includes("retry") ? await effectsOfRetry(wait, index) : [];
    if (effects.length === 0 || reader.isClosed()) continue;
    const hints = [...new Set(effects.map(({ read }) => read.name))].map((name) => {
      const own = effects.filter(({ read }) => read.name === name);
      const namesOf = (isRow: boolean): string[] =>
        own.flatMap((it) => (it.isRow === isRow ? it.name : []));
      const rows = [...new Set(namesOf(true))];
      const allow = ["# @allow duplicates", ...rows.filter(Boolean).map(typedName)].join(" ");
      return [
        `put above ${name}:`,
        ...(rows.length > 0 ? [allow] : []),
        ...ignoreLinesOf(namesOf(false)),
      ].join("\n");
    });
    const places = listed([...new Set(effects.map(({ read, name }) => name || `"${read.name}"`))]);
    const why = `${request.at}: without any fault, a retry of this request has a second effect in ${places}`;
    const fix = "Commit the request's key with its effects, and reply to a retry from that record.";
    throw refusal(
      reader,
      why,
      [],
      `${fix} If it is intended, as in a log of attempts, ${hints.join("\nAnd ")}\n`,
    );
  }
}

async function effectsOfRetry(wait: Wait, index: number): Promise<readonly Effect[]> {
  const { reader, inquiries } = wait;
  const { application, via } = reader;
  const { lessons } = application;
  const quietMs = lessons.isDeferred || lessons.totals?.lagMs ? quietMsOf(reader) : 0;
  const counter = new Counter(reader);
  const submission = application.begin(nextId());
  const { failure, id, picked, drawn } = await application.submit(via, submission, index + 1);
  const write: Write = {
    id,
    picked: new Map(picked),
    drawn,
    progress: { acknowledged: index + 1, sent: index + 1 },
  };
  const readings = new Readings(inquiries);
  const isWhole = (): boolean => readings.of(write).every(({ fate }) => fate === "whole");
  const ask = (): Promise<void> => askAll(inquiries, (it) => (it.canAsk(write) ? [write] : []));
  await ask();
  await drain(wait, (it) => (it.canAsk(write) && !isWhole() ? [write] : []));
  if (failure !== null || !isWhole()) return [];
  const { last: before } = await counter.awaitRest(lessons.totals ? quietMs : 0);
  await application.submit(via, { ...submission, done: index }, index + 1);
  const { last: after } = await counter.awaitRest(quietMs);
  await ask();
  const ofReads = readings.of(write).flatMap((reading): readonly Effect[] => {
    const { read, damage } = reading;
    const source = read.source ?? read;
    if (isDoubled(reading))
      return read.allows?.duplicates ? [] : [{ read: source, name: read.table ?? "", isRow: true }];
    return isMiss(reading)
      ? damage.map(({ path }) => ({
          read: source,
          name: nameOfPath(path, read.table),
          isRow: false,
        }))
      : [];
  });
  if (lessons.totals === undefined) return ofReads;
  const { recorded } = withTally({ recorded: lessons.totals, last: before }, "repeat", after);
  const requests = recorded.tallies.at(-1)?.requests ?? [];
  const ofTotals = tablesIn(recorded, counter.reads).flatMap(
    ({ exact, allows, read, name, isById }) => {
      const moved = exact.filter(
        (total) =>
          total.moves.at(-1) !==
          requests.reduce((sum, [kind, count]) => sum + count * stepOf(total, kind), 0),
      );
      if (allows.duplicates || isById) return [];
      if (moved.some(({ column }) => column === undefined)) return { read, name, isRow: true };
      return moved.map(({ column }) => ({ read, name: `${name}${column}`, isRow: false }));
    },
  );
  return [...ofReads, ...ofTotals];
}
