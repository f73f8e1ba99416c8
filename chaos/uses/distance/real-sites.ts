/**
 * Adapts `faultline limits` to the user's own sites (`--ssh`). The command normally sweeps over
 * emulated distances to find where latency objectives fail. Real sites have one distance, so a
 * survey measures their links and disks, and its results replace flags such as `--rtt`.
 */

import { median, quantile } from "simple-statistics";
import { readSites } from "../../../harness/bed/ssh/sites.ts";
import { roundTripsOf, type Survey, surveySites } from "../../../harness/bed/ssh/survey.ts";
import { PAYLOAD_SHARE } from "../../../harness/record/tcp.ts";
import { quoted } from "../../../harness/support/command-line.ts";
import { nearestFolder } from "../../../harness/support/nearest-folder.ts";
import { geographyOf } from "../../plan/real-sites.ts";
import { POINT_REPLAY, questionWords } from "./measurement/failed-point.ts";
import type { Context } from "./measurement/testbed.ts";
import { AXES, badFlag, flagOf, LINK_FLAGS, type SweepFlags } from "./question/flags.ts";
import { parseObjective } from "./question/objectives.ts";
import { distributionOf } from "./question/ping/distribution.ts";
import { flagsOf } from "./question/ping/link.ts";
import type { Settings } from "./question/settings.ts";
import { factsOf } from "./site-facts.ts";

const EXAMPLE = '--ssh b=ops@ams1,third=ops@par1 --request "12 writes"';
/** These describe a link or a disk, which are real here. */
const MEASURED = [
  ...AXES,
  ...LINK_FLAGS,
  "ping",
  "points",
  "routeFactor",
  "quorumRtt",
  "flush",
] as const;
/** The least and the most that `--flush` takes, in milliseconds. */
const FLUSH_MS = { min: 0.001, max: 1_000 } as const;

/** @throws UsageError */
export function requireSiteQuestion(ssh: string, flags: SweepFlags): void {
  const surplus = MEASURED.find((name) => flags[name] !== undefined);
  if (surplus !== undefined)
    throw badFlag(`--ssh measures the sites as they are: leave out ${flagOf(surplus)}`, EXAMPLE);
  if (flags.withDr === true) throw badFlag("--ssh has no recovery site (--with-dr)", EXAMPLE);
  if (flags.objective?.some((text) => parseObjective(text)?.metric.kind === "rpo") === true)
    throw badFlag("--ssh has no recovery site: give its link with --ping and --bandwidth", EXAMPLE);
  if (!readSites(ssh).some(({ name }) => name === "third"))
    throw badFlag(
      "a site loss needs a quorum service at a third site: add third= to --ssh",
      EXAMPLE,
    );
}

/** @throws HarnessError SITE_FAILED */
export function surveyFor(
  ssh: string,
  out: string,
  { env, signal }: Pick<Context, "env" | "signal">,
): Promise<Survey> {
  return surveySites(ssh, "load", { env, signal, localDir: nearestFolder(out) });
}

/** Adds the measured round trips, from which the timeouts follow. */
export function withSites(flags: SweepFlags, survey: Survey): SweepFlags {
  const { linkDelayMs, quorumRtt = 0, assumedRtt } = geographyOf(roundTripsOf(survey), flags);
  return {
    ...flags,
    rtt: `${2 * linkDelayMs}ms`,
    quorumRtt: `${quorumRtt}ms`,
    ...(assumedRtt !== undefined && { assumedRtt: `${assumedRtt}ms` }),
  };
}

/** @param typed the flags without the measured ones */
export function describeSites(settings: Settings, survey: Survey, typed: SweepFlags): Settings {
  const { description } = settings;
  const facts = factsOf(survey);
  const isAssumed = ({ flag }: { readonly flag?: string | undefined }): boolean =>
    !MEASURED.some((name) => flagOf(name) === flag);
  const flushes = flushesOf(survey).map((ms) => ({ p50Ms: median(ms), p99Ms: quantile(ms, 0.99) }));
  return {
    ...settings,
    isSearch: false,
    hasDr: false,
    description: {
      ...description,
      given: "link",
      canDr: false,
      flushes,
      assumptions: description.assumptions.filter(isAssumed),
      cautions: facts.flatMap(({ caution }) => caution ?? []),
      sites: {
        facts: facts.map(({ name, value }) => ({ name, value })),
        simulate: simulateCommand(survey, typed),
      },
    },
  };
}

/** Of site a and site b. */
function flushesOf({ sites }: Survey): number[][] {
  return sites.slice(0, 2).map(({ flushesMs }) => [...flushesMs]);
}

/** The same question in bed `sim`, where the sites can be moved. */
function simulateCommand(survey: Survey, { ssh: _ssh, ...typed }: SweepFlags): string {
  const times = [...(survey.paths[0]?.roundTripsMs ?? [])];
  const { jitter = "0" } = flagsOf(
    distributionOf({ times, summary: null, received: times.length }),
    0,
    {},
  );
  const { rtt = "0", ...measured } = withSites(typed, survey);
  const flush = flushesOf(survey).map((ms, index) => {
    const bounded = Math.min(FLUSH_MS.max, Math.max(FLUSH_MS.min, median(ms)));
    return `${"ab"[index]}=${Number(bounded.toPrecision(2))}ms`;
  });
  // `--bandwidth` counts packet headers too.
  const kilobits = Math.round((8 * (survey.bulk?.toB ?? 0)) / PAYLOAD_SHARE / 1_000);
  const bandwidth =
    kilobits < 8 ? {} : { bandwidth: `${Number(kilobits.toPrecision(3)) / 1_000}Mbit` };
  const question = { ...measured, bed: "sim", jitter, flush, ...bandwidth };
  const level = typed.level === undefined ? [] : ["--level", typed.level];
  return POINT_REPLAY + ["--rtt", rtt, ...level, ...questionWords(question)].map(quoted).join(" ");
}
