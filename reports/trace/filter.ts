/**
 * The filters of `faultline trace`. `keeperOf` builds a predicate that selects the rows about a
 * process, link, VM or disk block, as far as the recorded events show. A process is a host, a
 * quorum service or a switch, which forwards clients to the active host.
 */
import { nameOf } from "../../harness/check/shared/events.ts";
import type { RunEvent } from "../../harness/record/types.ts";
import type { Processes } from "./columns.ts";
import { speakerOf, textIn } from "./recorded.ts";
import type { Row } from "./rows.ts";

/** A row must match every field that is not null. */
export interface TraceFilter {
  /** The name of a host, quorum service or switch. */
  readonly host: string | null;
  /** `dialler>listener/channel`. */
  readonly link: string | null;
  readonly vm: string | null;
  /** `volume/lba`. */
  readonly block: string | null;
}

/** An invalid request, with the reason and a hint. */
export interface Mistake {
  readonly ok: false;
  readonly why: string;
  readonly hint: string;
}

export interface Known {
  readonly processes: Processes;
  readonly vms: readonly string[];
}

type Keeps = (row: Row) => boolean;

/** @returns a row predicate, or the first error in the filter */
export function keeperOf(
  filter: TraceFilter,
  known: Known,
): { readonly ok: true; readonly value: Keeps } | Mistake {
  const { host, link, vm, block } = filter;
  const found = [
    host === null ? null : byProcess(host, known),
    link === null ? null : byLink(link, known),
    vm === null ? null : byVm(vm, known),
    block === null ? null : byBlock(block),
  ].filter((one) => one !== null);
  const mistake = found.find((one) => typeof one !== "function");
  if (mistake !== undefined) return mistake;
  const keepers = found.filter((one) => typeof one === "function");
  return { ok: true, value: (row) => keepers.every((keeps) => keeps(row)) };
}

function wrong(why: string, hint: string): Mistake {
  return { ok: false, why, hint };
}

function everyone({ hosts, services, switches }: Processes): readonly string[] {
  return [...hosts, ...services, ...switches];
}

function byProcess(name: string, { processes }: Known): Keeps | Mistake {
  const all = everyone(processes);
  if (!all.includes(name)) {
    return wrong(`this record has no process "${name}"`, `Name one of ${all.join(", ")}.`);
  }
  return ({ event, site }) => {
    if (event === null) return site === null || site === name;
    const about = aboutOf(event, all);
    return about.length === 0 || about.includes(name);
  };
}

/** Names of the processes that an event concerns. Empty means all of them. */
function aboutOf(event: RunEvent, all: readonly string[]): readonly string[] {
  const fields = ["process", "host", "holder"].map((field) => textIn(event, field));
  const target = targetOf(event);
  const named = target === null ? [] : namesWithin(target.name, all);
  return [speakerOf(event), ...fields, ...named].filter((name) => name !== null);
}

interface Target {
  readonly name: string;
  /** Null: all of them. */
  readonly channels: readonly string[] | null;
}

/**
 * The target of an event that injects a fault, proves that it took effect, or heals it. `a (alink,
 * mgmt)` means those channels of host a.
 */
function targetOf(event: RunEvent): Target | null {
  const text = textIn(event, "target");
  if (text === null) return null;
  const found = /^(.*?) \((.*)\)$/.exec(text);
  // A partition has its groups in the brackets.
  if (found === null || event["fault"] === "partition") return { name: text, channels: null };
  return { name: found[1] ?? "", channels: (found[2] ?? "").split(", ") };
}

/** `a>b/alink0` and `a and b, a first` name a and b; `between-sites` names no process. */
function namesWithin(target: string, all: readonly string[]): readonly string[] {
  const words = target.replace(/\/.*$/, "").split(/[^\w-]+/);
  return all.filter((name) => words.includes(name));
}

interface Link {
  readonly id: string;
  readonly ends: readonly [string, string];
  readonly channel: string;
}

const LINK = /^([^>/\s]+)>([^>/\s]+)\/(alink\d+|mgmt|quorum|storage|lan|trunk)$/;

function byLink(id: string, { processes }: Known): Keeps | Mistake {
  const found = LINK.exec(id);
  const [one = "", other = "", channel = ""] = found?.slice(1) ?? [];
  const all = everyone(processes);
  if (found === null || !all.includes(one) || !all.includes(other)) {
    const channels = "alink0, alink1, mgmt, quorum, lan, trunk";
    return wrong(
      `this record has no link "${id}"`,
      `Write dialler>listener/channel, as a>b/alink0; processes ${all.join(", ")}; channels ${channels}.`,
    );
  }
  const link: Link = { id, ends: [one, other], channel };
  return ({ event }) =>
    event !== null &&
    (isTargeted(event, link, processes) || isAtEnd(event, link, processes) || isNamed(event, link));
}

