/** What must hold of each recovery, on the record of a real takeover with a boot of 25 s. */
import t from "tap";
import { checkRecovery } from "../../../../harness/check/recovery/recovery.ts";
import { ruleBrokenByStages } from "../../../../harness/check/recovery/stages.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, Recovery, RunEvent } from "../../../../harness/record/types.ts";
import { recoveryView } from "../../../../reports/model/recovery.ts";
import { readPinned } from "../../../chaos/quick/verdict/pinned-record.ts";

const RECORD = readPinned("slow-guest");
const DIRECT = RECORD.events.filter(({ what }) => what !== "application");
const FAULT_AT = 8_136_549;
const BOOT_AT = 8_729_817;
const FIRST_UNANSWERED = 21;
const SHORT_OUTAGE = /^an outage is no shorter than its boot/;

function recoveryOf(events: readonly RunEvent[], replyAt?: number): Recovery {
  const lines = RECORD.lines.map((line): HistoryLine => {
    if (replyAt === undefined || line.type !== "info" || line.op !== FIRST_UNANSWERED) return line;
    return { type: "ok", at: replyAt, op: line.op, process: line.process, value: null };
  });
  const record = { lines, operations: operationsOf(lines), events };
  const [entry] = checkRecovery(record, {
    convergedAt: 38_142_166,
    probePeriodUs: 200_000,
  }).recovery;
  if (entry === undefined) throw new Error("the record has no fault");
  return entry;
}

const UNEDITED = recoveryOf(DIRECT);

await t.test("a dead host's reply anywhere in the boot withholds the downtime", async (t) => {
  t.equal(Math.round(Number(UNEDITED.interruptionMs)), 26_002);
  for (const intoBootUs of [100_000, 2_500_000, 24_000_000]) {
    const entry = recoveryOf(DIRECT, BOOT_AT + intoBootUs);
    t.match(entry, { brokenRule: SHORT_OUTAGE });
    t.has(entry, { interruptionMs: null, measuredMs: null, stages: { serveMs: null } });
    t.match(recoveryView(entry).downtime, { detail: /^withheld: an outage/ });
  }
});

await t.test("a reply that can be late breaks no rule, and does not end the outage", async (t) => {
  const slowLink = { fault: "delay-link", target: "a", atInjectUs: FAULT_AT + 1 };
  const causes: Readonly<Record<string, readonly RunEvent[]>> = {
    "the host lives": DIRECT.filter(({ what }) => what !== "exit"),
    "a link is slow": [
      ...DIRECT,
      { at: FAULT_AT + 1, source: "harness", what: "fault", state: "injected", ...slowLink },
    ],
  };
  for (const [cause, events] of Object.entries(causes)) {
    const { interruptionMs, stages } = recoveryOf(events, BOOT_AT + 2_500_000);
    t.same([interruptionMs, stages], [UNEDITED.interruptionMs, UNEDITED.stages], cause);
  }
  t.notOk(recoveryOf(DIRECT, BOOT_AT + 5_000).brokenRule, "within the path's delay");
  const clock = { site: "b", nodes: ["b"], offsetUs: 0, errorUs: 200_000 };
  const skewed = [
    ...DIRECT,
    { at: 39e6, source: "harness", what: "site-clock", ...clock } as const,
  ];
  t.notOk(recoveryOf(skewed, BOOT_AT + 100_000).brokenRule, "within the clocks' error");
});

await t.test(
  "while a recovery site is active, a reply in the pair's boot is service",
  async (t) => {
    const withRole = (role: string): readonly RunEvent[] => {
      const change = { site: "recovery", role, epoch: 2, isForced: true, parentEpoch: 1 } as const;
      return [...DIRECT, { at: FAULT_AT + 1, source: "site dr", what: "dr-role", ...change }];
    };
    const entry = recoveryOf(withRole("active"), BOOT_AT + 2_500_000);
    t.notOk(entry.brokenRule);
    t.ok(Number(entry.interruptionMs) < Number(UNEDITED.interruptionMs));
    t.match(recoveryOf(withRole("replica"), BOOT_AT + 2_500_000), { brokenRule: SHORT_OUTAGE });
  },
);

await t.test("behind an application, a reply in the boot is service", async (t) => {
  const entry = recoveryOf(RECORD.events, BOOT_AT + 2_500_000);
  t.notOk(entry.brokenRule);
  t.equal(Math.round(Number(entry.interruptionMs) / 100), 229);
  t.notOk("loadMs" in entry.stages, "the boot began before the downtime, so it has no parts");
});

await t.test("no stage is negative, and the stages add up", async (t) => {
  const { stages } = UNEDITED;
  const downtimeMs = Number(UNEDITED.measuredMs);
  t.equal(ruleBrokenByStages(stages, downtimeMs), null);
  t.equal(ruleBrokenByStages({ ...stages, detectMs: null }, downtimeMs), null, "one was not seen");
  t.match(ruleBrokenByStages({ ...stages, loadMs: -1 }, downtimeMs), /^no stage is negative/);
  t.match(ruleBrokenByStages({ ...stages, mountMs: 1 }, downtimeMs), /^the stages add up/);
  for (const errorMs of [-0.01, 0.01])
    t.match(ruleBrokenByStages(stages, downtimeMs + errorMs), /^the stages add up/);
});
