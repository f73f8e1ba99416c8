/** The page of one run. */

import { BLOCK_KINDS } from "../../harness/record/block-map.ts";
import type { CheckResult, VerdictDocument } from "../../harness/record/types.ts";
import { FAULTLINE, quoted } from "../../harness/support/command-line.ts";
import {
  type Audit,
  hasRecord,
  type ReportedRun,
  readDetails,
  type VolumeMap,
} from "../model/details.ts";
import { type Fact, factText, unknown } from "../model/fact.ts";
import { isExpectedViolation } from "../model/figures.ts";
import { clipped, counted, seconds, whole } from "../model/format.ts";
import type { RecoveryView } from "../model/recovery.ts";
import { type Stage, UNEXPLAINED } from "../model/stages.ts";
import { type SummaryView, summaryView } from "../model/summary.ts";
import { mostImportant, type Timeline } from "../model/timeline.ts";
import type { Row } from "../trace/rows.ts";
import { conflictSection } from "./conflicts.ts";
import {
  badge,
  callout,
  cards,
  command,
  header,
  legend,
  note,
  searchable,
  section,
  table,
} from "./parts.ts";
import { callMap } from "./service-table.ts";
import { type Content, type Html, html } from "./template.ts";
import { timeCharts } from "./time-charts.ts";

const STAGE_COLOURS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    detectMs: "var(--amber)",
    arbitrateMs: "var(--blue)",
    startMs: "var(--purple)",
    loadMs: "var(--text)",
    mountMs: "var(--green)",
    osBootMs: "var(--green)",
    recoverMs: "var(--purple)",
    serveMs: "var(--teal)",
    [UNEXPLAINED]: "var(--grey)",
  }),
);
/** For the stages that a system adds, in turn. */
const OTHER_COLOURS = ["var(--green)", "var(--red)", "var(--text)"];
const EVENT_TONES = {
  trouble: "fail",
  fault: "unknown",
  command: "unknown",
  heal: "pass",
} as const;
const EVENT_LENGTH_MAX = 500;
/** A dense plan's faults would fill several screens before the events. */
const OPEN_FAULTS_MAX = 8;

export interface RunPageOptions {
  /** False shows the verdict without reading the run folder. */
  readonly hasCharts: boolean;
  readonly eventsMax: number;
  /** Shown below the headline figures. */
  readonly remarks?: Content;
}

export function runPage(run: ReportedRun, options: RunPageOptions): Content {
  const { verdict, title } = run;
  const { hasCharts, eventsMax, remarks } = options;
  const details = hasCharts && hasRecord(run) ? readDetails(run) : null;
  const view = summaryView(verdict);
  const checks = checkRows(verdict);
  return [
    header([badge(verdict.verdict), " ", verdict.scenario], [title && `${title} · `, view.setting]),
    headline(view),
    command("Replay", view.replay),
    remarks,
    verdict.checks.map(cycleSection),
    view.vms.length > 0 &&
      section(
        "VMs",
        table(
          ["VM", "Result"],
          view.vms.map(({ label, value, tone }) => [
            label,
            html`<span class="${tone}">${value}</span>`,
          ]),
        ),
        details !== null &&
          note(html`The charts and events below are those of ${details.vm}, which fared worst.
<code>faultline trace --vm</code> shows another.`),
      ),
    view.gates.length > 0 && section("Gates", factList(view.gates)),
    details === null
      ? withoutCharts(run)
      : [
          details.damage.map((text) => callout("unknown", "Incomplete record", text)),
          conflictSection(details.conflicts),
          timeCharts(details.timeline, details.traffic),
        ],
    view.recoveries.length > 0 && section("Faults", faultList(view.recoveries)),
    callMap(verdict.system?.calls),
    details !== null && [blockMaps(details.audits), eventLog(details.timeline, eventsMax)],
    checks.length > 0 &&
      section("Checks", table(["Result", "Check", "Finding"], checks, "unlabelled")),
    section("Run", factList(view.details)),
  ];
}

