/**
 * Describes each recorded event in one line for `faultline trace`, most important fields first.
 * `describeEvent` picks a table by the event's source. docs/internals/events.md lists the events.
 *
 * In the hosts' events, a `page` is the persisted protocol state, and its `right` is what the host
 * may do without its peer. A `gen` (generation) is a period in which those rights do not change. A
 * `claim` asks the quorum service for permission to continue standalone, and the `holder` is the
 * host that got it. A switch forwards clients to the active host. An `announce` is a host's message
 * to a switch that it runs the VM.
 */

import { INVARIANT_STATUS } from "../../harness/check/invariants.ts";
import { nameOf } from "../../harness/check/shared/events.ts";
import { RECOVERY_SOURCE } from "../../harness/record/dr.ts";
import { OPERATOR_COMMANDS } from "../../harness/record/events.ts";
import { KM_PER_MILE } from "../../harness/record/fibre.ts";
import type { RunEvent } from "../../harness/record/types.ts";
import { plainHosts, stateName } from "./columns.ts";
import { bootIn, type Names } from "./names.ts";
import { NOISE } from "./noise.ts";
import { ms, numberIn, textIn, wordOf } from "./recorded.ts";

/** The highlight of a row. `command` is an operator command. */
export type Mark = "fault" | "command" | "heal" | "trouble";

export interface Description {
  readonly text: string;
  /** Null: no highlight. */
  readonly mark: Mark | null;
}

type Describer = (event: RunEvent, names: Names) => string | Description;
type Describers = ReadonlyMap<string, Describer>;

export const COMMANDS: ReadonlySet<string> = new Set(OPERATOR_COMMANDS);

/** The kind of a frequent, low-information event; null for any other event. */
export function noiseOf(event: RunEvent): string | null {
  if (NOISE.has(event.what)) return event.what;
  const isRepeated = event.what === "announce" && event.state === "accepted";
  return isRepeated && event.why === "again" ? "repeated announce" : null;
}

/** Whether the step is an operator command rather than a fault. */
export function isCommand(event: RunEvent): boolean {
  return COMMANDS.has(wordOf(event["fault"]));
}

/** Describes an event. For an unknown kind, lists all its fields. */
export function describeEvent(event: RunEvent, names: Names): Description {
  const described = describersOf(event)?.get(event.what)?.(event, names) ?? describeFields(event);
  return typeof described === "string" ? { text: described, mark: null } : described;
}

function describersOf({ source }: RunEvent): Describers | undefined {
  if (source === "harness") return HARNESS;
  if (source === "invariant") return RULES;
  if (source.startsWith("server ")) return SERVER;
  if (nameOf(source, "host") !== null || source === RECOVERY_SOURCE) return HOST;
  if (nameOf(source, "shared") !== null) return HOST;
  if (nameOf(source, "quorum") !== null) return QUORUM;
  return nameOf(source, "switch") === null ? undefined : SWITCH;
}

function describeFields({ at: _at, source: _source, what, ...fields }: RunEvent): string {
  const named = Object.entries(fields).map(([name, value]) => `${name}=${wordOf(value)}`);
  return [what, ...named].join(" ");
}

function trouble(text: string): Description {
  return { text, mark: "trouble" };
}

/** `: why`, or empty if the event has no reason. */
function because(event: RunEvent, none = ""): string {
  const why = textIn(event, "why") ?? "";
  return why === "" || why === none ? "" : `: ${why}`;
}

/** Events common to all processes. */
const PROCESS: readonly (readonly [string, Describer])[] = [
  ["started", (event) => `process ${wordOf(event["pid"])} is up, node ${wordOf(event["node"])}`],
  ["mark", (event) => `coverage point ${wordOf(event["mark"])}`],
  ["invariant", (event) => trouble(`RULE BROKEN ${wordOf(event["rule"])}`)],
  [
    "ended",
    (event) => {
      const text = `exits (${wordOf(event["exit"])})${because(event)}`;
      return event["exit"] === "asked" ? text : trouble(text);
    },
  ],
  ["failed", (event) => trouble(`failed with ${wordOf(event["code"])}${because(event)}`)],
];

