/** A simulated VM at Level 3 reboots or powers off under load, beside a second event. */

import t from "tap";
import { parseClusterSpec } from "../../../chaos/plan/topology.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Ending } from "../../../harness/rig/connection.ts";
import type { SimPairRig } from "../../../harness/systems/pair/sim/sim-rig.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";
import { sampled, sized } from "../../support/size.ts";
import { command, reach, settle } from "./vms/support.ts";

const SEEDS = sized({ small: 1, full: 10 });
const LONG = { timeout: 600_000 };
t.setTimeout(LONG.timeout);

type Occasion = (rig: SimPairRig, shutDown: () => Promise<void>) => Promise<unknown>;

const OCCASIONS: Readonly<Record<string, Occasion>> = {
  "on a redundant pair": (_rig, shutDown) => shutDown(),
  async "during a join"(rig, shutDown) {
    const killedAt = await rig.kill("b");
    await rig.until(killedAt + 600_000);
    await rig.start("b");
    await reach(rig, () =>
      eventsNamed(rig.events(), "lockstep").some(
        ({ at, state }) => at > killedAt && state === "joining",
      ),
    );
    await shutDown();
  },
  async "during a takeover"(rig, shutDown) {
    await shutDown();
    await rig.until((await rig.kill("a")) + 600_000);
    await rig.start("a");
  },
  async "during a migration"(rig, shutDown) {
    await shutDown();
    await command(rig, "migrate");
  },
};

/** Writes new keys on one connection, and remembers those that were acknowledged. */
function startWriter(rig: SimPairRig): { readonly keys: readonly string[]; stop(): void } {
  const session = rig.connect("a");
  const keys: string[] = [];
  let isStopped = false;
  const write = (): void => {
    const key = `key ${rig.now()}`;
    session.invoke("write", [key, "kept"], ({ kind }) => {
      if (kind === "ok") keys.push(key);
      if (!isStopped) rig.clientClock.after(3_000, write);
    });
  };
  const stop = (): void => {
    isStopped = true;
  };
  write();
  return { keys, stop };
}

async function countLost(rig: SimPairRig, keys: readonly string[]): Promise<number> {
  const session = rig.connect("a");
  const endings: Ending[] = [];
  await reach(rig, () => session.isOpen());
  for (const key of keys) session.invoke("read", [key], (ending) => endings.push(ending));
  await reach(rig, () => endings.length === keys.length);
  return endings.filter((ending) => ending.kind !== "ok" || ending.value !== "kept").length;
}

async function trial(seed: number, request: string, occasion: Occasion): Promise<object> {
  const spec = parseClusterSpec({}, { seed, level: 3, guest: "checkpointed" });
  const rig = await startSim(spec, { scenario: "shutdown", runDir: null });
  await settle(rig);
  const writer = startWriter(rig);
  const administrator = rig.connect("a");
  await reach(rig, () => writer.keys.length > 3);
  await occasion(rig, () => {
    administrator.invoke("write", ["power", request], () => undefined);
    return rig.until(rig.now() + 2 ** (9 + forkRandom(seed, request).below(8)));
  });
  await settle(rig);
  const before = writer.keys.length;
  await rig.until(rig.now() + 300_000);
  const isSilent = writer.keys.length === before;
  const wasOff = (await rig.powerOnGuest?.("a")) || (await rig.powerOnGuest?.("b"));
  await reach(rig, () => writer.keys.length > before + 3);
  writer.stop();
  const lost = await countLost(rig, [...writer.keys]);
  const states = eventsNamed(rig.events(), "vm").map(({ state }) => state);
  await rig.teardown();
  const starts = states.filter((state) => state === "booting" || state === "trapped");
  return { isSilent, wasOff, lost, starts, violations: eventsNamed(rig.events(), "violation") };
}

for (const request of sampled(["REBOOT", "POWEROFF"], 1)) {
  for (const [name, occasion] of Object.entries(OCCASIONS)) {
    await t.test(`${request} ${name} is no failure, and loses nothing`, LONG, async (t) => {
      const wasOff = request === "POWEROFF";
      const expected = { isSilent: wasOff, wasOff, lost: 0, starts: ["booting"], violations: [] };
      for (let seed = 1; seed <= SEEDS; seed += 1)
        t.same(await trial(seed, request, occasion), expected, `seed ${seed}`);
    });
  }
}