function faultList(recoveries: readonly RecoveryView[]): Html {
  const all = html`<div class="columns">${recoveries.map(recovery)}</div>`;
  if (recoveries.length <= OPEN_FAULTS_MAX) return all;
  return html`<details><summary>The figures of all ${recoveries.length} faults</summary>${all}</details>`;
}

function checkRows({ checks, notJudged = [] }: VerdictDocument): readonly Content[][] {
  const row = (result: Html, name: string, why: string): Content[] => [
    result,
    name,
    html`<div class="prose">${why}</div>`,
  ];
  return [
    ...checks.map((check) =>
      row(
        isExpectedViolation(check) ? badge("unknown", "VIOLATED") : badge(check.verdict),
        check.name,
        check.why,
      ),
    ),
    ...notJudged.map(({ name, why }) =>
      row(html`<span class="badge muted">NOT JUDGED</span>`, name, why),
    ),
  ];
}

function headline(view: SummaryView): Content {
  const { problems, warnings, worst, worstLatency, headline: figures } = view;
  return [
    view.tested.map((fact) => callout(fact.tone ?? "pass", fact.label, fact.value)),
    [...problems, ...warnings].map((fact) =>
      callout(fact.tone ?? "unknown", fact.label, factText(fact)),
    ),
    cards([worst?.downtime ?? unknown("downtime", "not measured"), ...figures, ...worstLatency]),
    worst !== null &&
      worst.stages.length > 0 &&
      section(`Downtime by stage: ${worst.fault}`, stageBar(worst.stages)),
  ];
}

function withoutCharts(run: ReportedRun): Html {
  if (hasRecord(run)) return command("For charts", `${FAULTLINE} report ${quoted(run.record)}`);
  return note("The run folder was not available, so there are no charts or events.");
}

function stageBar(stages: readonly Stage[]): Html {
  const parts = stages.map(({ key, text, ms }, index) => ({
    label: text,
    colour: STAGE_COLOURS.get(key) ?? String(OTHER_COLOURS[index % OTHER_COLOURS.length]),
    ms,
  }));
  const bars = parts.map(
    ({ colour, ms }) => ms !== null && html`<i style="flex:${ms};background:${colour}"></i>`,
  );
  return html`<div class="stages">${bars}</div>${legend(parts)}`;
}

function recovery({ fault, facts }: RecoveryView): Html {
  return html`<div><h3>${fault}</h3>${factList(facts)}</div>`;
}

function factList(facts: readonly Fact[]): Html {
  const items = facts.map(
    (fact) => html`<dt>${fact.label}</dt><dd class="${fact.tone}">${factText(fact)}</dd>`,
  );
  return html`<dl class="facts">${items}</dl>`;
}

function eventLog({ story, log }: Timeline, limit: number): Content {
  if (log.length === 0) return null;
  const sentences = mostImportant(story, limit).map((row) => [timeOf(row), eventText(row)]);
  const rows = mostImportant(log, limit).map((row) => [
    timeOf(row),
    html`<span class="nowrap">${row.event?.source}</span>`,
    eventText(row),
  ]);
  const all = [
    searchable("Search events", table(["Time (s)", "Source", "Event"], rows, "unlabelled")),
    log.length > limit &&
      note(html`Showing ${whole(limit)} of ${whole(log.length)} events; problems and faults have priority.
<code>faultline trace</code> prints them all.`),
  ];
  return section(
    "Events",
    html`<div class="story">${table(["Time (s)", "What happened"], sentences, "unlabelled")}</div>`,
    html`<details><summary>Protocol detail and server logs</summary>${all}</details>`,
  );
}

const timeOf = ({ at }: Row): string => seconds(at).toFixed(3);

function eventText({ mark, text }: Row): Html {
  return html`<span class="event ${mark && EVENT_TONES[mark]}">${clipped(text, EVENT_LENGTH_MAX)}</span>`;
}

