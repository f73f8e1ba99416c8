import type { DrStatus } from "../../../harness/systems/pair/dr/dr-status.ts";
import { STALE_LAG_MS } from "../../../node/core/dr/site.ts";

/** The rows that a recovery site adds to `faultline status`. */
export function drLines(dr: DrStatus | undefined): readonly string[] {
  if (dr === undefined) return [];
  const { sites, epoch, link, lagMs, active, saved } = dr;
  const lag = lagMs === null ? "" : `, ${active === null ? "last " : ""}lag ${lagMs} ms`;
  const roles = Object.values(sites);
  const isStranded = roles.includes("down") && roles.includes("replica");
  const isStale = active !== null && (lagMs ?? 0) > STALE_LAG_MS;
  const move = sites.primary === "down" ? "failover" : "failback";
  return [
    `  sites       primary ${sites.primary}, recovery ${sites.recovery} (epoch ${epoch})`,
    `  DR copy     ${link}${lag}`,
    ...(isStale ? ["              ALERT dr-copy-stale: a disaster would lose that much"] : []),
    ...(isStranded ? [`              to promote it: faultline dr ${move} --force`] : []),
    ...saved.map((file) => `  unshipped   ${file}`),
  ];
}
