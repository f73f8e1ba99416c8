/**
 * Decides which writes an overwritten value has lost. Between two writes it must show the last
 * acknowledged one, or one whose outcome is unknown. Every write after the one that it shows is lost.
 */
import type { ReadAnswer, ReadDescription, Sighting } from "../../record/request-details.ts";
import type { Operation } from "../shared/operations.ts";
import { isNotFound, isServed, showsWrite } from "./answers.ts";

/** Gives each read of such a value its answer for each write. */
export function withOverwrites(
  reads: readonly ReadDescription[],
  operations: readonly Operation[],
): readonly ReadDescription[] {
  const acknowledged = operations
    .flatMap(({ role, value, end, isRetry }) =>
      role !== "readback" && value !== null && end.kind === "ok"
        ? { id: value, isRetry, ...end }
        : [],
    )
    .sort((left, right) => left.at - right.at);
  const places = new Map(acknowledged.map(({ id }, place) => [id, place]));
  /** A retry may be answered from its key, and leave the value of an earlier write. */
  const lastNew = (place: number): number =>
    acknowledged[place]?.isRetry ? lastNew(place - 1) : place;
  const rounds = reads.map(({ sightings = [] }) => sightings);
  return reads.map((read) => {
    const answers: Record<string, ReadAnswer> = {};
    /** For each write that was shown before its acknowledgement: the place of the last one then. */
    const seenAt = new Map<string, number>();
    for (const [round, { last, shown, answer }] of read.sightings?.entries() ?? []) {
      // A proxy may reply with 404 during a start, so only the last failure for a write counts.
      if (!isServed(answer) && read.sightings?.[round + 1]?.last === last) continue;
      // A promotion may have given up the last write, and the one before it then stands in.
      const place =
        places.get(last) ?? acknowledged.findLastIndex(({ id }) => Number(id) < Number(last));
      const isOpen = (id: string | null): boolean =>
        id !== null && (places.get(id) ?? Number.POSITIVE_INFINITY) > place;
      if (shown !== null && isOpen(shown) && !seenAt.has(shown)) seenAt.set(shown, place);
      // Faultline's own first writes are older than any of the load.
      const isOfLoad = Number(shown) >= Number(acknowledged[0]?.id);
      const shownAt = isOfLoad ? (seenAt.get(shown ?? "") ?? -1) : -1;
      const newest = Math.max(shownAt, isOpen(shown) ? -1 : (places.get(shown ?? "") ?? -1));
      const isCurrent = newest >= lastNew(place) || !(isServed(answer) || isNotFound(answer));
      const gone = { ...answer, values: [] };
      const earlier = answers[last];
      if (earlier === undefined || showsWrite(earlier, read))
        for (const { id } of acknowledged.slice(isCurrent ? place : newest + 1, place + 1))
          answers[id] = isCurrent ? answer : gone;
      // If one read shows a write without an acknowledgement, all must.
      const all = rounds.flatMap((sightings): Sighting | [] => sightings[round] ?? []);
      const open = all.flatMap((it) => it.shown ?? []).find((id) => isOpen(id) && !places.has(id));
      if (open && all.length > 1 && all.every((it) => isServed(it.answer)))
        answers[open] = shown === open ? answer : gone;
    }
    return read.sightings === undefined ? read : { ...read, answers };
  });
}