/** Draws a cycle of transactions, each of which must precede the next. */
function cycleSection({ name, cycle }: CheckResult): Content {
  if (cycle === undefined) return null;
  const steps = cycle.map(
    ({ name, detail, edge, why }) =>
      html`<li><p><b>${name}</b> <code>${detail}</code></p><p><b>${edge}</b> ${why}</p></li>`,
  );
  return section(
    `Dependency cycle (${name})`,
    html`<ol class="cycle">${steps}</ol>`,
    note(html`Each transaction must come before the next, and the last before the first, so no serial
order exists. <b>ww</b>: overwritten by. <b>wr</b>: read by. <b>rw</b>: read before the write of.`),
  );
}

const TITLES: ReadonlyMap<string, string> = new Map([
  ["divergence", "After the fault phase"],
  ["divergence-at-end", "At the end of the run"],
]);

const BLOCK_WORDS = {
  title: "Block map",
  unit: "block",
  known: "awaiting resync",
  knownColour: "var(--grey)",
  silent: "undetected mismatch",
  blank: "never written",
};
const KEY_WORDS: typeof BLOCK_WORDS = {
  title: "Map",
  unit: "key",
  known: "behind",
  knownColour: "var(--amber)",
  silent: "diverged",
  blank: "on no node, or not read",
};

function blockMaps(audits: readonly Audit[]): Content {
  const [first] = audits;
  if (first === undefined) return null;
  if (first.of === "copies") {
    const maps = first.maps.map(
      (map) => html`<div><h3>${map.vm} against ${first.leftHost}</h3>${volume(map, first)}</div>`,
    );
    return (
      maps.length > 0 &&
      section("Divergence", note(first.why), html`<div class="columns">${maps}</div>`)
    );
  }
  const columns = audits.map(
    (audit) => html`<div>
<h3>${TITLES.get(audit.name) ?? audit.name} (${seconds(audit.at).toFixed(1)} s)</h3>
<p>${audit.why}</p>
${audit.maps.length === 0 && note("This record has no block map.")}
${audit.maps.map((map) => volume(map, audit))}</div>`,
  );
  return section("Disk divergence", html`<div class="columns">${columns}</div>`);
}

function volume(map: VolumeMap, { leftHost, rightHost, of }: Audit): Html {
  const { cellBlocks, rows } = map;
  const words = of === "copies" ? KEY_WORDS : BLOCK_WORDS;
  const { unit } = words;
  const kinds = [
    { code: BLOCK_KINDS.equal, label: "identical", colour: "var(--green)" },
    { code: BLOCK_KINDS.left, label: `changed on ${leftHost}`, colour: "var(--blue)" },
    { code: BLOCK_KINDS.right, label: `changed on ${rightHost}`, colour: "var(--amber)" },
    { code: BLOCK_KINDS.both, label: "changed on both", colour: "var(--purple)" },
    { code: BLOCK_KINDS.known, label: words.known, colour: words.knownColour },
    { code: BLOCK_KINDS.silent, label: words.silent, colour: "var(--red)" },
    { code: BLOCK_KINDS.corrupt, label: "corrupt", colour: "var(--text)" },
  ].filter(({ code }) => rows.some(({ cells }) => cells.includes(code)));
  const cell = (code: string, first: number): Html => {
    const kind = kinds.find((candidate) => candidate.code === code);
    if (kind === undefined) return html`<i></i>`;
    const place =
      cellBlocks === 1 ? `${unit} ${first}` : `${unit}s ${first}–${first + cellBlocks - 1}`;
    return html`<i style="background:${kind.colour}" title="${place}: ${kind.label}"></i>`;
  };
  const grid = rows.map(({ firstBlock, cells }) => [
    html`<span>${whole(firstBlock)}</span>`,
    Array.from(cells, (code, index) => cell(code, firstBlock + index * cellBlocks)),
  ]);
  const name =
    of === "copies"
      ? `${counted(map.blocks, unit)} in the order of their first writes`
      : `${map.vm} volume ${map.volume}, ${counted(map.blocks, unit)}`;
  return html`<div class="blocks" role="img" aria-label="${words.title} of ${name}">${grid}</div>
${legend([...kinds, { label: words.blank, colour: "var(--line)" }])}
${note(`${name}; ${counted(cellBlocks, unit)} per cell. Empty rows are omitted.`)}`;
}
