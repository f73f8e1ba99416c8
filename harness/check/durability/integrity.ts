/** Checks the result of SQLite's `PRAGMA integrity_check`, which the guest prints at each boot. */
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { textField } from "../shared/events.ts";
import { counted } from "../shared/wording.ts";

const name = "integrity";
const INTACT = "integrity_check: ok";

export function checkIntegrity(events: readonly RunEvent[]): CheckResult {
  const boots = events.filter(({ what }) => what === "console");
  const damaged = boots.find((event) => textField(event, "line") !== INTACT);
  if (damaged !== undefined) {
    const when = `${(damaged.at / 1e6).toFixed(3)} s`;
    const why = `the boot on ${damaged.source} at ${when} printed ${textField(damaged, "line")}`;
    return { name, verdict: "fail", why };
  }
  if (boots.length === 0) return { name, verdict: "unknown", why: "no boot checked the database" };
  const why = `PRAGMA integrity_check returned ok after ${counted(boots.length, "boot")}`;
  return { name, verdict: "pass", why };
}
