/** What results say about the stages of a compose guest. */
import t from "tap";
import { memberStagesOf } from "../../../../harness/check/recovery/member-stages.ts";
import { NO_STAGES } from "../../../../harness/check/recovery/stages.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { stagesOf } from "../../../../reports/model/stages.ts";

const event = (ms: number, what: string, fields = {}) =>
  ({ at: ms * 1_000, source: "host a", what, ...fields }) as RunEvent;
const change = (ms: number, member: string, state: string, more = {}) =>
  event(ms, "guest-member", { member, state, ...more });
const BOOT = [
  event(100, "guest-mounted"),
  change(110, "db", "started"),
  change(120, "app", "restarting", { status: 1 }),
  change(700, "db", "healthy"),
  change(710, "app", "started"),
  change(1_000, "app", "listening"),
  event(1_000, "vm", { state: "announced", boot: "first" }),
];

await t.test("the stages name the members that a takeover waited for", async (t) => {
  const stages = { ...NO_STAGES, recoverMs: 900, ...memberStagesOf(BOOT, 100_000, 1_000_000) };
  const shown = stagesOf({ stages, measuredMs: 900 }).filter(({ ms }) => ms !== null);
  t.same(
    shown.map(({ text }) => text),
    ["application recovery 900 ms (db 600 ms, then app 300 ms)"],
  );
});
