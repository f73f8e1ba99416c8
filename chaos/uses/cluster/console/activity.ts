/**
 * Derives the web console's event log and the fault markers on its latency chart from the events of
 * the rig, the harness's handle on the running cluster. Both keep only recent entries. The log has
 * two views: `story` in plain sentences, and `detail` with one line per event.
 */
import { type EventSource, eventFold } from "../../../../harness/record/event-fold.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import type { RealRig } from "../../../../harness/rig/rig.ts";
import { CHART_SECONDS, type ClusterView, type LogLine } from "../../../../reports/console/view.ts";
import { seconds } from "../../../../reports/model/format.ts";
import type { FaultSpan } from "../../../../reports/model/timeline.ts";
import { namesIn } from "../../../../reports/trace/names.ts";
import { wordOf } from "../../../../reports/trace/recorded.ts";
import { createStory } from "../../../../reports/trace/story.ts";
import { describeEvent, distanceIn, noiseOf } from "../../../../reports/trace/words.ts";

const LOG_LINES = 60;

/** A marker on the chart: the duration of a fault, or the instant of a command or exit. */
type Mark = FaultSpan & { readonly step?: unknown };

const logsOf = eventFold(
  () => ({ tell: createStory(), story: [] as LogLine[], detail: [] as LogLine[] }),
  (logs, event) => {
    if (noiseOf(event) !== null || event.state === "progress") return logs;
    const described = describeEvent(event, namesIn([event]));
    // A fault is reported when its injection has finished, which may be after its first effects.
    const isInjection = event.what === "fault" && event.state === "injected";
    const at = seconds(isInjection ? (event.atInjectUs ?? event.at) : event.at);
    const add = (lines: readonly LogLine[], text: string): LogLine[] =>
      newestFirst([{ at, text, isNotable: described.mark !== null }, ...lines]);
    const sentence = logs.tell(event, described);
    const vm = typeof event.vm === "string" ? `, ${event.vm}` : "";
    logs.detail = add(logs.detail, `${event.source}${vm}: ${described.text}`);
    if (sentence !== null) logs.story = add(logs.story, sentence);
    return logs;
  },
);

/** Events of different processes can arrive out of order. */
function newestFirst(lines: readonly LogLine[]): LogLine[] {
  return lines.toSorted((one, other) => other.at - one.at).slice(0, LOG_LINES);
}

export function logOf(rig: EventSource): ClusterView["log"] {
  const { story, detail } = logsOf(rig);
  return { story, detail };
}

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
  if (event.what === "frozen") return instant(`freeze of ${wordOf(event.process)}`);
  if (event.what === "distance") return instant(`move to ${distanceIn(event)}`);
  if (event.what === "exit" && event.expected === false) {
    return instant(`exit of ${wordOf(event.process)}`);
  }
  if (event.what !== "fault") return null;
  const label = `${wordOf(event.fault)} of ${wordOf(event.target)}`;
  return { label, step: event.step, from: seconds(Number(event.atInjectUs)), to: Infinity };
}
