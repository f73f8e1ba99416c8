/** Pairs in lockstep whose machines differ. Times are virtual milliseconds. */
import type { Test } from "tap";
import { ask, watchAnswers, written } from "../../support/courses.ts";
import { input, stand } from "../../support/world.ts";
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
export function locked(policies: Policies): World {
  const world = written(createWorld(undefined, policies));
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 1_500);
  return world;
}

/** Makes the standby's machine diverge from the next entry on. */
export function differ(world: World): void {
  const last = world.hosts.a.core.peek().lastEntry;
  world.sumOf = (host, entry) => (host === "b" && entry > last ? -entry : entry);
}

/** The machines diverge at 1,500. Both hosts are halted from 1,510, with an input in flight. */
export function stopped(t: Test): World {
  const world = locked(STOP);
  differ(world);
  for (const when of [1_500, 1_500.5]) at(world, when, () => input(world));
  runTo(world, 1_510);
  world.sumOf = (_, entry) => entry;
  standsStill(t, world, HOSTS);
  return world;
}

export function standsStill(t: Test, world: World, hosts: readonly Host[]): void {
  for (const host of hosts) {
    t.match(stand(world, host), { derived: "stopped", intake: false }, `${host} is halted`);
  }
}

export function serves(t: Test, world: World, name: Host): void {
  t.match(stand(world, name), { derived: "duplex", running: true, intake: true }, `${name} serves`);
  t.match(
    stand(world, otherOf(name)),
    { derived: "duplex", running: false },
    "the other is its standby",
  );
  const answers = watchAnswers(world);
  at(world, world.now, () => input(world));
  runTo(world, world.now + 10);
  t.equal(answers[name], 1, "a client gets its reply");
}
