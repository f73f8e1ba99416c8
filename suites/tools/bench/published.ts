/**
 * The figures that the manual shows, by group. Each group here has markers in
 * docs/internals/measurements.md. Any other row or group is printed only.
 */
import { HEADLINE_COLUMNS } from "./headline.ts";
import type { Selection } from "./report.ts";

/** The downtime of the active host's failure is left to `headline`, so that it appears once. */
const KILLS = /^downtime.*(of the standby|rejoins)|redundancy restored|data loss/;

export const PUBLISHED: Readonly<Record<string, Selection>> = {
  headline: { rows: /^(Level|PostgreSQL)/, columns: HEADLINE_COLUMNS },
  kills: { rows: KILLS },
  "lockstep-kills": { rows: KILLS },
  lockstep: { rows: /^downtime, migration/ },
  stalls: { rows: /longest stall|first alert/ },
  "false-failovers": { rows: /^false failovers/ },
  "lockstep-false-failovers": { rows: /^false failovers/ },
  limits: { rows: /^Slope|^The same|at 150 miles|, miles$/ },
  accuracy: {
    rows: /^(Level 2|PostgreSQL),/,
    columns: ["System, round trip, loss", "Packets: p50, p99", "`sim`", "`local`"],
  },
  capacity: { rows: /^Packets|errors|^Time|^Peak/ },
  "answer-time": { rows: /^Answer|^Time|^Peak/ },
  "guest-latency": { rows: /^guest p99/ },
  "resync-rate": { rows: /./ },
  native: { rows: /slope|pgbench|against/ },
  "native-size": { rows: /^(Host memory|Downtime without)|lost writes/ },
  simulator: { rows: /^random plans/ },
  checker: { rows: /^check / },
  stacks: { rows: /added|^Memory/ },
  "real-sites": { rows: /./ },
  compose: { rows: /built images|^Memory/ },
};
