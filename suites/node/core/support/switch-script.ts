/**
 * Runs a script against one network switch, or two with a link between them (the trunk). Each line
 * is an event, and the lines with `-` after it are the effects that it must have. A host announces
 * that it runs the VM, and a position is a sequence number in a client's stream, as in TCP.
 *
 * Hosts are `a` and `b`, and clients are numbers. A generation or a boot is its number and a letter
 * for its id, as in `2a`. Frames on the trunk wait until a line delivers them.
 *
 *     a up, a down              the host's link connects or closes
 *     a announces 2a 1c         generation 2a, boot 1c
 *     a replies                 to a heartbeat
 *     a data 1c 7 1 world       output of boot 1c for client 7, at position 1
 *     a acks 1c 7 6             the machine has client 7's bytes below position 6
 *     7 connects, 7 sends hello, 7 ends, 7 dies
 *     7 reads-to 6              the client's socket accepted the output below position 6
 *     - a < data 7 1 hello      a frame to host a
 *     - a < positions 7:0/0/6   client 7's delivered, freed and received positions
 *     - 7 < world to 6          bytes to client 7, up to position 6
 *     - > heard a 2a 1c         a frame on the trunk
 *     - note a accepted         an event for the log
 */

import type { Generation, VmBoot } from "../../../../node/core/identity.ts";
import { unreachable } from "../../../../node/core/invariant.ts";
import type {
  SwitchEffect,
  SwitchEvent,
  SwitchNote,
} from "../../../../node/core/switch/contract.ts";
import type {
  Announcement,
  FromSwitch,
  ToSwitch,
  TrunkFrame,
} from "../../../../node/core/switch/frames.ts";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import { SwitchState } from "../../../../node/core/switch/state.ts";
import { stepSwitch } from "../../../../node/core/switch/switch.ts";

const VM = "vm1";
const HOSTS: Readonly<Record<string, number>> = { a: 1, b: 2 };
const text = (bytes: Uint8Array): string =>
  bytes.length > 40 ? `${bytes.length} bytes` : Buffer.from(bytes).toString().replace("\0", "\\0");

/** An id is one repeated character, so that scripts can abbreviate it: gen `2x`, boot `1y`. */
const gen = (word: string): Generation => ({
  n: Number(word[0]),
  id: String(word[1]).repeat(32),
  kind: "alone",
  by: "a",
});
const boot = (word: string): VmBoot => ({ n: Number(word[0]), id: String(word[1]).repeat(32) });
const letter = (id: unknown): string => String(id).slice(0, 1);

interface ScriptedSwitch {
  readonly name: string;
  readonly site: number;
  readonly state: SwitchState;
  /** Undelivered trunk frames, with their connection. */
  readonly trunkQueue: { readonly conn: number; readonly frame: TrunkFrame }[];
}

interface Network {
  readonly sides: readonly ScriptedSwitch[];
  nowUs: number;
  trunks: number;
}

type UntimedEvent = SwitchEvent extends infer Event
  ? Event extends SwitchEvent
    ? Omit<Event, "nowUs">
    : never
  : never;

/**
 * The history of every copy. A script shows a split brain only by two generations of one number.
 */
const PAST = ["a", "b", "c", "g", "x", "y"].map((word) => word.repeat(32));

const TICK_MS = 20;

function playLine(network: Network, line: string): readonly string[] {
  const words = line.split(" ");
  const [subject = "", verb = ""] = words;
  if (subject === "wait") {
    network.nowUs += Number(verb) * 1_000;
    return [];
  }
  if (subject === "ticks") return tickFor(network, Number(verb));
  if (subject === "trunk") {
    if (verb === "up") network.trunks += 1;
    const event: UntimedEvent = {
      kind: verb === "up" ? "trunk-up" : "trunk-down",
      conn: network.trunks,
    };
    return network.sides.flatMap((side) => step(network, side, event));
  }
  const named = network.sides.find(({ name }) => name === subject);
  const [first] = network.sides;
  const side = named ?? first;
  if (side === undefined) throw new Error("a network has a switch");
  if (named !== undefined && verb === "delivers") return pass(network, named);
  const rest = named === undefined ? words : words.slice(1);
  return step(network, side, parseEvent(side, rest[0] ?? "", rest[1] ?? "", rest.slice(2)));
}

