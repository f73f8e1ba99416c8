/**
 * Decides how many new writes the read-back needs before it may blame a difference on a fault. An
 * application may give a few writes another reply, or refuse some after it has stored a part.
 */
import { keyOf } from "../../../check/requests/differences.ts";
import { fateOf, isDoubled, patternOf, type Reading } from "../../../check/requests/readings.ts";
import type { Write } from "../sending/write.ts";

/**
 * If a difference occurs by chance, the new writes would have it this often on average. They then
 * miss it in under 1 % of runs.
 */
export const EXPECTED_BY_CHANCE = 5;

function isDisturbed({ log = [], isOpen }: Write): boolean {
  return isOpen === true || log.some(({ failure }) => failure !== null);
}

function keysOf(reading: Reading): readonly string[] {
  const { read, fate, answer, damage } = reading;
  if (isDoubled(reading) && read.allows?.duplicates) return [];
  const isOtherStatus = fate === "unread" && answer.status !== null && read.by !== "listing";
  const keys = isOtherStatus ? [`${answer.status}`] : damage.map(keyOf);
  return keys.map((key) => `${read.name} ${key}`);
}

/**
 * 0 if no new write could explain any of these.
 * @param unsettled some of `all`
 */
export function referencesNeeded(
  unsettled: readonly Write[],
  all: readonly Write[],
  readingsOf: (write: Write) => readonly Reading[],
): number {
  const byKey = new Map<string, { times: number; isOfAny: boolean }>();
  const note = (key: string, isOfAny: boolean): void => {
    const seen = byKey.get(key) ?? { times: 0, isOfAny: false };
    byKey.set(key, { times: seen.times + 1, isOfAny: seen.isOfAny || isOfAny });
  };
  for (const write of unsettled) {
    const readings = readingsOf(write);
    for (const key of readings.flatMap(keysOf)) note(key, !isDisturbed(write));
    const isRefused = write.isOpen === true && Boolean(write.log?.at(-1)?.reply);
    if (isRefused && fateOf(readings, false) === "half-done") note(patternOf(readings), true);
  }
  // What only disturbed writes show would be as frequent among new writes as among those.
  const disturbed = all.filter(isDisturbed).length;
  const sizes = [...byKey.values()].map(
    ({ times, isOfAny }) => (EXPECTED_BY_CHANCE * (isOfAny ? all.length : disturbed)) / times,
  );
  return Math.ceil(sizes.reduce((most, size) => Math.max(most, size), 0));
}
