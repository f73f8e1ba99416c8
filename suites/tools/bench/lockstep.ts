/** What Level 3 costs while nothing is broken, and what a client sees when a host falls silent or the VM moves. */
import { readFileSync } from "node:fs";
import { VOLUME_BLOCKS } from "../../../chaos/plan/choices.ts";
import { timingFor } from "../../../node/core/timing.ts";
import { createMachineFactory } from "../../../node/machine/machine.ts";
import type { Bench } from "./bench.ts";
import { interruptionRows } from "./interruption.ts";
import { figure, type Row } from "./row.ts";
import { passesRow } from "./runs.ts";
import { recoveriesOf, runBatch, withRecords } from "./scenario-batch.ts";

const { silence } = timingFor({ peer: 0, quorum: 0 });

const CASES = [
  { what: "SIGSTOP of the active host", scenario: "level3/hang-active", atMost: silence + 60 },
  { what: "SIGSTOP of the standby", scenario: "level3/hang-standby", atMost: silence + 60 },
  {
    what: "blackhole of all links of the active host",
    scenario: "level3/blackhole-active",
    atMost: silence + 60,
  },
  { what: "migration", scenario: "level3/migrate", atMost: 20 },
] as const;

export function lockstepCases(bench: Bench): Promise<readonly Row[]> {
  return withRecords((out) => {
    const rows = CASES.flatMap(({ what, scenario, atMost }) => {
      bench.say(`lockstep: ${what}`);
      const batch = runBatch(scenario, { bed: "local", count: bench.count(5, 20), out });
      return [
        ...interruptionRows(`${what}, Level 3`, recoveriesOf(batch), [{ of: "p95", atMost }]),
        passesRow(`… ${scenario} in \`local\``, batch),
      ];
    });
    return Promise.resolve([...rows, blackoutRow(bench)]);
  });
}

/** Unit: pages of 64 KiB. */
const LARGE_GUEST = 256;
/** Copies before the first one that counts: only the first join of a host fills fresh memory, and it is made ready in slices before. */
const WARM = 1;

/** The machine stands still while its memory is copied; everything else of a join happens beside it. */
function blackoutRow(bench: Bench): Row {
  const machine = createMachineFactory(readFileSync("dist/node/guests/kv.wasm"), {
    guest: "kv",
    memoryPages: LARGE_GUEST,
    volumes: [{ id: 0, blocks: VOLUME_BLOCKS }],
  }).start([]);
  const vmBoot = { n: 1, id: "b".repeat(32) };
  machine.run([{ i: 1, t: 0, kind: "boot", vmBoot, seed: new Uint8Array(32) }]);
  while (machine.reserve());
  const spans: number[] = [];
  for (let copy = 0; copy < WARM + bench.count(50, 500); copy += 1) {
    const from = performance.now();
    machine.freeze();
    if (copy >= WARM) spans.push(performance.now() - from);
    while (machine.readFrozen() !== null);
  }
  return figure("pause of a 16 MiB guest while its memory is copied", spans, {
    unit: "ms",
    decimals: 1,
    bounds: [{ of: "p95", atMost: 20 }],
    note: "copy only, in an idle process",
  });
}
