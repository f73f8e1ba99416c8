/** What has happened lately: the marks on the chart and the event log, both bounded. */
import { eventFold } from "../../../harness/record/event-fold.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import type { RealRig } from "../../../harness/rig/rig.ts";
import { CHART_SECONDS, type LogLine } from "../../../reports/console/view.ts";
import { seconds } from "../../../reports/model/format.ts";
import type { FaultSpan } from "../../../reports/model/timeline.ts";
import { namesIn } from "../../../reports/trace/names.ts";
import { wordOf } from "../../../reports/trace/recorded.ts";
import { describeEvent, noiseOf } from "../../../reports/trace/words.ts";

const LOG_LINES = 60;
/** Protocol details, which `faultline trace` shows. */
const UNLISTED: ReadonlySet<string> = new Set(["page", "way", "proof", "announce", "dr-lag"]);

type Mark = FaultSpan & { readonly step?: unknown };

export const logOf = eventFold<readonly LogLine[]>(
  () => [],
  (lines, event) => {
    const isProgress = event.what === "resync" && event.state === "progress";
    if (noiseOf(event) !== null || UNLISTED.has(event.what) || isProgress) return lines;
    const { text, mark } = describeEvent(event, namesIn([event]));
    const vm = typeof event.vm === "string" ? `${event.vm}: ` : "";
    const line = { at: seconds(event.at), who: event.source, isNotable: mark !== null };
    return [{ ...line, text: vm + text }, ...lines.slice(0, LOG_LINES - 1)];
  },
);

const marksOf = eventFold<readonly Mark[]>(
  () => [],
  (marks, event) => {
    const at = seconds(event.at);
    if (event.what === "fault" && event.state === "healed") {
      return marks.map((mark) => (mark.step === event.step ? { ...mark, to: at } : mark));
    }
    const mark = markOf(event, at);
    return mark === null ? marks : [...marks.filter(({ to }) => to > at - CHART_SECONDS), mark];
  },
);

export function faultSpansOf(rig: RealRig, now: number): readonly FaultSpan[] {
  return marksOf(rig)
    .filter(({ to }) => to > now - CHART_SECONDS)
    .map(({ label, from, to }) => ({ label, from, to: Math.min(to, now) }));
}

function markOf(event: RunEvent, at: number): Mark | null {
  const instant = (label: string): Mark => ({ label, from: at, to: at });
  if (event.what === "operator" && event.state === "accepted") return instant(wordOf(event.op));
  if (event.what === "distance") return instant(`move to ${wordOf(event.miles)} mi`);
  if (event.what === "exit" && event.expected === false) {
    return instant(`exit of ${wordOf(event.process)}`);
  }
  if (event.what !== "fault") return null;
  const label = `${wordOf(event.fault)} of ${wordOf(event.target)}`;
  return { label, step: event.step, from: seconds(Number(event.atInjectUs)), to: Infinity };
}
