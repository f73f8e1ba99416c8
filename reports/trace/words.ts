/** Describes an event in words, most important fields first (see docs/internals/events.md). */
import { nameOf } from "../../harness/check/events.ts";
import { INVARIANT_STATUS } from "../../harness/check/invariants.ts";
import { RECOVERY_SOURCE } from "../../harness/record/dr.ts";
import { OPERATOR_COMMANDS } from "../../harness/record/events.ts";
import { KM_PER_MILE } from "../../harness/record/fibre.ts";
import type { RunEvent } from "../../harness/record/types.ts";
import { plainHosts, stateName } from "./columns.ts";
import { bootIn, type Names } from "./names.ts";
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

const COMMANDS: ReadonlySet<string> = new Set(OPERATOR_COMMANDS);
const NOISE: ReadonlySet<string> = new Set([
  "outputs",
  "mark",
  "log",
  "dr-lag",
  "health",
  "guest-exited",
  "guest-io",
]);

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
  ["started", (it) => `process ${wordOf(it["pid"])} is up, node ${wordOf(it["node"])}`],
  ["mark", (it) => `coverage point ${wordOf(it["mark"])}`],
  ["invariant", (it) => trouble(`RULE BROKEN ${wordOf(it["rule"])}`)],
  [
    "ended",
    (it) => {
      const text = `exits (${wordOf(it["exit"])})${because(it)}`;
      return it["exit"] === "asked" ? text : trouble(text);
    },
  ],
  ["failed", (it) => trouble(`failed with ${wordOf(it["code"])}${because(it)}`)],
];

