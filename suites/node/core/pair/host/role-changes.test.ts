/**
 * Each request is executed once and answered once, whatever breaks during a change of role or
 * level. There is a request every 0.6 ms, one client closes right after its request, and one fault
 * is tried at each of several moments.
 *
 * The tests script two hosts, `a` and `b`, with a real network switch, on a virtual clock in
 * milliseconds (support/switch-and-clients.ts). `a` normally runs the VM first.
 *
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - `alink0` and `alink1` are the replication links.
 */
import t from "tap";
import { sized } from "../../../../support/size.ts";
import { crash, cutLinks, sendCommand } from "../../support/schedules.ts";
import { CLIENT_6, CLIENT_7, type Lan, servingPair } from "../../support/switch-and-clients.ts";
import { openLinks, statusOf } from "../../support/world.ts";
import { deliver } from "../../support/world-effects.ts";
import { at, HOSTS, type Host, otherOf, runTo, type World } from "../../support/world-state.ts";

const CHANGE_BEGINS_AT = 1_602;
const MOMENTS = sized({ small: [2.1], full: [0.3, 1.2, 2.1, 3, 4.5] });
const REQUESTS = 30;

const CHANGES: Readonly<Record<string, (world: World) => void>> = {
  "is moved": (world) => sendCommand(world, "a", { op: "migrate" }),
  "is moved there and back"(world) {
    sendCommand(world, "a", { op: "migrate" });
    at(world, world.now + 3, () => {
      if (statusOf(world, "b").running) sendCommand(world, "b", { op: "migrate" });
    });
  },
  "goes down to Level 2": (world) => sendCommand(world, "a", { op: "level", level: 2 }),
  "goes down to Level 2 and up again"(world) {
    sendCommand(world, "a", { op: "level", level: 2 });
    at(world, world.now + 1, () => sendCommand(world, "a", { op: "level", level: 3 }));
  },
};

const FAULTS: Readonly<Record<string, (world: World, lan: Lan) => void>> = {
  "all links between the hosts drop briefly"(world) {
    cutLinks(world);
    at(world, world.now + 4, () => openLinks(world));
  },
  "the LAN link of a is redialled": (_, lan) => lan.redial("a"),
  "the LAN link of a is redialled, and b dies"(world, lan) {
    lan.redial("a");
    at(world, world.now + 4, () => lose(world, lan, "b"));
  },
};

/** Kills a process. Connections to it are refused from then on. */
function lose(world: World, lan: Lan, victim: Host): void {
  lan.breakLink(victim);
  crash(world, victim);
  const other = otherOf(victim);
  for (const path of ["alink0", "alink1"] as const)
    deliver(world, world.hosts[other], { kind: "path-refused", path });
}

/** @returns what went wrong, or null */
function play(
  change: (world: World) => void,
  fault: (world: World, lan: Lan) => void,
  moment: number,
): string | null {
  const { world, lan } = servingPair(HOSTS);
  sendCommand(world, "a", { op: "level", level: 3 });
  runTo(world, 1_600);
  lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_6 });
  const asked = Array.from({ length: REQUESTS }, (_, index) => `INCR ${index};`);
  for (const [index, request] of asked.entries())
    at(world, 1_600 + 0.6 * index, () => lan.clientSends(CLIENT_6, request));
  at(world, 1_601.1, () => {
    lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
    lan.clientSends(CLIENT_7, "GET;");
    lan.switchEvent({ kind: "client-fin", session: CLIENT_7 });
  });
  at(world, CHANGE_BEGINS_AT, () => change(world));
  at(world, CHANGE_BEGINS_AT + moment, () => fault(world, lan));
  runTo(world, 2_600);
  const active = HOSTS.find((name) => statusOf(world, name).acceptsInput);
  if (active === undefined) return "nobody serves";
  if (lan.reset.length > 0) return `clients ${lan.reset.join(", ")} were reset`;
  const done = lan.executed[active].join("");
  if (done.split("GET;").length !== 2) return `not once: GET in ${done}`;
  if (done.replace("GET;", "") !== asked.join("")) return `not each once, in order: ${done}`;
  const answers = lan.executed[active].filter((request) => request !== "GET;").length;
  if (lan.received.get(CLIENT_6) !== "+OK".repeat(answers))
    return `answered ${lan.received.get(CLIENT_6)}`;
  return lan.received.get(CLIENT_7) === "+OK"
    ? null
    : `the client that had closed received ${lan.received.get(CLIENT_7)}`;
}

for (const [changed, change] of Object.entries(CHANGES)) {
  for (const [broken, fault] of Object.entries(FAULTS)) {
    await t.test(`the VM ${changed}; ${broken}`, (t) => {
      const wrong = MOMENTS.flatMap((moment) => {
        const found = play(change, fault, moment);
        return found === null ? [] : [`${moment} ms later: ${found}`];
      });
      t.same(wrong, []);
      t.end();
    });
  }
}