/** Whether a fault, proof or heal event targets the link or a process at one of its ends. */
function isTargeted(event: RunEvent, link: Link, processes: Processes): boolean {
  const target = targetOf(event);
  if (target === null) return false;
  const { name, channels } = target;
  const isOfChannel = (word: string): boolean =>
    word === link.channel || (word === "alink" && link.channel.startsWith("alink"));
  if (channels?.some(isOfChannel) === false) return false;
  if (name === link.id || name === "all") return true;
  if (name === "between-sites") return isBetweenSites(link.ends, processes);
  if (name.includes(">")) return false;
  const sparesClients = event["fault"] === "isolate-host" || event["fault"] === "partition";
  if (sparesClients && ["lan", "trunk"].includes(link.channel)) return false;
  return link.ends.some((end) => namesWithin(name, everyone(processes)).includes(end));
}

/** The n-th host shares a site with the n-th switch. A quorum service is at neither site. */
function isBetweenSites(ends: readonly string[], { hosts, switches }: Processes): boolean {
  const [one = -1, other = -1] = ends.map((end) =>
    Math.max(hosts.indexOf(end), switches.indexOf(end)),
  );
  return switches.length > 1 && one >= 0 && other >= 0 && one !== other;
}

const SWITCHED: ReadonlySet<string> = new Set(["announce", "way", "unfollowed"]);

/** Whether an end of the link reports traffic of this channel, or itself started or exited. */
function isAtEnd(event: RunEvent, { ends, channel }: Link, { hosts }: Processes): boolean {
  const isEnd = (name: string | null): boolean => name !== null && ends.includes(name);
  if (event.what === "exit" || event.what === "started") {
    return [textIn(event, "process"), speakerOf(event)].some(isEnd);
  }
  if (!isEnd(speakerOf(event))) return false;
  const host = textIn(event, "host");
  if (channel === "quorum") return nameOf(event.source, "quorum") !== null && isEnd(host);
  if (channel === "storage") return event.what === "token" && isEnd(host);
  if (channel === "lan") {
    return SWITCHED.has(event.what) && isEnd(host) && event["via"] !== "trunk";
  }
  if (channel === "trunk") return SWITCHED.has(event.what) && event["via"] === "trunk";
  // The two hosts' session runs over all their replication (`alink`) and `mgmt` links at once.
  const isOfPair = ends.every((end) => hosts.includes(end));
  return isOfPair && (event.what === "session" || event.what === "suspect");
}

/** Whether the event names the link's id, or an end names its channel: `alink1 closed`. */
function isNamed(event: RunEvent, { id, ends, channel }: Link): boolean {
  const speaker = speakerOf(event);
  const isEnd = speaker !== null && ends.includes(speaker);
  const word = new RegExp(`(^|[^\\w>/])${channel}([^\\w]|$)`);
  return textsOf(event).some((text) => text.includes(id) || (isEnd && word.test(text)));
}

function textsOf(event: RunEvent): readonly string[] {
  return ["why", "detail", "name", "rule", "error"].flatMap((field) => textIn(event, field) ?? []);
}

function byVm(vm: string, { vms }: Known): Keeps | Mistake {
  if (!vms.includes(vm)) {
    const hint = vms.length === 0 ? "Omit --vm." : `Name one of ${vms.join(", ")}.`;
    return wrong(`this record has no VM "${vm}"`, hint);
  }
  // An event without a VM concerns a process, and so all of its VMs.
  return ({ event }) => (event === null ? null : textIn(event, "vm")) === null || event?.vm === vm;
}

const BLOCK = /^(\d+)\/(\d+)$/;

/**
 * Alerts and invariants write a block as `0/70`, disk comparisons as `volume 0 block 70`, and
 * bad-block reports as `block 70`.
 */
function byBlock(block: string): Keeps | Mistake {
  const [, volume = "", lba = ""] = BLOCK.exec(block) ?? [];
  if (lba === "") {
    return wrong(`"${block}" is not a block address`, "Use volume/lba, such as 0/70.");
  }
  const short = new RegExp(`(^|[^\\d/])${volume}/${lba}(?![\\d/])`);
  const long = new RegExp(`volume ${volume} block ${lba}(?!\\d)`);
  const bare = new RegExp(`(?<!volume \\d+ )block ${lba}(?![\\d/])`);
  return ({ event }) =>
    event !== null &&
    textsOf(event).some((text) => [short, long, bare].some((form) => form.test(text)));
}

/** The caveat shown with every `--block` result. */
export const BLOCK_LIMITS =
  "records name only a few blocks, in alerts, violations and audits; faultline audit compares every block";
