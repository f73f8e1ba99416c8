/**
 * A host accepts each client byte once, over whichever path it arrives, and retransmits what was
 * lost (rules LAN5 to LAN7). An active host in the scripted world gets frames from two switches.
 * Its log entries and its frames are compared as lines of text. Client 7 of site 1 has session 113.
 *
 * A session is one client connection, and its home is the switch that accepted it. A switch starts
 * each new path with `positions`, which lists its sessions under a higher route number. `s1 < rack
 * 113 6` tells switch s1 that the VM has the session's bytes below position 6. With `announce`, the
 * host tells a switch that it runs the VM. Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import type { VmBoot } from "../../../../node/core/identity.ts";
import type { Entry } from "../../../../node/core/machine/entry.ts";
import type { HostCore } from "../../../../node/core/pair/host/host.ts";
import type { FromSwitch, ToSwitch } from "../../../../node/core/switch/frames.ts";
import { homeOf, sessionOf } from "../../../../node/core/switch/home.ts";
import { openLinks, startHost } from "../support/world.ts";
import { deliver } from "../support/world-effects.ts";
import { at, createWorld, HOSTS, runTo } from "../support/world-state.ts";

const SWITCHES = { s1: 901, s2: 902 } as const;
type Switch = keyof typeof SWITCHES;
const CLIENT_7 = sessionOf(1, 7);

interface Lan {
  readonly vmBoot: VmBoot;
  /** Delivers frames to the host, lets it finish, and returns what it did since the last call. */
  deliver(from: Switch, frame: PartialFrame): readonly string[];
  reconnect(to: Switch): readonly string[];
}

type PartialFrame = FromSwitch extends infer Frame
  ? Frame extends FromSwitch
    ? Omit<Frame, "vm" | "vmBoot">
    : never
  : never;

/** Host a runs the VM and both switches are connected. */
function activeHost(): Lan {
  const world = createWorld();
  for (const host of HOSTS) startHost(world, host);
  at(world, 5, () => openLinks(world));
  runTo(world, 400);
  const host = world.hosts.a;
  const lines: string[] = [];
  host.core = withRecording(host.core, lines);
  const up = (id: Switch): void => {
    deliver(world, host, { kind: "switch-up", switch: id, conn: SWITCHES[id] });
  };
  for (const id of ["s1", "s2"] as const) up(id);
  const { vmBoot } = host.core.peek();
  if (vmBoot === null) throw new Error("host a runs the VM");
  const settle = (): readonly string[] => {
    runTo(world, world.now + 100);
    return lines.splice(0);
  };
  settle();
  return {
    vmBoot,
    deliver(from, partial) {
      const frame = { vm: "vm1", vmBoot, ...partial } as FromSwitch;
      deliver(world, host, { kind: "switch-frame", switch: from, conn: SWITCHES[from], frame });
      return settle();
    },
    reconnect(to) {
      deliver(world, host, { kind: "switch-down", switch: to, conn: SWITCHES[to] });
      up(to);
      return settle();
    },
  };
}

/**
 * The scripted guest acknowledges nothing, so this adds the receive positions that a real VM
 * reports.
 */
function withRecording(core: HostCore, lines: string[]): HostCore {
  let run: readonly Entry[] = [];
  return {
    ...core,
    step(event) {
      const isResult = event.kind === "machine-result";
      const receives = isResult ? run.flatMap(marksOf) : [];
      const effects = core.step(
        isResult ? { ...event, result: { ...event.result, receives } } : event,
      );
      for (const effect of effects) {
        if (effect.kind === "machine-run") {
          run = effect.entries;
          lines.push(...run.flatMap(entryLine));
        }
        if (effect.kind === "send-switch")
          lines.push(`${effect.switch} < ${frameLine(effect.frame)}`);
      }
      return effects;
    },
  };
}

function marksOf(entry: Entry): readonly { readonly session: number; readonly position: number }[] {
  if (entry.kind === "session") return [{ session: entry.session, position: 1 }];
  if (entry.kind !== "input") return [];
  return entry.segments.map(({ session, position, bytes }) => {
    return { session, position: position + bytes.length };
  });
}

function entryLine(entry: Entry): readonly string[] {
  if (entry.kind === "session") return [`machine: ${entry.what} ${entry.session}`];
  if (entry.kind !== "input") return [];
  return entry.segments.map(({ session, position, bytes }) => {
    return `machine: ${session} ${position} ${Buffer.from(bytes).toString()}`;
  });
}

function frameLine(frame: ToSwitch): string {
  return "session" in frame ? `${frame.kind} ${frame.session} ${frame.position}` : frame.kind;
}

