/**
 * Tests `RoleWatch`, which polls each node of a replicated server for its role. It records the
 * events from which a run's leader changes and redundancy are computed. It serves both the servers
 * that an adapter module starts and those of a compose file.
 */
import t, { type Test } from "tap";
import { RealTime } from "../../../../harness/bed/local/real-time.ts";
import { RoleWatch } from "../../../../harness/servers/external/watch.ts";
import type { Role } from "../../../../harness/servers/protocols/contract.ts";

/** A stand-in for the test environment, in which every process is alive and none is paused. */
class Bed extends RealTime {
  declare readonly links: never;
  alive = (): boolean => true;
  isPaused = (): boolean => false;
}

/** Returns a function that sets the roles of a and b, and resolves to the events that follow. */
function watchOf(t: Test, isHealthy = (): boolean => true) {
  const bed = new Bed();
  const onMisuse = (message: string): void => bed.breakBy(message);
  const watch = new RoleWatch(bed, { hosts: () => [], isHealthy, onMisuse });
  t.teardown(() => watch.close());
  let roles: readonly (Role | Error)[] = ["waiting", "waiting"];
  for (const [index, name] of ["a", "b"].entries()) {
    const role = async (): Promise<Role> => {
      const given = roles[index] ?? "waiting";
      if (given instanceof Error) throw given;
      return given;
    };
    watch.add(name, { open: () => ({ role, close: () => undefined }) });
  }
  watch.startRecording();
  const eventsAfter = async (...next: typeof roles): Promise<readonly string[]> => {
    const [at, seen] = [bed.now(), bed.events().length];
    roles = next;
    await bed.waitFor(() => watch.isCurrent(at), at + 20_000_000);
    const events = bed.events().slice(seen);
    return events.map((it) => `${it.what} ${String(it["host"] ?? it["isRedundant"])}`);
  };
  return { watch, eventsAfter };
}

await t.test("promotions, re-elections and redundancy are recorded once", async (t) => {
  const { watch, eventsAfter } = watchOf(t);
  t.same(await eventsAfter("primary", "standby"), ["promoted a", "redundancy true"]);
  t.same(await eventsAfter(new Error("reset"), "standby"), ["redundancy false"]);
  t.equal(watch.describe(), "a: reset; b: standby");
  t.same(await eventsAfter("primary", "standby"), ["redundancy true"], "silence is no election");
  t.same(await eventsAfter("waiting", "standby"), ["redundancy false"]);
  t.same(await eventsAfter("primary", "standby"), ["re-elected a", "redundancy true"]);
  t.same(await eventsAfter("waiting", "standby"), ["redundancy false"]);
  t.same(await eventsAfter("waiting", "primary"), ["promoted b"]);
  t.same(await eventsAfter("standby", "primary"), ["redundancy true"]);
});

await t.test("an unhealthy system is not redundant, whatever its roles", async (t) => {
  const { eventsAfter } = watchOf(t, () => false);
  t.same(await eventsAfter("primary", "standby"), ["promoted a"]);
});

await t.test("a role that is none of the three breaks the run", async (t) => {
  const { eventsAfter } = watchOf(t);
  await t.rejects(eventsAfter("leader" as Role, "standby"), { message: /returned leader/ });
});
