/**
 * Tells what happened around a fault in plain sentences, for the report and the console. An event
 * without a sentence is protocol detail, which `words.ts` describes.
 */
import { nameOf } from "../../harness/check/shared/events.ts";
import { FAULT_WORDS } from "../../harness/record/fault-index.ts";
import type { RunEvent } from "../../harness/record/types.ts";
import { plainHosts, stateName } from "./columns.ts";
import { textIn, wordOf } from "./recorded.ts";
import { faultLabel } from "./stack-words.ts";
import { type Description, isCommand, noiseOf } from "./words.ts";

type Phrases = Readonly<Record<string, string>>;
/** @param who the reporting process, such as `Host a`; for a fault its name, such as `Fault 4` */
type Teller = (event: RunEvent, who: string) => string | undefined;

const CLAIMS: Phrases = {
  sent: "asks the quorum service for permission to continue standalone",
  granted: "gets permission to continue standalone",
  refused: "is refused permission to continue",
};

const VM: Phrases = {
  booting: "boots the VM",
  announced: "serves the VM",
  suspended: "suspends the VM",
  resumed: "resumes the VM",
  stopped: "stops the VM",
};

/** A pool has no quorum service: its hosts claim a VM on the shared storage. */
const POOL_CLAIMS: Phrases = {
  sent: "claims the VM on the shared storage",
  granted: "holds the claim on the VM",
};

/** The copying may start long after the hosts have become the resync's source and target. */
const RESYNC: Phrases = {
  started: "starts to copy blocks to its peer",
  done: "has resynced its peer",
};

const LOCKSTEP: Phrases = {
  on: "keeps the VM's memory in step with its peer",
  off: "leaves lockstep",
  took: "takes the VM over without a reboot",
};

/** States that last a few milliseconds, or that another sentence already tells. */
const PASSING = ["starting", "pre-elected"];

function phraseOf(phrases: Phrases, key: unknown): string | undefined {
  return Object.hasOwn(phrases, wordOf(key)) ? phrases[wordOf(key)] : undefined;
}

function byState(phrases: Phrases): Teller {
  return ({ state }, who) => {
    const phrase = phraseOf(phrases, state);
    return phrase && `${who} ${phrase}`;
  };
}

function tellFault(event: RunEvent, who: string): string | undefined {
  const fault = wordOf(event["fault"]);
  const target = wordOf(event["target"]);
  const isHealed = event["state"] === "healed";
  if (isCommand(event)) return isHealed ? undefined : `The command ${fault} is sent to ${target}`;
  if (isHealed) return `Healed: ${fault} of ${target}`;
  // The phrases are singular, and a target such as `a and b, a first` is several hosts.
  const phrase = /[ ,]/.test(target) ? undefined : FAULT_WORDS.get(fault)?.phrase;
  return `${who}: ${phrase === undefined ? `${fault} of ${target}` : `${target} ${phrase} (${fault})`}`;
}

