/** The door of `sweep.json`. Every release up to 0.12.0 wrote schema 1. */
import { type Fields, isFields } from "../parse.ts";
import { knownSchema, SWEEP_SCHEMA } from "../schemas.ts";
import { eachOf } from "./fields.ts";

/** Releases that stored no assumptions had no flags for these. */
const FIXED_ASSUMPTIONS = [
  { name: "write size", value: "100 bytes", flag: "--value-bytes", isDefault: true },
  { name: "flush", value: "the bed's own disk", flag: "--flush", isDefault: true },
];

/**
 * Up to release 0.9.0 a gap could hide anything, no block counted as rewritten, and samples under
 * a minute counted as even. Its sweeps keep their answers.
 */
const RANGES_UP_TO_0_9 = { gapBytesPerSecond: null, logPageBytes: 0, evenBelowMs: 60_000 };

const STALL = "the pair lost its redundancy while round trips were counted";

/** @throws HarnessError BAD_RECORD if a newer release wrote it */
export function currentSweep(stored: Fields, place: string): Fields {
  if (knownSchema(stored["schema"], SWEEP_SCHEMA, place) === SWEEP_SCHEMA) return stored;
  const { assumptions, basis, conditions, measurements, recording } = stored;
  // Releases without assumptions had the guest and `isUnchecked` only as text.
  const isWorded = assumptions === undefined;
  const currentPoint = (point: Fields): Fields => {
    const { incomplete } = point;
    const isUnchecked = isWorded && String(incomplete).includes("could not be checked");
    const stall = incomplete === STALL && { overload: ["a host stalled"] };
    return { ...point, ...stall, ...(isUnchecked && { isUnchecked }) };
  };
  const isOfFile = isFields(recording) && recording["source"] !== undefined;
  return {
    startedAt: null,
    given: null,
    ...(isWorded && { assumptions: FIXED_ASSUMPTIONS, ...guestIn(conditions) }),
    ...stored,
    schema: SWEEP_SCHEMA,
    measurements: eachOf(measurements, currentPoint),
    // No release judged a yes after a failover, and those up to 0.7.0 stored no load.
    ...(isFields(basis) && { basis: { isFailoverJudged: false, load: null, ...basis } }),
    ...(isOfFile && { recording: currentRecording(recording) }),
  };
}

/** Release 0.8.0 stored no gaps. */
function currentRecording(recording: Fields): Fields {
  const hasUnknownGaps = recording["gaps"] === undefined;
  return { ranges: RANGES_UP_TO_0_9, ...recording, ...(hasUnknownGaps && { hasUnknownGaps }) };
}

function guestIn(conditions: unknown): Fields {
  const flags = Array.isArray(conditions) ? conditions.map(String) : [];
  const name = flags.find((flag) => flag.startsWith("--guest "))?.slice("--guest ".length);
  return name === undefined ? {} : { guest: { name, isNative: false } };
}
