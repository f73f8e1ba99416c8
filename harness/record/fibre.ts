/** Conversions between straight-line distance and the round trip of light in optical fibre. */

export const KM_PER_MILE = 1.609344;
/** Fibre length divided by straight-line distance. */
export const ROUTE_FACTOR = { default: 1.5, min: 1, max: 5 } as const;
/** One way, at a group index of 1.468. */
const MS_PER_KM = 0.0049;

export function rttOfMiles(miles: number, routeFactor: number): number {
  return 2 * miles * KM_PER_MILE * routeFactor * MS_PER_KM;
}

export function milesOfRtt(rttMs: number, routeFactor: number): number {
  return rttMs / rttOfMiles(1, routeFactor);
}

/** Reads `150mi`, `150 miles`, `240km` or `240 kilometres` as miles. Null for anything else. */
export function parseMiles(text: string): number | null {
  const found = /^(\d*\.?\d+)\s*(?:mi|miles?|(km|kilomet(?:re|er)s?))$/i.exec(text.trim());
  if (found === null) return text.trim() === "0" ? 0 : null;
  return Number(found[1]) / (found[2] === undefined ? 1 : KM_PER_MILE);
}