const HOST: Describers = new Map<string, Describer>([
  ...PROCESS,
  [
    "page",
    (it, names) => {
      const page = `page ${wordOf(it["right"])}/${wordOf(it["copy"])}`;
      // `say-…` names the internal step that follows the write, and is no reason.
      const why = wordOf(it["why"]).startsWith("say-") ? "" : because(it, "nothing");
      return `${page}, ${names.gen(it["gen"])}${why}`;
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
    (it) => {
      const row = textIn(it, "verdict");
      if (it["state"] === "open") return `session open: ${row ?? "?"} ${wordOf(it["why"])}`;
      return `session ${wordOf(it["state"])}${row === null ? "" : ` (${row})`}${because(it)}`;
    },
  ],
  [
    "pool",
    (it) =>
      `pool of ${[it["members"]].flat().map(wordOf).join(" ")}; failures tolerated: ${wordOf(it["tolerates"])}`,
  ],
  [
    "token",
    (it) =>
      `fencing token ${wordOf(it["token"])} of host ${wordOf(it["host"])} ${wordOf(it["state"])}`,
  ],
  ["suspect", (it) => `suspects its peer${because(it)}`],
  [
    "claim",
    (it, names) => {
      const gen = names.gen(it["gen"]);
      const from = wordOf(it["from"]);
      if (it["state"] === "cancelled") return `claim of ${gen} cancelled: ${from}`;
      const after = "from" in it ? ` after ${names.gen(from)}` : "";
      return `claim ${wordOf(it["state"])}: ${gen}${after}`;
    },
  ],
  [
    "vm",
    (it, names) => {
      const text = `VM ${wordOf(it["state"])}${because(it)}${bootIn(it, names)}`;
      return it["state"] === "trapped" ? trouble(text) : text;
    },
  ],
  [
    "resync",
    (it) => {
      const kind = it["isFull"] === true ? "full" : "delta";
      const state = wordOf(it["state"]);
      if (state === "progress") return `${kind} resync ${wordOf(it["percent"])} %`;
      return state === "interrupted"
        ? trouble(`${kind} resync interrupted`)
        : `${kind} resync ${state}`;
    },
  ],
  [
    "lockstep",
    (it) => `lockstep ${wordOf(it["state"])} at entry ${wordOf(it["entry"])}${because(it)}`,
  ],
  [
    "operator",
    (it) => {
      const text = `operator's ${wordOf(it["op"])} ${wordOf(it["state"])}${because(it)}`;
      return it["state"] === "refused" ? trouble(text) : text;
    },
  ],
  ["saved", (it) => `saved ${wordOf(it["blocks"])} discarded blocks: ${wordOf(it["file"])}`],
  ["reattached", (it) => `reloaded its ${it["isBlank"] === true ? "blank" : "repaired"} disk`],
  ["repaired", (it) => `repaired block ${wordOf(it["lba"])} from its peer`],
  ["alert", (it) => trouble(`ALERT ${wordOf(it["code"])}: ${wordOf(it["detail"])}`)],
]);

/** Describes a quorum service's record after the event. */
function describeRecord(verb: string): Describer {
  return (it, names) => {
    const after = textIn(it, "from") === null ? "" : ` after ${names.gen(it["from"])}`;
    const holder = textIn(it, "holder") ?? "no host";
    return `${verb} ${names.gen(it["gen"])}${after}: asked by ${wordOf(it["host"])}, held by ${holder}`;
  };
}

const QUORUM: Describers = new Map<string, Describer>([
  ...PROCESS,
  [
    "granted",
    (it, names) => {
      const after = textIn(it, "from") === null ? "" : ` after ${names.gen(it["from"])}`;
      return `grants ${names.gen(it["gen"])} to ${wordOf(it["holder"])}${after}`;
    },
  ],
  ["registered", describeRecord("registers")],
  ["overridden", describeRecord("overridden by an operator:")],
  ["refused", describeRecord("refuses, has")],
  ["behind", describeRecord("behind, has")],
  ["stale", describeRecord("stale, has")],
]);

const SWITCH: Describers = new Map<string, Describer>([
  ...PROCESS,
  [
    "announce",
    (it, names) => {
      const verb = it["state"] === "accepted" ? "follows" : "ignores";
      const via = textIn(it, "via") === null ? "" : ` by ${wordOf(it["via"])}`;
      const whom = `${verb} ${wordOf(it["host"])}${via}, ${names.gen(it["gen"])}`;
      return `${whom}${because(it)}${bootIn(it, names)}`;
    },
  ],
  ["way", (it) => `reaches ${wordOf(it["host"])} by ${wordOf(it["via"])} from now on`],
  [
    "unfollowed",
    (it, names) =>
      `has no active host: ${wordOf(it["host"])} ${wordOf(it["why"])}${bootIn(it, names)}`,
  ],
  [
    "sessions-reset",
    (it, names) => `resets ${wordOf(it["count"])} client sessions of ${names.boot(it["boot"])}`,
  ],
  [
    "outputs",
    (it, names) => {
      const [first, last, intake] = ["firstAtUs", "lastAtUs", "maxIntakeAtUs"].map((field) => {
        const us = numberIn(it, field);
        return us === null ? "?" : ms(us);
      });
      return `outputs of ${wordOf(it["host"])}, ${names.gen(it["gen"])}: ${first} to ${last}, taken in until ${intake}${bootIn(it, names)}`;
    },
  ],
  [
    "byte-conflict",
    (it, names) => {
      const place = `position ${wordOf(it["position"])} of session ${wordOf(it["session"])}`;
      return trouble(`BYTE CONFLICT at ${place}: ${wordOf(it["host"])}, ${names.gen(it["gen"])}`);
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
  ["started", (it) => `${wordOf(it["process"])} restarted (incarnation ${wordOf(it["life"])})`],
  [
    "proof",
    (it) => {
      const word = isCommand(it) ? "command" : "fault";
      if (it["hasBitten"] === true) return `${word}${stepOf(it)} took effect${because(it)}`;
      return trouble(`${word}${stepOf(it)} HAD NO EFFECT${because(it)}`);
    },
  ],
  ["promoted", (it) => `clients now use ${wordOf(it["host"])}`],
  [
    "placed",
    (it) => `${wordOf(it["leader"])} leads, so it changes sites with ${wordOf(it["first"])}`,
  ],
  ["no-baseline", (it) => trouble(`NO BASELINE${because(it)}`)],
  ["starved", (it) => trouble(`MACHINE STARVED${because(it)}`)],
  ["re-elected", (it) => `${wordOf(it["host"])} is primary again`],
  ["redundancy", (it) => (it["isRedundant"] === true ? "redundant" : "redundancy lost")],
  [
    "converged",
    (it) => `converged (${wordOf(it["converge"])}): ${plainHosts(wordOf(it["hosts"]))}`,
  ],
  [
    "not-converged",
    (it) =>
      trouble(`NOT CONVERGED (${wordOf(it["converge"])}): ${plainHosts(wordOf(it["hosts"]))}`),
  ],
  [
    "not-redundant",
    (it) =>
      trouble(`NOT REDUNDANT when the first fault was due: ${plainHosts(wordOf(it["hosts"]))}`),
  ],
  [
    "not-reached",
    (it) => {
      const after = textIn(it, "after") ?? "its time";
      return trouble(`STEP${stepOf(it)} NOT TAKEN: ${wordOf(it["name"])} waited for ${after}`);
    },
  ],
  [
    "audit",
    (it) => {
      const result = it["isSkipped"] === true ? "not judged" : wordOf(it["verdict"]);
      const text = `audit ${wordOf(it["name"])} ${result}${because(it)}`;
      return it["verdict"] === "pass" ? text : trouble(text);
    },
  ],
  ["handed-over", () => "interactive from here on: later events are not checked"],
  ["distance", (it) => ({ text: `sites moved ${distanceIn(it)} apart`, mark: "command" })],
  ["teardown", () => "teardown started"],
  [
    "threw",
    (it) => trouble(`${wordOf(it["process"])} THREW${because(it)}; ${wordOf(it["stack"])}`),
  ],
  ["not-quiet", (it) => trouble(`not quiet within ${ms(numberIn(it, "withinUs") ?? 0)} ms`)],
  ["stray-output", (it) => `stray output of ${wordOf(it["process"])}: ${wordOf(it["text"])}`],
]);

const SERVER: Describers = new Map<string, Describer>([
  ["log", (it) => `log: ${wordOf(it["line"])}`],
]);

const RULES: Describers = new Map<string, Describer>([
  ["violation", (it) => trouble(`VIOLATION ${wordOf(it["name"])}: ${wordOf(it["detail"])}`)],
]);
