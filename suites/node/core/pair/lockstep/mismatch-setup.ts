/**
 * Starting points and assertions for tests of a mismatch: the two machines (each host's instance of
 * the VM) in lockstep have diverged. With the policy `stop`, both hosts then halt until an operator
 * chooses one. `duplex` means redundant. The pair is scripted (support/world.ts), and times are
 * virtual milliseconds.
 */
import type { Test } from "tap";
import { pairWithWrites, sendCommand, watchReplies } from "../../support/schedules.ts";
import { input, statusOf } from "../../support/world.ts";
import {
  at,
  createWorld,
  HOSTS,
  type Host,
  otherOf,
  type Policies,
  runTo,
  type World,
} from "../../support/world-state.ts";

export const STOP: Policies = { release: "received", mismatch: "stop" };

/** In lockstep by 1,500, with `a` active. */
export function pairInLockstep(policies: Policies): World {
  const world = pairWithWrites(createWorld(undefined, policies));
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 1_500);
  return world;
}

/** Makes the standby's machine diverge from the next entry on. */
export function divergeStandby(world: World): void {
  const last = world.hosts.a.core.peek().lastEntry;
  world.sumOf = (host, entry) => (host === "b" && entry > last ? -entry : entry);
}

/** The machines diverge at 1,500. Both hosts are halted from 1,510, with an input in flight. */
export function haltedPair(t: Test): World {
  const world = pairInLockstep(STOP);
  divergeStandby(world);
  for (const when of [1_500, 1_500.5]) at(world, when, () => input(world));
  runTo(world, 1_510);
  world.sumOf = (_, entry) => entry;
  assertHalted(t, world, HOSTS);
  return world;
}

export function assertHalted(t: Test, world: World, hosts: readonly Host[]): void {
  for (const host of hosts) {
    t.match(
      statusOf(world, host),
      { derived: "stopped", acceptsInput: false },
      `${host} is halted`,
    );
  }
}

export function assertServes(t: Test, world: World, name: Host): void {
  t.match(
    statusOf(world, name),
    { derived: "duplex", running: true, acceptsInput: true },
    `${name} serves`,
  );
  t.match(
    statusOf(world, otherOf(name)),
    { derived: "duplex", running: false },
    "the other is its standby",
  );
  const answers = watchReplies(world);
  at(world, world.now, () => input(world));
  runTo(world, world.now + 10);
  t.equal(answers[name], 1, "a client gets its reply");
}