const TELLERS: Readonly<Partial<Record<string, Teller>>> = {
  fault: tellFault,
  started: (event) =>
    event.source === "harness" ? `${wordOf(event["process"])} starts again` : undefined,
  promoted: (event) => `Clients now use ${wordOf(event["host"])} as the primary`,
  "re-elected": (event) => `${wordOf(event["host"])} is the primary again`,
  redundancy: (event) =>
    `The system is ${event["isRedundant"] === true ? "" : "no longer "}redundant`,
  converged: () => "The system has recovered, and the measurement ends",
  "not-converged": (event) =>
    `The system did not recover in time: ${plainHosts(wordOf(event["hosts"]))}`,
  audit: (event) => `The copies are compared: ${wordOf(event["why"])}`,
  suspect: (event, who) => `${who} loses contact with its peer: ${wordOf(event["why"])}`,
  claim: (event, who) => byState("from" in event ? CLAIMS : POOL_CLAIMS)(event, who),
  vm: byState(VM),
  resync: byState(RESYNC),
  lockstep: byState(LOCKSTEP),
  "guest-mounted": (_, who) => `${who} has mounted the guest's disk, and starts the application`,
  "guest-member": ({ member, state }, who) => `${wordOf(member)} on ${who}: ${wordOf(state)}`,
  "guest-power": ({ state }, who) => `the guest on ${who} is ${wordOf(state)}`,
  "guest-booted": (_, who) =>
    `${who} has booted the operating system, which starts the application`,
  state: ({ derived }, who) =>
    PASSING.includes(wordOf(derived)) ? undefined : `${who} is now ${stateName(wordOf(derived))}`,
  operator: (event, who) =>
    event["state"] === "done" ? `${who} has completed ${wordOf(event["op"])}` : undefined,
  reattached: (_, who) => `${who} uses its disk again`,
  repaired: (event, who) => `${who} repairs block ${wordOf(event["lba"])} from its peer`,
  alert: (event, who) =>
    `${who} raises the alert ${wordOf(event["code"])}: ${wordOf(event["detail"])}`,
  "dr-role": (event) => `The ${wordOf(event["site"])} site is now ${wordOf(event["role"])}`,
  announce: (event, who) =>
    event["state"] === "accepted"
      ? `${who} sends clients to host ${wordOf(event["host"])}`
      : undefined,
  unfollowed: (_, who) => `${who} has no host to send clients to`,
};

/** In place of the above, for the services of a compose file. */
const STACK_TELLERS: Readonly<Partial<Record<string, Teller>>> = {
  fault: ({ fault, target, state }, who) =>
    `${state === "healed" ? "Healed" : who}: ${faultLabel(wordOf(fault), wordOf(target), true)}`,
  redundancy: (event) =>
    event["isRedundant"] === true ? "Every service is up" : "Not every service is up",
  audit: (event, who) => (event["isSkipped"] === true ? undefined : TELLERS["audit"]?.(event, who)),
  state: ({ source, derived }) => `${nameOf(source, "host")} is now ${stateName(wordOf(derived))}`,
};

/** Events that report a state, which may be the same as before. */
const SUBJECTS: Phrases = { announce: "route", unfollowed: "route", state: "state" };

/**
 * Returns a function from each event, in order, to its sentence, or to null for protocol detail.
 * A problem or a command always gets a sentence.
 * @param numberOf of a fault's event; null shows none
 */
export function createStory(
  isStack = false,
  numberOf: (event: RunEvent) => number | null = () => null,
): (event: RunEvent, described: Description) => string | null {
  const tellers = isStack ? { ...TELLERS, ...STACK_TELLERS } : TELLERS;
  const last = new Map<string, string>();
  let isMeasuring = true;
  return (event, { text, mark }) => {
    if (event.what === "converged" || event.what === "not-converged") isMeasuring = false;
    // The end of a run closes every open fault, but a killed host stays down.
    if (!isMeasuring && event["fault"] === "kill-host" && event["state"] === "healed") return null;
    if (noiseOf(event) !== null) return null;
    const { source, what } = event;
    const isProcess = source !== "harness" && source !== "invariant";
    const who = nameOf(source, "quorum") === null ? source : source.replace(" ", " service ");
    const teller = Object.hasOwn(tellers, what) ? tellers[what] : undefined;
    const name = what === "fault" ? `fault ${numberOf(event) ?? ""}`.trim() : who;
    const told = teller?.(event, name.charAt(0).toUpperCase() + name.slice(1));
    if (told === undefined) return mark === null ? null : `${isProcess ? `${who}: ` : ""}${text}.`;
    const vm = textIn(event, "vm");
    const subject = phraseOf(SUBJECTS, what);
    if (subject !== undefined) {
      const key = `${source} ${vm} ${subject}`;
      if (last.get(key) === told) return null;
      last.set(key, told);
    }
    return `${told}${vm === null ? "" : ` (${vm})`}.`;
  };
}
