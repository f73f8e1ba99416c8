/**
 * Parses the values of the flags of `faultline limits`: distances, times, rates and sizes with
 * their units. A bad value throws a `UsageError` with a correct example.
 */
import { parseMiles, ROUTE_FACTOR, rttOfMiles } from "../../../../harness/record/fibre.ts";
import type { LinkDelay } from "../../../../harness/rig/rig.ts";
import { readBandwidth } from "../../../../harness/support/input/bandwidth.ts";
import { readDuration, readDurationWithUnit } from "../../../../harness/support/input/duration.ts";
import { readPerSecond } from "../../../../harness/support/input/per-second.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";

/** The alternative flags for the distance, which is the x axis of a sweep. */
export const AXES = ["distance", "rtt"] as const;
export const SITE_FLAGS = ["quorumRtt", "failureTimeout", "lease", "assumedRtt"] as const;
export const LINK_FLAGS = ["jitter", "loss", "bandwidth"] as const;

/** Reads a number with its unit. Null for an unknown unit. */
type Reader = (text: string) => number | null;

const PERCENT: Reader = (text) => readNumber(text, "%");
const TIME_WITH_UNIT: Reader = (text) => (text === "0" ? 0 : readDurationWithUnit(text));
/** `8KiB`, `2 TB`, `1.5 GiB`. Kilo is 1,000 and kibi 1,024. A bare number is refused. */
const BYTES: Reader = (text) => {
  const [, amount, prefix = "", binary] =
    /^(\d*\.?\d+) ?(?:([kmgtp])(i)?(?:B|bytes?)?|B|bytes?)$/i.exec(text) ?? [];
  // `Mb` may mean megabits.
  if (amount === undefined || /[MGTP]b$/.test(text)) return null;
  const power = prefix === "" ? 0 : 1 + "kmgtp".indexOf(prefix.toLowerCase());
  return Math.round(Number(amount) * (binary === undefined ? 1_000 : 1_024) ** power);
};
/**
 * A bare number is accepted, because `--value-bytes` names its unit. `faultline run` does the same.
 */
