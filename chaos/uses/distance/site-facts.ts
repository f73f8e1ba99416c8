/**
 * Puts a survey of the user's sites into words, for `limits --ssh` and `doctor --ssh`. The survey
 * has measured their round trips, flush times and bandwidth.
 */
import { quantile } from "simple-statistics";
import type { SiteFacts, Survey } from "../../../harness/bed/ssh/survey.ts";
import type { SiteFact } from "../../../reports/limits/sites.ts";
import { describeBitRate, describeBytes, describeTime } from "../../../reports/limits/units.ts";

export interface SurveyFact extends SiteFact {
  /** Why figures from these sites may mislead. */
  readonly caution?: string;
}

export function factsOf({ sites, paths, bulk }: Survey): readonly SurveyFact[] {
  const rates =
    bulk &&
    `${describeBitRate(bulk.toB)} to site b and ${describeBitRate(bulk.toA)} back, on one connection`;
  return [
    ...sites.map((site) => ({ name: `site ${site.site.name}`, value: describeSite(site) })),
    ...paths.map(({ from, to, roundTripsMs }) => ({
      name: `${from} to ${to}`,
      value: `round trip ${describeTimes(roundTripsMs)}`,
    })),
    ...sites.map(flushOf),
    ...(rates === undefined ? [] : [{ name: "bulk rate", value: rates }]),
  ];
}

function describeSite({ site, nodeVersion, cpu, freeBytes, errorUs }: SiteFacts): string {
  const clock =
    site.destination === null ? "" : `, clock known to ± ${describeTime(errorUs / 1_000)}`;
  return `${site.destination ?? "this machine"}, port ${site.port} open, Node ${nodeVersion} on ${cpu}, ${describeBytes(freeBytes)} free${clock}`;
}

function flushOf({
  site: { name },
  flushesMs,
  isInMemory,
  remoteFileSystem,
}: SiteFacts): SurveyFact {
  const problem = isInMemory
    ? "in memory, so its flushes cost nothing"
    : `on ${remoteFileSystem}, so its flush times are not those of a local disk`;
  const caution = `The folder at site ${name} is ${problem}. Add ${name}.dir=<folder on the real disk> to --ssh.`;
  return {
    name: `flush at ${name}`,
    value: describeTimes(flushesMs),
    ...((isInMemory || remoteFileSystem !== undefined) && { caution }),
  };
}

function describeTimes(ms: readonly number[]): string {
  const at = (share: number): string => describeTime(quantile([...ms], share));
  return `p50 ${at(0.5)}, p99 ${at(0.99)} (n = ${ms.length})`;
}
