/**
 * Goal: a VM comes to lockstep, and is moved, although a machine is behind the log. Method: as lockstep/progress.test.ts; a run takes longer the more inputs it has. Times are milliseconds of
 * virtual time.
 */
import t from "tap";
import { ask, codesOf, NO_SERVICE, written } from "../../support/courses.ts";
import { input, stand } from "../../support/world.ts";
import { READ, tell } from "../../support/world-effects.ts";
import {
  after,
  at,
  createWorld,
  HOSTS,
  type Host,
  runTo,
  type World,
} from "../../support/world-state.ts";

await t.test("a VM comes to lockstep although each input takes it a millisecond", (t) => {
  // 1. The copy of the machine takes 4 s, in which 2,000 inputs come; each takes a machine 1.1 ms, so it is half idle. 2. The standby's machine catches up in runs of 1,024 entries, and says after
  // each how far it is: after 1.1 s. 3. After 1 s the runner takes it for one that stands still, and leaves it. The next copy is sent later, and fares no better, for as long as the load lasts.
  const world = written();
  runTo(world, 2_000);
  const inputs = { a: 0, b: 0 };
  for (const name of HOSTS) countInputs(world, name, inputs);
  world.runTime = (host) => 0.05 + 1.1 * inputs[host];
  const read = (): void => {
    input(world, READ);
    if (world.now < 16_000) after(world, 2, read);
  };
  at(world, 2_000, read);
  at(world, 2_001, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 16_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});

await t.test("a VM comes to lockstep although each batch of inputs takes it 18 ms", (t) => {
  // 1. Many clients send much at once: each entry is a batch that takes a machine 18 ms, 33 of them come in a second, so it is busy for 60 % of the time. 2. The copy of the machine takes 4 s: 130
  // entries wait. 3. The standby's machine takes 64 of them in one run, and ends it after 1.15 s. 4. After 1 s the runner leaves it, each time anew.
  const world = written();
  runTo(world, 2_000);
  const inputs = { a: 0, b: 0 };
  for (const name of HOSTS) countInputs(world, name, inputs);
  world.runTime = (host) => 0.05 + 18 * inputs[host];
  const read = (): void => {
    input(world, READ);
    if (world.now < 30_000) after(world, 30, read);
  };
  at(world, 2_000, read);
  at(world, 2_001, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 30_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});

await t.test("a VM that is moved to a machine that is behind keeps its clients", (t) => {
  // 1. No service: `a` is elected; the VM was moved to `b`. 2. The machine of `a` is slower, and 2 s behind after 2.5 s of reads. 3. The VM is moved back. `a` had the log, but had not executed it, and
  // does so in one run. 4. After 1 s it finds that the other machine is ahead of its own, and gives the VM up. 5. `b` has it in memory, but has ceded: it is booted anew.
  const world = written(createWorld(undefined, NO_SERVICE));
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  at(world, 1_500, () => ask(world, "a", { op: "migrate" }));
  runTo(world, 2_000);
  t.match(stand(world, "b"), { running: true, right: "elected", intake: true }, "b serves");
  const inputs = { a: 0, b: 0 };
  for (const name of HOSTS) countInputs(world, name, inputs);
  world.runTime = (host) => 0.02 + inputs[host] * (host === "a" ? 0.95 : 0.5);
  const read = (): void => {
    input(world, READ);
    if (world.now < 10_000) after(world, 0.6, read);
  };
  at(world, 2_000, read);
  at(world, 4_500, () => ask(world, "b", { op: "migrate" }));
  runTo(world, 10_000);
  const runner = HOSTS.find((name) => stand(world, name).running) ?? "a";
  t.match(world.hosts[runner].core.peek().vmBoot, { n: 1 }, "the same boot");
  t.same(codesOf(world, 2_000), []);
  t.end();
});

/** Notes how many inputs the last run had. The parts of a copy take 4 s. */
function countInputs(world: World, name: Host, inputs: Record<Host, number>): void {
  const host = world.hosts[name];
  const { core } = host;
  const late = new Set<unknown>();
  host.core = {
    peek: () => core.peek(),
    step(event) {
      if (event.kind === "machine-part" && !event.isLast && !late.has(event.bytes)) {
        late.add(event.bytes);
        after(world, 4_000, () => tell(world, host, event));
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