const VALUE_BYTES: Reader = (text) => (/^\d+$/.test(text) ? Number(text) : BYTES(text));
/** Digits with a comma, a space, an apostrophe or a second point among them. */
export const SEPARATED: RegExp = /^\s*\d+(?:\.\d+\.|(?:\.\d+)?[,\s'’_])\d/;
export const SEPARATOR_RULE = "takes a decimal point, and no separator of thousands";
export const RATE_MAX = 100_000;
/** A shorter value could not be unique. */
export const WRITE_BYTES = { min: 16, max: 1_048_576 } as const;
const POINTS_MAX = 40;
const SPIKES_MAX = 12;
const SPIKE_EXAMPLE = '--jitter "1ms, 0.5% from 60ms to 80ms"';

interface Quantity {
  readonly example: string;
  readonly min?: number;
  readonly max: number;
  /** The unit of `min` and `max`. */
  readonly unit?: string;
  /** If absent, the value is a whole number. */
  readonly units?: Reader;
}

const QUANTITIES = {
  distance: { example: "0..600mi", max: 32_000, unit: "mi", units: parseMiles },
  rtt: { example: "0..20ms", max: 500, unit: "ms", units: readDuration },
  points: { example: "7", min: 2, max: POINTS_MAX },
  routeFactor: { example: "2.1", ...ROUTE_FACTOR, units: readNumber },
  level: { example: "2,3", min: 2, max: 3 },
  samples: { example: "2000", min: 20, max: 200_000 },
  rate: { example: "200", min: 1, max: RATE_MAX, unit: "/s", units: readPerSecond },
  loadInterval: { example: "5s", min: 1, max: 86_400_000, unit: "ms", units: TIME_WITH_UNIT },
  bootMs: { example: "30s", max: 600_000, unit: "ms", units: readDuration },
  baseLatency: { example: "4ms", max: 1e9, unit: "ms", units: TIME_WITH_UNIT },
  jitter: { example: "1ms", max: 1_000, unit: "ms", units: readDuration },
  loss: { example: "0.1%", max: 50, unit: "%", units: PERCENT },
  bandwidth: { example: "100Mbit", min: 1, max: 100_000_000, unit: " kB/s", units: readBandwidth },
  valueBytes: { example: "8KiB", ...WRITE_BYTES, unit: " bytes", units: VALUE_BYTES },
  dataSize: { example: "2TB", min: 1, max: 1e18, unit: " bytes", units: BYTES },
} as const satisfies Record<string, Quantity>;

type Flag = keyof typeof QUANTITIES;

/** The flags as the user typed them, before parsing. */
export type SweepFlags = { readonly [Name in Flag | (typeof SITE_FLAGS)[number]]?: string } & {
  readonly system?: string | undefined;
  readonly option?: Readonly<Record<string, string>> | undefined;
  readonly guest?: string | undefined;
  readonly request?: string;
  readonly workload?: string | undefined;
  readonly workloadOption?: Readonly<Record<string, string>> | undefined;
  readonly ping?: string;
  readonly load?: string;
  readonly loadDevice?: string;
  readonly loadUnit?: string;
  readonly ssh?: string | undefined;
  readonly flush?: readonly string[] | undefined;
  /** In milliseconds. */
  readonly timeLimit?: number | undefined;
  readonly withDr?: boolean;
  readonly objective?: readonly string[] | undefined;
};

/** The distances or round trips as typed, under whichever flag. */
export function rangeOf(flags: SweepFlags): string | undefined {
  return flags.distance ?? flags.rtt;
}

/** The round trips to measure, in milliseconds and ascending, from a list or range of distances. */
export function roundTripsOf(flags: SweepFlags, routeFactor: number): readonly number[] {
  const [axis = "distance", second] = AXES.filter((name) => flags[name] !== undefined);
  const example = `--${axis} ${QUANTITIES[axis].example}`;
  if (second !== undefined) throw badFlag(`give only one of --${axis} and --${second}`, example);
  const text = flags[axis] ?? QUANTITIES.distance.example;
  if (hasThousandsComma(text, QUANTITIES[axis].max)) {
    const advice = 'write 1200 for one number, or "1, 200" for two points';
    throw badFlag(`--${axis} ${text} is ambiguous: ${advice}`, example);
  }
  if (text.includes("...")) {
    throw badFlag(`--${axis} ${text} is ambiguous: a range has two dots`, example);
  }
  const points = read("points", flags.points ?? "2");
  const values = withTrailingUnit(text, ",").flatMap((item) => {
    const [from = 0, to, extra] = withTrailingUnit(item, "..").map((end) => read(axis, end));
    if (to === undefined) return from;
    if (to <= from || extra !== undefined) {
      throw badFlag(`--${axis} ${item}: a range is <nearest>..<farthest>`, example);
    }
    return Array.from(
      { length: points },
      (_, index) => from + ((to - from) * index) / (points - 1),
    );
  });
  const factor = axis === "distance" ? rttOfMiles(1, routeFactor) : 1;
  const rtts = new Set(values.map((value) => Number((value * factor).toFixed(3))));
  if (rtts.size <= POINTS_MAX) return [...rtts].sort((left, right) => left - right);
  throw badFlag(`a sweep takes at most ${POINTS_MAX} distances, got ${rtts.size}`, example);
}

/** Whether a comma may group the digits of one number, as in `1,000`, `1,200` or `0..12,500`. */
function hasThousandsComma(text: string, max: number): boolean {
  if (/\d,0\d\d|^\s*[1-9],\d{3}\D*$/.test(text)) return true;
  const inRanges = text.match(/(?<=\.\.)[1-9]\d?,\d{3}(?!\d)|(?<![\d.])[1-9]\d?,\d{3}(?=\.\.)/g);
  return (inRanges ?? []).some((number) => Number(number.replace(",", "")) <= Math.max(max, 9_999));
}

/** Splits the text. If only the last part has a unit, it applies to all of them. */
function withTrailingUnit(text: string, separator: string): readonly string[] {
  const parts = text.split(separator).map((part) => part.trim());
  const unit = /[a-zµμ]*$/i.exec(parts.at(-1) ?? "")?.[0] ?? "";
  if (parts.slice(0, -1).some((part) => /[a-z]/i.test(part))) return parts;
  return parts.map((part, index) => (index < parts.length - 1 ? part + unit : part));
}

/** The link's jitter, packet loss and bandwidth limit. Null if the flags ask for none of them. */
export function impairmentOf(flags: SweepFlags): LinkDelay | null {
  const terms = (flags.jitter ?? "0")
    .split(/,\s+/)
    .map((term) => term.split(/\s+(?:up to|from|to)\s+/));
  const [[jitter = "0"] = [], second] = terms.filter(({ length }) => length === 1);
  if (second !== undefined || terms.length > SPIKES_MAX || terms.some(({ length }) => length > 3))
    throw badFlag("--jitter takes one time, and then spikes", SPIKE_EXAMPLE);
  const spikes = terms.flatMap(([share = "", ...ends]) => {
    const [maxMs, minMs = 0] = ends.map((end) => read("bootMs", end, "jitter")).reverse();
    if (maxMs === undefined) return [];
    if (minMs > maxMs) throw badFlag("a spike ends before it begins", SPIKE_EXAMPLE);
    return { percent: read("loss", share, "jitter"), minMs, maxMs };
  });
  const jitterMs = read("jitter", jitter);
  const lossPercent = read("loss", flags.loss ?? "0");
  const rate = flags.bandwidth === undefined ? 0 : read("bandwidth", flags.bandwidth);
  if (jitterMs + lossPercent + rate + spikes.length === 0) return null;
  const link = { latencyMs: 0, jitterMs, lossPercent, rateKBps: Math.round(rate), spikes };
  return jitterMs === 0 ? link : { ...link, isPerPacket: true };
}

/**
 * Parses one value and checks its range.
 * @param name the entry of `QUANTITIES` that gives the units and the range
 * @param flag the flag to name in an error
 */
export function read(name: Flag, text: string, flag = name): number {
  const { example } = QUANTITIES[flag];
  const { min = 0, max, unit = "", units }: Quantity = QUANTITIES[name];
  const refuse = (why: string): UsageError =>
    badFlag(`${flagOf(flag)} ${why}, got ${JSON.stringify(text)}`, `${flagOf(flag)} ${example}`);
  const value = (units ?? readNumber)(text.trim());
  if (value === null) {
    if (SEPARATED.test(text)) throw refuse(SEPARATOR_RULE);
    if (/^\s*\d*\.?\d+\s*$/.test(text)) throw refuse("needs a unit");
    throw refuse(/^\s*\.?\d/.test(text) ? "has an unknown unit" : "must be a number of 0 or more");
  }
  if (value >= min && value <= max && (units !== undefined || Number.isInteger(value)))
    return value;
  throw refuse(
    `must be a ${units === undefined ? "whole " : ""}number from ${min} to ${max}${unit}`,
  );
}

/** In bytes a second: `45MB/s`, `200Mbit`, `1TB/day`, `40 GiB per hour`. Null for any other text. */
export function readByteRate(text: string): number | null {
  const [, size = "", period = ""] =
    /^(.*?(?:B|bytes?))\s*(?:\/|per |an? )\s*([a-zA-Z]+)$/.exec(text.trim()) ?? [];
  const periodMs = /^d(?:ay)?$/i.test(period) ? 86_400_000 : readDurationWithUnit(`1${period}`);
  const kilobytes = readBandwidth(text) ?? (BYTES(size) ?? 0) / (periodMs ?? Infinity);
  return kilobytes > 0 && kilobytes < Infinity ? 1_000 * kilobytes : null;
}

function readNumber(text: string, optionalUnit = ""): number | null {
  const [, amount, typed = ""] = /^(\d*\.?\d+)\s*([a-z%/]*)$/i.exec(text) ?? [];
  return typed === "" || typed === optionalUnit ? Number(amount) : null;
}

export function flagOf(name: string): string {
  return `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

export function badFlag(message: string, example: string): UsageError {
  return new UsageError(message, `Example: faultline limits ${example}`);
}