const positions = (
  route: number,
  ...sessions: readonly (readonly [number, number])[]
): PartialFrame => ({
  kind: "positions",
  term: 1,
  home: 1,
  route,
  sessions: sessions.map(([session, freed]) => {
    return { session, delivered: 1, freed, received: 9 };
  }),
});

const open = (route: number, session = CLIENT_7): PartialFrame => ({
  kind: "client",
  route,
  session,
  position: 0,
  what: "open",
  bytes: new Uint8Array(0),
});

const data = (route: number, position: number, text: string): PartialFrame => ({
  kind: "client",
  route,
  session: CLIENT_7,
  position,
  what: "data",
  bytes: Buffer.from(text),
});

await t.test(
  "a session's number encodes its home switch, and is unique across sites",
  async (t) => {
    for (const site of [1, 2, 15]) {
      for (const index of [0, 7, 2 ** 28 - 1]) t.equal(homeOf(sessionOf(site, index)), site);
    }
    t.equal(sessionOf(15, 2 ** 28 - 1), 2 ** 32 - 1, "32 bits are enough");
    t.equal(CLIENT_7, 113);
  },
);

await t.test("a host announces to every switch, and replies to a heartbeat at once", async (t) => {
  const lan = activeHost();
  t.strictSame(lan.reconnect("s2"), ["s2 < announce"]);
  t.strictSame(lan.deliver("s1", { kind: "beat", isHeard: true }), ["s1 < beat-ok"]);
  t.strictSame(lan.deliver("s2", { kind: "beat", isHeard: true }), ["s2 < beat-ok"]);
});

await t.test(
  "client bytes before any positions, or on an old route, are dropped as late",
  async (t) => {
    const lan = activeHost();
    t.strictSame(lan.deliver("s1", open(5)), []);
    lan.deliver("s1", positions(5));
    t.strictSame(lan.deliver("s1", open(5)), ["machine: open 113", "s1 < rack 113 1"]);
    t.strictSame(lan.deliver("s2", positions(6, [CLIENT_7, 1])), []);
    t.strictSame(lan.deliver("s1", data(5, 1, "late")), []);
    // Their sender may be a switch whose clock was set back, so it is told the higher route.
    const announcements = ["s1 < announce", "s2 < announce"];
    t.strictSame(
      lan.deliver("s1", positions(5, [CLIENT_7, 1])),
      announcements,
      "late positions as well",
    );
    t.strictSame(lan.deliver("s1", data(5, 1, "late")), []);
    t.match(lan.deliver("s2", data(6, 1, "new")), ["machine: 113 1 new", "s2 < rack 113 4"]);
  },
);

await t.test("a jammed link cannot revive a closed session", async (t) => {
  const lan = activeHost();
  lan.deliver("s1", positions(1));
  lan.deliver("s2", positions(2));
  lan.deliver("s2", open(2));
  lan.deliver("s2", data(2, 1, "SET"));
  // The client has left. Its switch has forgotten it, and returns to its direct link.
  t.strictSame(lan.deliver("s1", positions(3)), ["machine: reset 113"]);
  t.strictSame(lan.deliver("s2", open(2)), []);
  t.strictSame(lan.deliver("s2", data(2, 1, "SET")), []);
});

await t.test("each home switch has its own route numbers", async (t) => {
  const lan = activeHost();
  lan.deliver("s1", positions(9));
  t.strictSame(
    lan.deliver("s2", { kind: "positions", term: 1, home: 2, route: 1, sessions: [] }),
    [],
  );
  t.match(lan.deliver("s2", open(1, sessionOf(2, 7))), ["machine: open 114", "s2 < rack 114 1"]);
  t.match(lan.deliver("s1", open(9)), ["machine: open 113", "s1 < rack 113 1"]);
});

await t.test("lost acknowledgements are resent over the new path", async (t) => {
  const lan = activeHost();
  lan.deliver("s1", positions(1));
  lan.deliver("s1", open(1));
  t.match(lan.deliver("s1", data(1, 1, "hello")), ["machine: 113 1 hello", "s1 < rack 113 6"]);
  t.strictSame(lan.deliver("s2", positions(2, [CLIENT_7, 1])), ["s2 < rack 113 6"]);
  t.strictSame(lan.deliver("s2", positions(3, [CLIENT_7, 6])), []);
});

await t.test("positions for another active host of the same boot are ignored", async (t) => {
  const lan = activeHost();
  const other = { kind: "positions", term: 2, home: 1, route: 4, sessions: [] } as const;
  lan.deliver("s1", other);
  t.strictSame(lan.deliver("s1", open(4)), []);
});
