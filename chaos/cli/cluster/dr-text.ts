import type { DrStatus } from "../../../harness/record/dr.ts";

/** The rows that a recovery site adds to `faultline status`. */
export function drLines(dr: DrStatus | undefined): readonly string[] {
  if (dr === undefined) return [];
  const { sites, epoch, link, lagMs, active, saved } = dr;
  const lag = lagMs === null ? "" : `, ${active === null ? "last " : ""}lag ${lagMs} ms`;
  return [
    `  sites       primary ${sites.primary}, recovery ${sites.recovery} (epoch ${epoch})`,
    `  DR copy     ${link}${lag}`,
    ...saved.map((file) => `  unshipped   ${file}`),
  ];
}