/** Hosts never reply by themselves, so a tick without a line from a host counts as silence. */
function tickFor(network: Network, ms: number): readonly string[] {
  const lines: string[] = [];
  for (let left = ms; left > 0; left -= TICK_MS) {
    network.nowUs += TICK_MS * 1_000;
    for (const side of network.sides) lines.push(...step(network, side, { kind: "tick" }));
  }
  return lines;
}

function step(network: Network, side: ScriptedSwitch, event: UntimedEvent): readonly string[] {
  const effects = stepSwitch(side.state, { nowUs: network.nowUs, ...event } as SwitchEvent);
  const prefix = network.sides.length > 1 ? `${side.name} ` : "";
  return effects.flatMap((effect) => {
    if (effect.kind === "send-trunk") side.trunkQueue.push(effect);
    const line = effectLine(effect, prefix !== "");
    return line === "" ? [] : [prefix + line];
  });
}

/** Delivers the pending trunk frames to the other switch. */
function pass(network: Network, from: ScriptedSwitch): readonly string[] {
  const to = network.sides.find((side) => side !== from);
  if (to === undefined) throw new Error("a trunk has two ends");
  const trunkQueue = from.trunkQueue.splice(0);
  return trunkQueue.flatMap(({ conn, frame }) =>
    step(network, to, { kind: "trunk-frame", conn, frame }),
  );
}

function parseEvent(
  side: ScriptedSwitch,
  subject: string,
  verb: string,
  rest: readonly string[],
): UntimedEvent {
  if (subject === "turn" || subject === "tick" || subject === "report") return { kind: subject };
  const conn = HOSTS[subject];
  if (conn === undefined) return clientEvent(side, Number(subject), verb, rest[0] ?? "");
  if (verb === "up") return { kind: "host-up", host: subject, conn };
  if (verb === "down") return { kind: "host-down", conn };
  return { kind: "host-frame", conn, frame: hostFrame(side, subject, verb, rest) };
}

function clientEvent(
  { site }: ScriptedSwitch,
  client: number,
  verb: string,
  word: string,
): UntimedEvent {
  const session = sessionOf(site, client);
  switch (verb) {
    case "connects":
      return { kind: "client-accepted", vm: VM, session };
    case "sends":
      return { kind: "client-data", session, bytes: Buffer.from(word) };
    case "floods":
      return { kind: "client-data", session, bytes: new Uint8Array(Number(word)) };
    case "reads-to":
      return { kind: "client-drained", session, upTo: Number(word) };
    case "ends":
      return { kind: "client-fin", session };
    case "dies":
      return { kind: "client-gone", session };
    default:
      throw new Error(`no such verb: ${verb}`);
  }
}

/** A client of the other site is `7'`. */
function hostFrame(
  { site }: ScriptedSwitch,
  host: string,
  verb: string,
  words: readonly string[],
): ToSwitch {
  const [first = "", second = "", third = "", fourth = ""] = words;
  const home = second.endsWith("'") ? 3 - site : site;
  const session = sessionOf(home, Number(second.replace("'", "")));
  switch (verb) {
    case "replies":
      return { kind: "beat-ok", vm: VM };
    case "announces": {
      const announcement = {
        vm: VM,
        gen: gen(first),
        vmBoot: boot(second),
        term: Number(third || 1),
        past: PAST,
        routes: [],
      };
      return { kind: "announce", announcement: { ...announcement, host: fourth || host } };
    }
    case "withdraws":
      return { kind: "withdraw", vm: VM, vmBoot: boot(first), isLost: second === "lost" };
    case "acks":
      return {
        kind: "rack",
        vm: VM,
        vmBoot: boot(first),
        session,
        position: Number(third),
      };
    default: {
      // `a data 1x 100 1 bytes [gen]`: boot, session, position.
      const what = verb === "accept" || verb === "fin" || verb === "reset" ? verb : "data";
      const bytes = what === "data" ? Buffer.from(fourth) : new Uint8Array(0);
      const where = {
        vm: VM,
        vmBoot: boot(first),
        session,
        position: Number(third),
      };
      return {
        kind: "data",
        ...where,
        gen: gen(words[4] ?? "1g"),
        what,
        bytes,
        intakeAtUs: Number(words[5] ?? 0),
      };
    }
  }
}

const client = (session: number): number => Math.floor(session / 16);

