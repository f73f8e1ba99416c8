/**
 * Lists the inputs that a `faultline limits` answer depends on, such as the write size and the
 * flush time. Each is marked as given by the user or as a default. The reports print the list.
 */

import { hasCapability } from "../../../../harness/systems/registry.ts";
import { traitsOf } from "../../../../harness/workload/traits.ts";
import type { Assumption } from "../../../../reports/limits/sweep.ts";
import { describeTime } from "../../../../reports/limits/units.ts";
import type { AskedLoad } from "../load/load.ts";
import { DEFAULT_HARDWARE } from "./default-hardware.ts";
import { flagOf, type SweepFlags } from "./flags.ts";
import type { Settings } from "./settings.ts";

/** @param flags as typed, without the values that a ping file supplies */
export function assumptionsOf(flags: SweepFlags, settings: Settings): Assumption[] {
  const { method, system, description, timeoutMs } = settings;
  const of = (name: string, flag: keyof SweepFlags, usual: string, unit = ""): Assumption => {
    const given = flags[flag] as string | number | readonly string[] | undefined;
    const typed = given === undefined ? undefined : [given].flat().join(", ");
    const isBare = /^[\d.]+$/.test(typed ?? "");
    const value = typed === undefined ? usual : typed + (isBare ? unit : "");
    return { name, value, flag: flagOf(flag), isDefault: typed === undefined };
  };
  const ofLink = (flag: "jitter" | "loss", unit: string): Assumption =>
    flags.ping === undefined || flags[flag] !== undefined
      ? of(flag, flag, "none", unit)
      : { name: flag, value: `as in ${flags.ping}`, flag: flagOf(flag), isDefault: false };
  const isPair = hasCapability(system, "pair");
  const isMeasured = method.basis?.source === "measured";
  const slowMs = method.basis?.slowFlushMs;
  const assumedDisk =
    slowMs === undefined
      ? describeTime(DEFAULT_HARDWARE.flushMs)
      : `${DEFAULT_HARDWARE.flushMs} to ${describeTime(slowMs)}`;
  const ownDisk = isMeasured ? "this machine's disk" : assumedDisk;
  const flush = of("flush", "flush", ownDisk);
  if (!flush.isDefault && isMeasured) flush.value += ", or this machine's if it is slower";
  if (flush.isDefault && flags.baseLatency !== undefined)
    flush.value += " in a resync; otherwise part of --base-latency";
  const softwareMs = method.basis?.slowSoftwareMs;
  if (softwareMs !== undefined)
    flush.value += `, plus up to ${describeTime(softwareMs)} in the software above the disk`;
  const processing = `${describeTime(DEFAULT_HARDWARE.processingMs)} an operation plus its flush${method.rate === undefined ? "" : " and queue"}`;

  const { routeFactor, given } = description;
  const all: Assumption[] = [
    ...(method.isDatabase === true
      ? [of("application", "guest", "an ordinary database with one log")]
      : []),
    of("time without distance", "baseLatency", isMeasured ? "as measured" : processing),
    of("request", flags.workload === undefined ? "request" : "workload", "one write or read"),
    ...ofLoad(method, of),
    of("bandwidth", "bandwidth", "unlimited"),
    ...(given === "distance" ? [of("route factor", "routeFactor", String(routeFactor))] : []),
    ofLink("jitter", " ms"),
    ofLink("loss", " %"),
    ...(isPair
      ? [
          flush,
          of("data size", "dataSize", "not given"),
          of("failure timeout", "failureTimeout", describeTime(timeoutMs), " ms"),
          of("guest's start-up", "bootMs", "none", " ms"),
        ]
      : [{ name: "flush", value: ownDisk, isDefault: true }]),
    of(
      "objectives",
      "objective",
      method.objectives.map(({ text }) => text).join(", ") || "enough bandwidth",
    ),
  ];
  return all.filter(({ flag = "" }) => !method.isBytesOnly || !OF_COMMITS.includes(flag));
}

const OF_COMMITS = ["--guest", "--base-latency", "--request", "--rate"];

function ofLoad(
  { clients, valueBytes, bytes, workload }: AskedLoad,
  of: (name: string, flag: keyof SweepFlags, usual: string, unit: string) => Assumption,
): Assumption[] {
  const rate = of(
    "rate",
    "rate",
    `${clients === 1 ? "one client" : `${clients} clients`}, without pauses`,
    " a second",
  );
  const hasOwnSize = bytes !== undefined || traitsOf(workload?.name).replacesProbe;
  return [
    { ...rate, isDefault: rate.isDefault && clients === 1 },
    ...(hasOwnSize ? [] : [of("write size", "valueBytes", `${valueBytes} bytes`, " bytes")]),
  ];
}