const HOST: Describers = new Map<string, Describer>([
  ...PROCESS,
  [
    "page",
    (event, names) => {
      const page = `page ${wordOf(event["right"])}/${wordOf(event["copy"])}`;
      // `say-…` names the internal step that follows the write, and is no reason.
      const why = wordOf(event["why"]).startsWith("say-") ? "" : because(event, "nothing");
      return `${page}, ${names.gen(event["gen"])}${why}`;
    },
  ],
  [
    "state",
    ({ derived }) => {
      const text = `state ${stateName(wordOf(derived))}`;
      return derived === "split-brain" || derived === "stopped" ? trouble(text) : text;
    },
  ],
  [
    "session",
    (event) => {
      const row = textIn(event, "verdict");
      if (event["state"] === "open") return `session open: ${row ?? "?"} ${wordOf(event["why"])}`;
      return `session ${wordOf(event["state"])}${row === null ? "" : ` (${row})`}${because(event)}`;
    },
  ],
  [
    "pool",
    (event) =>
      `pool of ${[event["members"]].flat().map(wordOf).join(" ")}; failures tolerated: ${wordOf(event["tolerates"])}`,
  ],
  [
    "token",
    (event) =>
      `fencing token ${wordOf(event["token"])} of host ${wordOf(event["host"])} ${wordOf(event["state"])}`,
  ],
  ["suspect", (event) => `suspects its peer${because(event)}`],
  [
    "claim",
    (event, names) => {
      const gen = names.gen(event["gen"]);
      const from = wordOf(event["from"]);
      if (event["state"] === "cancelled") return `claim of ${gen} cancelled: ${from}`;
      const after = "from" in event ? ` after ${names.gen(from)}` : "";
      return `claim ${wordOf(event["state"])}: ${gen}${after}`;
    },
  ],
  [
    "vm",
    (event, names) => {
      const text = `VM ${wordOf(event["state"])}${because(event)}${bootIn(event, names)}`;
      return event["state"] === "trapped" ? trouble(text) : text;
    },
  ],
  [
    "resync",
    (event) => {
      const kind = event["isFull"] === true ? "full" : "delta";
      const state = wordOf(event["state"]);
      if (state === "progress") return `${kind} resync ${wordOf(event["percent"])} %`;
      return state === "interrupted"
        ? trouble(`${kind} resync interrupted`)
        : `${kind} resync ${state}`;
    },
  ],
  [
    "lockstep",
    (event) =>
      `lockstep ${wordOf(event["state"])} at entry ${wordOf(event["entry"])}${because(event)}`,
  ],
  [
    "operator",
    (event) => {
      const text = `operator's ${wordOf(event["op"])} ${wordOf(event["state"])}${because(event)}`;
      return event["state"] === "refused" ? trouble(text) : text;
    },
  ],
  [
    "saved",
    (event) => `saved ${wordOf(event["blocks"])} discarded blocks: ${wordOf(event["file"])}`,
  ],
  [
    "reattached",
    (event) => `reloaded its ${event["isBlank"] === true ? "blank" : "repaired"} disk`,
  ],
  ["repaired", (event) => `repaired block ${wordOf(event["lba"])} from its peer`],
  ["alert", (event) => trouble(`ALERT ${wordOf(event["code"])}: ${wordOf(event["detail"])}`)],
]);

/** Describes a quorum service's record after the event. */
function describeRecord(verb: string): Describer {
  return (event, names) => {
    const after = textIn(event, "from") === null ? "" : ` after ${names.gen(event["from"])}`;
    const holder = textIn(event, "holder") ?? "no host";
    return `${verb} ${names.gen(event["gen"])}${after}: asked by ${wordOf(event["host"])}, held by ${holder}`;
  };
}

