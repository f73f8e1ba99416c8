/** Holds the verdict in a run folder of the pair against the oracle. It reads only the files. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { downtime, lostWrites, type Request, type Stop, timeToRedundancy } from "./figures.ts";

/** A line of the history or an event. Each has only some of the fields. */
type Line = Readonly<
  Record<"at" | "op" | "step" | "atInjectUs", number> &
    Record<"type" | "f" | "key" | "role" | "site" | "value" | "why" | "right" | "host", string> &
    Record<
      "what" | "source" | "state" | "derived" | "process" | "fault" | "target" | "code",
      string
    >
>;
interface Plan {
  readonly workload: { readonly probePeriodMs: number };
  readonly steps: readonly {
    readonly downMs?: number;
    readonly upMs?: number;
    readonly channels?: readonly string[];
    readonly on?: string;
  }[];
}
type Figure = "measuredMs" | "silentMs" | "redundantMs" | "redundancyLosses";
interface Verdict {
  readonly recovery: readonly Partial<Record<Figure, number | null>>[];
  readonly lost: { readonly acknowledged: number };
}

export interface Setting {
  /** Two failure timeouts. */
  readonly failoverUs: number;
  readonly services: readonly string[];
}

const SLOWING = ["delay-link", "jump-clock", "drift-clock"];

export function requestsIn(history: readonly object[]): readonly Request[] {
  const lines = history as readonly Line[];
  const ends = new Map(lines.filter(({ type }) => type !== "invoke").map((end) => [end.op, end]));
  return lines.flatMap((line) => {
    const { type = "info", at: endedAt = Infinity, value: result } = ends.get(line.op) ?? {};
    return line.type === "invoke" ? { ...line, sentAt: line.at, type, endedAt, result } : [];
  });
}

/** Empty if all three figures agree. */
export function disagreementsIn(folder: string, setting: Setting): readonly string[] {
  const text = (name: string): string => readFileSync(join(folder, name), "utf8");
  const lines = (name: string) =>
    JSON.parse(`[${text(name).trim().replaceAll("\n", ",")}]`) as Line[];
  const plan = JSON.parse(text("plan.json")) as Plan;
  const { recovery, lost } = JSON.parse(text("verdict.json")) as Verdict;
  const events = lines("events.ndjson").sort((a, b) => a.at - b.at);
  const requests = requestsIn(lines("history.ndjson"));
  const until = Number(events.find(({ what }) => what.endsWith("converged"))?.at);
  const found: string[] = [];
  const compare = (name: string, value: number, least: number, most = least): void => {
    if (!(value >= least && value <= most)) found.push(`${name}: ${value}, not ${least}..${most}`);
  };
  const { surely, perhaps } = givenUp(requests, events);
  const missing = (others: readonly Request[]): number =>
    others.length + lostWrites(requests.filter((one) => !others.includes(one)));
  compare("lost writes", lost.acknowledged, missing(surely), missing(perhaps));
  const faults = redundancyIn(events, plan, setting, until);
  const probes = requests.filter(({ role }) => role === "probe");
  const sites = [...new Set(probes.map(({ site }) => site))];
  compare("entries", recovery.length, faults.length * sites.length);
  for (const [index, { us, losses }] of faults.entries()) {
    const { redundantMs, redundancyLosses } = recovery[index * sites.length] ?? {};
    compare(`redundancy after fault ${index}`, redundantMs ?? Infinity, us / 1_000);
    compare(`losses after fault ${index}`, Number(redundancyLosses), losses);
  }
  const from = faults[0]?.from;
  if (from === undefined) return found;
  const watched = { from, until, periodUs: 1_000 * plan.workload.probePeriodMs };
  const ranges = sites.map((own) =>
    downtime(
      probes.filter(({ site }) => site === own),
      watched,
    ),
  );
  const worst = (end: 0 | 1): number => Math.max(...ranges.map((range) => range[end])) / 1_000;
  const printed = recovery.flatMap(({ measuredMs, silentMs }) => [measuredMs ?? 0, silentMs ?? 0]);
  compare("downtime", Math.max(...printed), worst(0), worst(1));
  return found;
}

