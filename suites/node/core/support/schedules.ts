/**
 * Common starting points, actions and assertions for tests in the scripted world (world.ts). A
 * starting point such as `pairWithWrites` only schedules events, and the test then calls `runTo`.
 * Times are virtual milliseconds.
 *
 * A host's `right` is what it may do without its peer. An `open` host needs a grant from the quorum
 * service, an `elected` one needs none because its peer has `ceded`, and `sole` is standalone.
 * `duplex` means redundant.
 */

import type { Test } from "tap";
import type { OperatorCommand } from "../../../../node/core/pair/contract/contract.ts";
import { HINTS } from "../../../../node/core/pair/contract/health.ts";
import {
  blocksOf,
  closeLink,
  cutService,
  healService,
  inputEvery,
  kill,
  missingOnPeer,
  openLinks,
  startHost,
  statusOf,
} from "./world.ts";
import { deliver } from "./world-effects.ts";
import {
  at,
  createWorld,
  HOSTS,
  type Host,
  LINKS,
  otherOf,
  type Policies,
  runTo,
  type World,
} from "./world-state.ts";

/**
 * No quorum service, so one host is elected and the other has ceded. The empty list replaces the
 * world's default services.
 */
export const NO_SERVICE = {
  release: "received",
  mismatch: "keep-active",
  services: [],
} as const satisfies Policies;

/** As above, and either host may go standalone by itself. */
export const CONTINUE = { ...NO_SERVICE, peerLoss: "continue" } as const satisfies Policies;

/**
 * Both hosts start on blank disks and connect at 5. The pair registers with the quorum service at
 * 11, and `a` runs from 194.
 */
export function startedPair(world = createWorld()): World {
  for (const host of HOSTS) startHost(world, host);
  at(world, 5, () => openLinks(world));
  return world;
}

/** Like `startedPair`, with eleven inputs from 400 to 900. */
export function pairWithWrites(world = createWorld()): World {
  startedPair(world);
  inputEvery(world, 400, 900, 50);
  return world;
}

/** Like `pairWithWrites`, and in lockstep by 1,500. */
export function pairInLockstep(): World {
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  return world;
}

/**
 * A standby crashes twice within a second, and is in sync again 2 s after `from`. Its next
 * resync then waits for `rejoin`, so that a schedule can act between the session and the copy.
 */
export function crashLoop(world: World, host: Host, from: number): void {
  for (const time of [from, from + 600]) {
    at(world, time, () => crash(world, host));
    at(world, time + 300, () => startHost(world, host));
    at(world, time + 305, () => openLinks(world));
  }
}

/**
 * Has run to 5,000, with `b` in a crash loop. The guest is idle until every write-intent bit is
 * cleared. `b` dies at 10,000 and returns at 11,000, and the resync begins at 12,000.
 */
export function resyncingPair(): World {
  const world = pairWithWrites();
  crashLoop(world, "b", 2_000);
  runTo(world, 5_000);
  at(world, 10_000, () => crash(world, "b"));
  at(world, 11_000, () => startHost(world, "b"));
  at(world, 11_005, () => openLinks(world));
  return world;
}

export const FORCE = { op: "force-boot", damaged: false, wallMs: 1 } as const;

/**
 * A split brain. The links and the quorum service are cut at 10,000, `b` is forced, and `a` is
 * granted. Both accept writes, and reconnect at 13,000.
 */
export function splitBrainPair(world: World): World {
  inputEvery(world, 1_000, 15_000, 50);
  at(world, 10_000, () => {
    cutService(world);
    cutLinks(world);
  });
  at(world, 11_000, () => sendCommand(world, "b", FORCE));
  at(world, 11_500, () => healService(world));
  at(world, 13_000, () => openLinks(world));
  return world;
}

/** Closes all links between the hosts. */
export function cutLinks(world: World): void {
  for (const link of LINKS) closeLink(world, link);
}

/** Sends `resolve --keep kept` to the host `recipient`. */
export function sendResolve(world: World, recipient: Host, kept: Host): void {
  sendCommand(world, recipient, { op: "resolve", keep: kept, damaged: false });
}

/** Kills a host. Its peer sees every link close at once. */
export function crash(world: World, victim: Host): void {
  kill(world, victim);
  for (const link of LINKS) closeLink(world, link, otherOf(victim));
}

export function sendCommand(world: World, host: Host, command: OperatorCommand): void {
  deliver(world, world.hosts[host], { kind: "operator", command });
}

export function commandResultsOf(world: World, host: Host): readonly string[] {
  return world.notes.flatMap(({ host: of, note }) =>
    of === host && note.what === "operator" ? [`${note.op} ${note.state}`] : [],
  );
}

export const IN_SYNC = {
  ...{ right: "open", durableRight: "open" },
  ...{ derived: "duplex", session: true },
} as const;
export const RUNS_STANDALONE = {
  ...{ right: "sole", durableRight: "sole" },
  ...{ running: true, acceptsInput: true },
} as const;

/** Asserts that `a` serves with `b` as its standby. Writes may be in flight. */
export function assertInSync(t: Test, world: World): void {
  t.match(
    statusOf(world, "a"),
    { ...IN_SYNC, running: true, acceptsInput: true, barred: null },
    "a serves",
  );
  t.match(statusOf(world, "b"), { ...IN_SYNC, running: false, barred: null }, "b is the standby");
}

/** Asserts that `name` serves with the other as its standby, and that their disks are equal. */
export function assertDuplex(t: Test, world: World, name: Host): void {
  for (const host of HOSTS) {
    const duplex = { right: "open", durableRight: "open", derived: "duplex", barred: null };
    t.match(statusOf(world, host), { ...duplex, running: host === name }, `${host} is duplex`);
  }
  t.match(statusOf(world, name), { acceptsInput: true }, `${name} serves`);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
}

/** Collects writes that completed without the peer's disk while neither disk says `sole`. */
export function watchPeerCurrent(world: World): ReadonlySet<string> {
  const missing = new Set<string>();
  world.afterEach = () => {
    if (HOSTS.some((host) => world.hosts[host].disk.page?.right === "sole")) return;
    for (const write of missingOnPeer(world)) missing.add(write);
  };
  return missing;
}

/** Counts the moments at which both hosts accept input, from now on. */
export function watchBothServing(world: World): { readonly count: number } {
  const bothServing = { count: 0 };
  world.afterEach = () => {
    if (HOSTS.every((host) => statusOf(world, host).acceptsInput)) bothServing.count += 1;
  };
  return bothServing;
}

/** Counts the replies that each host sends to clients from now on. */
export function watchReplies(world: World): Readonly<Record<Host, number>> {
  const replies = { a: 0, b: 0 };
  world.onSwitchFrame = ({ kind }, from) => {
    if (kind === "data") replies[from] += 1;
  };
  return replies;
}

/** The codes of the alerts that either host has raised since that time. */
export function alertCodesOf(world: World, since: number): readonly string[] {
  return world.notes.flatMap(({ time, note }) =>
    time >= since && note.what === "alert" && !isValidation(note.code) ? [note.code] : [],
  );
}

/** Alerts about the components that a test has broken are covered in ../health. */
const isValidation = (code: string) => code in HINTS && code !== "disk-dead";