const QUORUM: Describers = new Map<string, Describer>([
  ...PROCESS,
  [
    "granted",
    (event, names) => {
      const after = textIn(event, "from") === null ? "" : ` after ${names.gen(event["from"])}`;
      return `grants ${names.gen(event["gen"])} to ${wordOf(event["holder"])}${after}`;
    },
  ],
  ["registered", describeRecord("registers")],
  ["overridden", describeRecord("updated by the standalone host:")],
  ["refused", describeRecord("refuses, has")],
  ["behind", describeRecord("behind, has")],
  ["stale", describeRecord("stale, has")],
]);

const SWITCH: Describers = new Map<string, Describer>([
  ...PROCESS,
  [
    "announce",
    (event, names) => {
      const verb = event["state"] === "accepted" ? "follows" : "ignores";
      const via = textIn(event, "via") === null ? "" : ` by ${wordOf(event["via"])}`;
      const whom = `${verb} ${wordOf(event["host"])}${via}, ${names.gen(event["gen"])}`;
      return `${whom}${because(event)}${bootIn(event, names)}`;
    },
  ],
  ["way", (event) => `reaches ${wordOf(event["host"])} by ${wordOf(event["via"])} from now on`],
  [
    "unfollowed",
    (event, names) =>
      `has no active host: ${wordOf(event["host"])} ${wordOf(event["why"])}${bootIn(event, names)}`,
  ],
  [
    "sessions-reset",
    (event, names) =>
      `resets ${wordOf(event["count"])} client sessions of ${names.boot(event["boot"])}`,
  ],
  [
    "outputs",
    (event, names) => {
      const [first, last, intake] = ["firstAtUs", "lastAtUs", "maxIntakeAtUs"].map((field) => {
        const us = numberIn(event, field);
        return us === null ? "?" : ms(us);
      });
      return `outputs of ${wordOf(event["host"])}, ${names.gen(event["gen"])}: ${first} to ${last}, taken in until ${intake}${bootIn(event, names)}`;
    },
  ],
  [
    "byte-conflict",
    (event, names) => {
      const place = `position ${wordOf(event["position"])} of session ${wordOf(event["session"])}`;
      return trouble(
        `BYTE CONFLICT at ${place}: ${wordOf(event["host"])}, ${names.gen(event["gen"])}`,
      );
    },
  ],
]);

function stepOf(event: RunEvent): string {
  const step = numberIn(event, "step");
  return step === null ? "" : ` ${step}`;
}

function describeFault(event: RunEvent): Description {
  const what = `${wordOf(event["fault"])} of ${wordOf(event["target"])}`;
  const step = stepOf(event);
  const isHealed = event["state"] === "healed";
  if (isCommand(event)) {
    if (isHealed) return { text: `command${step} is over: ${what}`, mark: null };
    return { text: `COMMAND${step} ${what}`, mark: "command" };
  }
  if (isHealed) return { text: `HEALED${step} ${what}`, mark: "heal" };
  return { text: `FAULT${step} ${what}`, mark: "fault" };
}

/** In the unit that the user chose. */
export function distanceIn(event: RunEvent): string {
  const miles = numberIn(event, "miles") ?? 0;
  return event["unit"] === "km" ? `${Math.round(miles * KM_PER_MILE)} km` : `${miles} mi`;
}

function describeExit(event: RunEvent): Description {
  const how =
    textIn(event, "signal") === null
      ? `with status ${wordOf(event["status"])}`
      : `by ${wordOf(event["signal"])}`;
  const text = `${wordOf(event["process"])} ended ${how}`;
  if (event["status"] === INVARIANT_STATUS) return trouble(`${text}: A RULE IS BROKEN`);
  if (event["expected"] !== true) return trouble(`${text}, unexpectedly`);
  if (event["isCrash"] === true) return trouble(`${text}: a crash, left to its restart policy`);
  return { text: `${text}, as planned`, mark: null };
}