/** @param isFull also prints the paths of announcements and the routes of positions */
function effectLine(effect: SwitchEffect, isFull: boolean): string {
  switch (effect.kind) {
    case "send-host":
      return `${effect.conn === 1 ? "a" : "b"} < ${frameLine(effect.frame, isFull)}`;
    case "send-trunk":
      return `> ${trunkLine(effect.frame)}`;
    case "write-client":
      return `${client(effect.session)} < ${text(effect.bytes)} to ${effect.upTo}`;
    case "end-client":
      return `${client(effect.session)} end to ${effect.upTo}`;
    case "note":
      return noteLine(effect.note, isFull);
    case "mark":
    case "want-turn":
      return "";
    case "reset-client":
    case "pause-client":
    case "resume-client":
      return `${client(effect.session)} ${effect.kind.slice(0, -"-client".length)}`;
    default:
      return unreachable(effect);
  }
}

function frameLine(frame: FromSwitch, isFull: boolean): string {
  switch (frame.kind) {
    case "positions": {
      const list = frame.sessions.map(
        ({ session, delivered, freed, received }) =>
          ` ${client(session)}:${delivered}/${freed}/${received}`,
      );
      return `positions${isFull ? ` r${frame.route}` : ""}${list.join("")}`;
    }
    case "bridged":
      return `${frame.link} ${frame.frame.kind}`;
    case "ignored":
    case "beat":
      return frame.kind;
    case "taken":
      return `taken ${client(frame.session)} ${frame.position}`;
    case "client": {
      const payload = frame.what === "data" ? ` ${text(frame.bytes)}` : "";
      return `${frame.what} ${client(frame.session)} ${frame.position}${payload}`;
    }
    default:
      return unreachable(frame);
  }
}

function trunkLine(frame: TrunkFrame): string {
  switch (frame.kind) {
    case "heard":
      return `heard ${frame.announcement.host} ${announced(frame.announcement)}`;
    case "unheard":
      return `unheard ${frame.host}`;
    case "from": {
      const { session, position } = frame.frame;
      const what = frame.frame.kind === "rack" ? "rack" : frame.frame.what;
      return `from ${frame.host} ${what} ${client(session)} ${position}`;
    }
    case "to":
      return `to ${frame.host} ${frameLine(frame.frame, true)}`;
    case "beat":
    case "beat-ok":
      return frame.kind;
    default:
      return unreachable(frame);
  }
}

const announced = ({ gen: { n, id }, vmBoot }: Announcement): string =>
  `${n}${letter(id)} ${vmBoot.n}${letter(vmBoot.id)}`;

function noteLine(note: SwitchNote, isFull: boolean): string {
  switch (note.what) {
    case "announce":
      return `note ${note.host} ${note.state}${isFull ? ` ${note.n}${letter(note.gen)} by ${note.via}` : ""}`;
    case "way":
      return `note ${note.host} by ${note.via}`;
    case "unfollowed":
      return `note ${note.host} ${note.why}`;
    case "sessions-reset":
      return `note ${note.count} sessions reset`;
    case "byte-conflict":
      return `note conflict ${client(note.session)} at ${note.position}`;
    case "outputs": {
      const times = `${note.maxIntakeAtUs} ${note.firstAtUs} ${note.lastAtUs}`;
      return `note outputs ${letter(note.boot)} ${letter(note.gen)} ${note.host} ${times} ${note.bytes}`;
    }
    default:
      return unreachable(note);
  }
}

interface Played {
  readonly found: readonly string[];
  readonly wanted: readonly string[];
}

/**
 * Each line is an event, and the `-` lines after it are all its effects. Events before `---` are
 * not checked.
 */
export function play(script: string): Played {
  return playOn(["s1"], script);
}

/**
 * Events name their switch first, as in `s1 a up`. `trunk up`, `trunk down` and `ticks 400` apply
 * to both. `s1 delivers` delivers s1's trunk frames to s2.
 */
export function playTwo(script: string): Played {
  return playOn(["s1", "s2"], script);
}

function playOn(names: readonly string[], script: string): Played {
  const sides = names.map((name, index): ScriptedSwitch => {
    const config = { site: index + 1, vms: [VM], startedAtUs: 1 };
    return { name, site: index + 1, state: new SwitchState(config), trunkQueue: [] };
  });
  const network: Network = { sides, nowUs: 0, trunks: 0 };
  const lines = script
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "");
  const start = lines.indexOf("---");
  for (const line of lines.slice(0, Math.max(start, 0))) playLine(network, line);
  const wanted = lines.slice(start + 1);
  const events = wanted.filter((line) => !line.startsWith("- "));
  const found = events.flatMap((line) => [
    line,
    ...playLine(network, line).map((effect) => `- ${effect}`),
  ]);
  return { found, wanted };
}