/** The writes of a split brain's discarded side. One in flight at its edge may be on either. */
function givenUp(requests: readonly Request[], events: readonly Line[]) {
  const pages = events.filter(({ what }) => what === "page");
  const routes = events.filter(({ what, state }) => what === "announce" && state === "accepted");
  const sides = pages
    .filter(({ why, right }) => why === "chosen" && right === "sole")
    .map(({ source, at: to }) => {
      const own = pages.filter((page) => page.source === source && page.at <= to);
      return {
        source,
        to,
        from: Number(own[own.findLastIndex(({ right }) => right !== "sole") + 1]?.at),
      };
    });
  const isDiscarded = (at: number, site = "s1"): boolean => {
    const route = routes.findLast((one) => one.source === `switch ${site}` && one.at <= at);
    return sides.some(
      ({ source, from, to }) => source === `host ${route?.host}` && at >= from && at <= to,
    );
  };
  const writes = requests.filter(
    ({ type, f }) => type === "ok" && !["read", "list", "ping"].includes(f),
  );
  const endsOf = ({ sentAt, endedAt, site }: Request) => [
    isDiscarded(sentAt, site),
    isDiscarded(endedAt, site),
  ];
  return {
    surely: writes.filter((write) => !endsOf(write).includes(false)),
    perhaps: writes.filter((write) => endsOf(write).includes(true)),
  };
}

/**
 * A loss starts at a fault since the previous loss:
 * - the first one, if the hosts report the loss within two failure timeouts of it, or while the only
 *   quorum service is out of reach;
 * - otherwise the last one that still lasts. Except for a cut link, that includes two timeouts after
 *   its heal. For `flap-link` it is the start of the down phase.
 *
 * Any other loss starts at its report. Beside a fault that only slows, a cut of `alink`, `mgmt`,
 * `lan`, `trunk` or `wan` explains only a loss within two timeouts. A fault counts the losses that
 * begin before the next fault. A link fault, or one that only slows, counts all until its heal.
 */
function redundancyIn(events: readonly Line[], plan: Plan, setting: Setting, until: number) {
  const steps = events.filter(({ what }) => what === "fault");
  const faults = steps
    .filter(({ state }) => state === "injected")
    .map((fault) => {
      const heal = steps.find(({ step, state }) => step === fault.step && state === "healed");
      return {
        ...fault,
        ...plan.steps[fault.step - 1],
        at: fault.atInjectUs,
        healedAt: heal?.at ?? Infinity,
      };
    });
  const stops = faults.flatMap(
    ({ fault, target, at, healedAt, downMs = 0, upMs = 0, channels, on }): Stop[] => {
      if (fault === "flap-link") {
        const cycle = 1_000 * (downMs + upMs);
        const downs = Array.from(
          { length: Math.ceil((healedAt - at) / cycle) },
          (_, n) => at + n * cycle,
        );
        return downs.map((down) => ({ at: down, surely: down, perhaps: down + 1_000 * downMs }));
      }
      if (SLOWING.includes(fault)) return [];
      const isCut = fault.endsWith("-link");
      const named = channels?.join() ?? on?.split("/")[1];
      const isPrompt = isCut && named !== undefined && !/quorum|storage/.test(named);
      const slowed = faults.filter(
        (one) => isPrompt && SLOWING.includes(one.fault) && one.healedAt > at,
      );
      const perhaps = Math.min(
        healedAt + (isCut ? 0 : setting.failoverUs),
        ...slowed.map((one) => one.at),
      );
      const isQuorum = isCut ? target.includes("quorum") : setting.services.includes(target);
      const isOnlyQuorum = isQuorum && setting.services.length === 1;
      return [
        { at, surely: Math.max(at + setting.failoverUs, isOnlyQuorum ? perhaps : 0), perhaps },
      ];
    },
  );
  const lanCuts = faults
    .filter(({ fault, target }) => !SLOWING.includes(fault) && /\blan\b/.test(target))
    .flatMap(({ at, healedAt, downMs, upMs = 0 }): [number, number][] => {
      if (downMs === undefined) return [[at, healedAt < until ? healedAt : Infinity]];
      const cycle = 1_000 * (downMs + upMs);
      const length = Math.ceil((healedAt - at) / cycle);
      return Array.from({ length }, (_, n) => [
        at + n * cycle,
        Math.min(healedAt, at + n * cycle + 1_000 * downMs),
      ]);
    });
  const withoutClients = events
    .filter(({ code }) => code === "nic-down")
    .flatMap(({ at }) => lanCuts.filter(([from, to]) => from <= at && at <= to).slice(-1));
  const reports = events
    .filter(({ what, at }) => (what === "state" || what === "exit") && at <= until)
    .map(({ at, what, source, process, derived }) => {
      const host = (what === "exit" ? process : source).replace("host ", "");
      return { at, host, isDuplex: derived === "duplex" };
    });
  return faults.map(({ fault, at: from, healedAt }, index) => {
    const to = Math.max(
      faults[index + 1]?.at ?? Infinity,
      /-(link|clock)$/.test(fault) ? healedAt : 0,
    );
    return { from, ...timeToRedundancy(reports, stops, { from, to }, withoutClients) };
  });
}