const HARNESS: Describers = new Map<string, Describer>([
  ["fault", describeFault],
  ["exit", describeExit],
  [
    "started",
    (event) => `${wordOf(event["process"])} restarted (incarnation ${wordOf(event["life"])})`,
  ],
  [
    "proof",
    (event) => {
      const word = isCommand(event) ? "command" : "fault";
      if (event["hasBitten"] === true)
        return `${word}${stepOf(event)} took effect${because(event)}`;
      return trouble(`${word}${stepOf(event)} HAD NO EFFECT${because(event)}`);
    },
  ],
  ["promoted", (event) => `clients now use ${wordOf(event["host"])}`],
  [
    "placed",
    (event) =>
      `${wordOf(event["leader"])} leads, so it changes sites with ${wordOf(event["first"])}`,
  ],
  ["no-baseline", (event) => trouble(`NO BASELINE${because(event)}`)],
  ["starved", (event) => trouble(`MACHINE STARVED${because(event)}`)],
  ["re-elected", (event) => `${wordOf(event["host"])} is primary again`],
  ["redundancy", (event) => (event["isRedundant"] === true ? "redundant" : "redundancy lost")],
  [
    "converged",
    (event) => `converged (${wordOf(event["converge"])}): ${plainHosts(wordOf(event["hosts"]))}`,
  ],
  [
    "not-converged",
    (event) =>
      trouble(
        `NOT CONVERGED (${wordOf(event["converge"])}): ${plainHosts(wordOf(event["hosts"]))}`,
      ),
  ],
  [
    "not-redundant",
    (event) =>
      trouble(`NOT REDUNDANT when the first fault was due: ${plainHosts(wordOf(event["hosts"]))}`),
  ],
  [
    "not-reached",
    (event) => {
      const after = textIn(event, "after") ?? "its time";
      return trouble(
        `STEP${stepOf(event)} NOT TAKEN: ${wordOf(event["name"])} waited for ${after}`,
      );
    },
  ],
  [
    "audit",
    (event) => {
      const result = event["isSkipped"] === true ? "not judged" : wordOf(event["verdict"]);
      const text = `audit ${wordOf(event["name"])} ${result}${because(event)}`;
      return event["verdict"] === "pass" ? text : trouble(text);
    },
  ],
  ["interim-audit", (event) => `audit: ${textIn(event, "why")}`],
  ["disk-replaced", (event) => `replaced the disk of ${wordOf(event["host"])}`],
  ["own-calls", () => "the measurement of the suite's own calls ends"],
  ["audit-pause", () => "client input resumes after the audit, which is not downtime"],
  ["flush-held", () => "holds a flush of the guest, so that the fault follows it"],
  ["flush-hold-expired", () => "releases the flush, since no fault came"],
  ["fault-repeated", () => "the last fault is repeated without load, and that is not recorded"],
  ["handed-over", () => "interactive from here on: later events are not checked"],
  ["distance", (event) => ({ text: `sites moved ${distanceIn(event)} apart`, mark: "command" })],
  ["teardown", () => "teardown started"],
  [
    "frozen",
    (event) => ({ text: `${textIn(event, "process")} is frozen from outside`, mark: "fault" }),
  ],
  [
    "unreachable",
    (event) => ({ text: `${textIn(event, "process")} is unreachable`, mark: "fault" }),
  ],
  [
    "reachable",
    (event) => ({ text: `${textIn(event, "process")} is no longer unreachable`, mark: "heal" }),
  ],
  [
    "thawed",
    (event) => ({ text: `${textIn(event, "process")} is no longer frozen`, mark: "heal" }),
  ],
  [
    "threw",
    (event) =>
      trouble(`${wordOf(event["process"])} THREW${because(event)}; ${wordOf(event["stack"])}`),
  ],
  ["not-quiet", (event) => trouble(`not quiet within ${ms(numberIn(event, "withinUs") ?? 0)} ms`)],
  [
    "stray-output",
    (event) => `stray output of ${wordOf(event["process"])}: ${wordOf(event["text"])}`,
  ],
]);

const SERVER: Describers = new Map<string, Describer>([
  ["log", (event) => `log: ${wordOf(event["line"])}`],
]);

const RULES: Describers = new Map<string, Describer>([
  [
    "violation",
    (event) => trouble(`VIOLATION ${wordOf(event["name"])}: ${wordOf(event["detail"])}`),
  ],
]);
