/**
 * The figures that the manual shows, by group. Each group here has markers in
 * docs/internals/measurements.md. Any other row or group is printed only.
 */

import { CAPACITY_COLUMNS } from "./accuracy/capacity.ts";
import { DATABASE_COLUMNS } from "./accuracy/database.ts";
import { PREDICTION_COLUMNS } from "./accuracy/prediction.ts";
import { HEADLINE_COLUMNS } from "./headline.ts";
import { LIMITS_COLUMNS } from "./limits.ts";
import type { Selection } from "./report.ts";

/** The downtime of the active host's failure is left to `headline`, so that it appears once. */
const KILLS = /^downtime.*(of the standby|rejoins)|redundancy restored|data loss/;

/** Every row but that of a group which failed. */
const MEASURED = /^(?!group )/;

export const PUBLISHED: Readonly<Record<string, Selection>> = {
  headline: { rows: /^(Level|PostgreSQL)/, columns: HEADLINE_COLUMNS },
  miniflux: {
    rows: /^Level.*(, ms|failed requests)$/,
    columns: ["Measurement", "Median (range)"],
  },
  "series-time": { rows: /^(?!group |Verdict)/ },
  kills: { rows: KILLS },
  "lockstep-kills": { rows: KILLS },
  stalls: { rows: /longest stall|first alert/ },
  "false-failovers": { rows: /^false failovers in `local`/ },
  "lockstep-false-failovers": { rows: /^false failovers in `local`/ },
  limits: { rows: /^At /, columns: LIMITS_COLUMNS },
  accuracy: {
    rows: /^(Level \d|PostgreSQL),/,
    columns: ["Question", "`--base-latency`", ...PREDICTION_COLUMNS, "Error after a tight loop"],
  },
  database: {
    rows: /^\d+ ms, /,
    columns: DATABASE_COLUMNS,
  },
  capacity: { rows: /^\d+ ms, /, columns: CAPACITY_COLUMNS },
  "resync-rate": { rows: /^[`…]/ },
  "native-size": { rows: /^(Host memory|Takeover|… \d+ GB$)/ },
  "mirror-price": {
    rows: /^(pgbench|…)/,
    columns: ["Measurement", "Median (range)"],
  },
  "recovery-site": { rows: MEASURED },
  checkpoints: { rows: /^(?!Runs|Against the release)/ },
  "real-sites": { rows: /^(Level|Relay|`limits)/ },
};
