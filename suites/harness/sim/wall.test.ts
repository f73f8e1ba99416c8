/**
 * At Level 3 (lockstep) the VM's wall clock never steps back, whichever host runs it. In the
 * simulator, a client polls TIME while the VM migrates and its hosts die. The hosts' wall clocks
 * are seconds apart, and jump.
 */

import t from "tap";
import { type SimParts, startParts } from "../../../harness/systems/pair/sim/start-sim.ts";
import { SimConnection } from "../../../harness/vm/sim/sim-connection.ts";
import { sized } from "../../support/size.ts";
import { BASE_SPEC } from "../../support/spec.ts";

const MS = 1_000;
const SPEC = { ...BASE_SPEC, level: 3 } as const;
const ASK_EVERY = 5 * MS;
/** Bounds the rate error of a host's clock and the guest's, relative to the run's clock. */
const PACE_BOUND = 0.011;

interface Told {
  /** When the reply arrived on the run's clock, and the time that it gave, in microseconds. */
  readonly at: number;
  readonly wall: number;
}

/** Sends TIME in a loop, and reconnects when needed. */
function watchTime({ world, cluster }: SimParts): readonly Told[] {
  const told: Told[] = [];
  const lan = cluster.switches.get("s1");
  if (lan === undefined) throw new Error("there is no switch");
  const connection = new SimConnection(world, lan);
  const ask = (): void =>
    connection.send(["TIME"], (answer) => {
      if (answer.kind === "reply" && answer.reply.kind === "array") {
        const [seconds, micros] = (answer.reply.items ?? []).map((item) =>
          item.kind === "bulk" ? Number(item.text) : Number.NaN,
        );
        told.push({ at: world.clock.now(), wall: Number(seconds) * 1e6 + Number(micros) });
      }
      world.clock.after(ASK_EVERY, ask);
    });
  ask();
  return told;
}

async function until({ rig }: SimParts, what: string, holds: () => boolean): Promise<void> {
  if (await rig.waitFor(holds, rig.now() + 20_000 * MS)) return;
  throw new Error(`not within 20 s: ${what}; ${JSON.stringify(rig.events().slice(-5))}`);
}

/** The pair is in lockstep and `host` is active; null accepts either host. */
const isWhole = ({ rig }: SimParts, host: string | null): boolean =>
  ["a", "b"].some((name) => {
    const lockstep = rig.peek(name)?.lockstep;
    const isRunner = lockstep?.role === "runner" && lockstep.isOn;
    return isRunner && (host === null || host === name) && rig.peek(name)?.derived === "duplex";
  });

await t.test("TIME never goes back, over takeovers and migrations", async (t) => {
  let behind = 0;
  for (const seed of sized<readonly number[]>({ small: [1], full: [1, 2, 3] })) {
    const parts = startParts({ ...SPEC, seed }, { scenario: "wall", runDir: null });
    const { rig, cluster, world } = parts;
    const told = watchTime(parts);
    await until(parts, "lockstep", () => isWhole(parts, null));
    for (const how of ["die", "move", "move", "die", "die", "move"]) {
      const [from, to] = isWhole(parts, "a") ? ["a", "b"] : ["b", "a"];
      if (how === "die") await rig.kill(from);
      else await rig.operator(from, { op: "migrate" });
      const before = told.at(-1)?.wall ?? 0;
      if ((cluster.vms[0]?.hosts.get(to)?.clock.wall(world.clock.now()) ?? 0) * 1e3 < before)
        behind += 1;
      await until(parts, `${to} runs the VM`, () => rig.peek(to)?.running === true);
      const count = told.length;
      await until(parts, "answers", () => told.length > count + 100);
      if (how === "die") await rig.start(from);
      await until(parts, `lockstep after "${how}"`, () => isWhole(parts, to));
    }
    t.same(
      rig.events().filter(({ what }) => what === "violation"),
      [],
      `seed ${seed}: the invariants hold`,
    );
    const spans = told.slice(1).map(({ at, wall }, index) => {
      const last = told[index] ?? { at, wall };
      return { span: at - last.at, step: wall - last.wall };
    });
    t.ok(spans.length > 500, `${spans.length + 1} answers`);
    t.same(
      spans.filter(({ step }) => step < 0),
      [],
      `seed ${seed}: none is earlier than the last`,
    );
    const { at: from = 0, wall: begin = 0 } = told[0] ?? {};
    const { at: to = 0, wall: end = 0 } = told.at(-1) ?? {};
    const wrong = Math.abs(end - begin - (to - from));
    t.ok(wrong < (to - from) * PACE_BOUND, `the guest's clock kept its rate: ${wrong} us off`);
  }
  t.ok(
    behind > sized({ small: 1, full: 3 }),
    `${behind} times the new host's clock was behind the client's last reading`,
  );
});
