/** For each reason of an undecided answer, the input or run that would decide it. */
import { protectionLevelOf } from "../../../../harness/record/level.ts";
import type { Doubt } from "../../../../reports/limits/curves.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import type { Basis, Measurement } from "../../../../reports/limits/sweep.ts";
import { deciding } from "./latency-parts.ts";
import { samplesWanted } from "./samples.ts";

/** The most that `--samples` takes. */
const SAMPLES_MAX = 200_000;
const MINUTE_MS = 60_000;
const ON_REAL_LINK = "Measure it between your sites, with --ssh";

export const SOFTWARE_REMEDY =
  "Give the time on your hardware as --base-latency, or your application as --guest";

export const FLUSH_REMEDY = "Run the fio command in a folder on them, and add --flush fio.txt";

export const BOOT_REMEDY = "Give the time from its start to its first reply as --boot-ms";

export const LOAD_REMEDIES = {
  size: "Give it with --value-bytes, or measure the load for --load",
  unit: "State it with --load-unit, such as B/s, kB/s or B/5min",
  rewrites: "Get the least bandwidth, or run your application with a recovery site on this link",
  burst: "Record the load at shorter intervals",
  gap: "Give a recording without a pause, from a quiet time to a quiet time",
  link: "Get a steadier link, or leave more of it spare",
} as const;

/** A sentence without its full stop. */
export function remedyFor(
  doubt: Doubt,
  point: Measurement,
  basis: Basis | undefined,
  objective?: Objective,
): string {
  const again =
    basis?.source === "simulated" ? "Run it with --bed sim" : "Repeat it on an idle machine";
  const minutes = Math.ceil((3 * (basis?.timeLimitMs ?? 3 * MINUTE_MS)) / MINUTE_MS);
  const longer = `Allow more time with --time-limit ${minutes}m`;
  const sample =
    deciding(point).isOutOfTime === true ? longer : moreSamples(deciding(point), objective);
  // Only the pair runs on real sites.
  const onLink =
    protectionLevelOf(point) === null ? "Time these requests across the real link" : ON_REAL_LINK;
  const remedies: Record<Doubt, string> = {
    few:
      basis?.isEmulated === true
        ? `${moreSamples(point, objective)} with --time-limit ${minutes}m`
        : sample,
    close: sample,
    queue: sample,
    time: longer,
    ...LOAD_REMEDIES,
    error: onLink,
    single: "Repeat it with several values of --seed, and plan with the worst",
    trips: again,
    busy: again,
    base:
      basis?.stated === undefined
        ? "State that time with --base-latency"
        : "Leave out --base-latency to judge the cluster as it ran",
    emulated:
      "Give the time without distance on your hardware as --base-latency, which --from takes too",
    flush: FLUSH_REMEDY,
    software: SOFTWARE_REMEDY,
    boot: BOOT_REMEDY,
    placement: "Run the application at both sites",
    spread: `Give its median too, as in --base-latency ${(basis?.stated?.ms ?? 0) / 2}ms,${basis?.stated?.ms}ms`,
    ramp: basis === undefined ? "Measure it again, without --from" : rampRemedy(point),
    stalls: "Run it with --bed local and FAULTLINE_TOXIPROXY=embedded",
    firewall: onLink,
    tail: onLink,
    shape: onLink,
    machine: "Lower --rate, or repeat it on a faster machine",
    missing:
      objective === undefined
        ? again
        : `It takes a complete run with --objective "${objective.text}"`,
  };
  return remedies[doubt];
}

function rampRemedy(point: Measurement): string {
  const hasLimit = (deciding(point).bandwidth?.link ?? null) !== null;
  return hasLimit
    ? "Time a full copy across the real link"
    : "Give the link's capacity with --bandwidth";
}

function moreSamples(point: Measurement, objective: Objective | undefined): string {
  const { writesMs, readsMs, requests, counts } = point;
  const lists = [
    writesMs,
    readsMs,
    requests?.ms ?? [],
    (counts?.write ?? counts?.request)?.farMs ?? [],
  ];
  const taken = Math.max(...lists.map(({ length }) => length));
  if (taken >= SAMPLES_MAX) return "This distance is the limit itself, so ask about a shorter one";
  const wanted = 2 * Math.max(2 * taken, samplesWanted(point, objective ? [objective] : []));
  return `Try --samples ${Math.min(SAMPLES_MAX, Number(wanted.toPrecision(2)))}`;
}
