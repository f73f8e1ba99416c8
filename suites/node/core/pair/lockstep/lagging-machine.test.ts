/**
 * A VM reaches lockstep and migrates although a machine lags behind the log. Here a batch takes
 * longer the more inputs it has.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `elected` host may continue unasked, because
 *   its peer has `ceded` (agreed not to).
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. An entry is one logged input.
 */
import t from "tap";
import { alertCodesOf, NO_SERVICE, pairWithWrites, sendCommand } from "../../support/schedules.ts";
import { input, statusOf } from "../../support/world.ts";
import { deliver, READ } from "../../support/world-effects.ts";
import {
  after,
  at,
  createWorld,
  HOSTS,
  type Host,
  runTo,
  type World,
} from "../../support/world-state.ts";

await t.test("a VM reaches lockstep although each input takes a millisecond", (t) => {
  // 1. Copying the machine takes 4 s, during which 2,000 inputs arrive. Each takes 1.1 ms, so a
  //    machine is half idle.
  // 2. The standby catches up in batches of 1,024 entries, and reports progress after each: every
  //    1.1 s.
  // Regression: after 1 s the active host dropped it as hung. Every later copy failed the same way
  // while the load lasted.
  const world = pairWithWrites();
  runTo(world, 2_000);
  const inputs = { a: 0, b: 0 };
  for (const name of HOSTS) countInputs(world, name, inputs);
  world.runTime = (host) => 0.05 + 1.1 * inputs[host];
  const read = (): void => {
    input(world, READ);
    if (world.now < 16_000) after(world, 2, read);
  };
  at(world, 2_000, read);
  at(world, 2_001, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 16_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});

await t.test("a VM reaches lockstep although each entry takes 18 ms", (t) => {
  // 1. Many clients send at once. Each entry takes a machine 18 ms and 33 arrive per second, so it
  //    is 60 % busy.
  // 2. Copying the machine takes 4 s, so 130 entries wait.
  // 3. The standby executes 64 of them in one batch, which takes 1.15 s.
  // Regression: the active host dropped it after 1 s, every time.
  const world = pairWithWrites();
  runTo(world, 2_000);
  const inputs = { a: 0, b: 0 };
  for (const name of HOSTS) countInputs(world, name, inputs);
  world.runTime = (host) => 0.05 + 18 * inputs[host];
  const read = (): void => {
    input(world, READ);
    if (world.now < 30_000) after(world, 30, read);
  };
  at(world, 2_000, read);
  at(world, 2_001, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 30_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});

await t.test("a VM that migrates to a lagging machine keeps its clients", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM has moved to `b`.
  // 2. `a`'s machine is slower, and is 2 s behind after 2.5 s of reads.
  // 3. The VM moves back. `a` has the log, and executes its backlog in one batch.
  // Regression: after 1 s, `a` saw that the other machine was ahead and gave up the VM. `b` had it
  // in memory but had ceded, so it rebooted.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  at(world, 1_500, () => sendCommand(world, "a", { op: "migrate" }));
  runTo(world, 2_000);
  t.match(
    statusOf(world, "b"),
    { running: true, right: "elected", acceptsInput: true },
    "b serves",
  );
  const inputs = { a: 0, b: 0 };
  for (const name of HOSTS) countInputs(world, name, inputs);
  world.runTime = (host) => 0.02 + inputs[host] * (host === "a" ? 0.95 : 0.5);
  const read = (): void => {
    input(world, READ);
    if (world.now < 10_000) after(world, 0.6, read);
  };
  at(world, 2_000, read);
  at(world, 4_500, () => sendCommand(world, "b", { op: "migrate" }));
  runTo(world, 10_000);
  const active = HOSTS.find((name) => statusOf(world, name).running) ?? "a";
  t.match(world.hosts[active].core.peek().vmBoot, { n: 1 }, "the same boot");
  t.same(alertCodesOf(world, 2_000), []);
  t.end();
});

/** Records how many inputs the last batch had, and makes a machine copy take 4 s. */
function countInputs(world: World, name: Host, inputs: Record<Host, number>): void {
  const host = world.hosts[name];
  const { core } = host;
  const late = new Set<unknown>();
  host.core = {
    peek: () => core.peek(),
    step(event) {
      if (event.kind === "machine-part" && !event.isLast && !late.has(event.bytes)) {
        late.add(event.bytes);
        after(world, 4_000, () => deliver(world, host, event));
        return [];
      }
      const effects = core.step(event);
      for (const effect of effects)
        if (effect.kind === "machine-run")
          inputs[name] = effect.entries.filter(({ kind }) => kind === "input").length;
      return effects;
    },
  };
}
