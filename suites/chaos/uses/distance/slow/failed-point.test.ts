/**
 * When `faultline limits` fails a safety check at one distance (a "point"), the user can examine
 * and repeat that run. The failure here comes from a mutant: a deliberate bug in a copy of the
 * code.
 */
import { readFileSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { planOf } from "../../../../../chaos/run/suite/options.ts";
import { pointReplay } from "../../../../../chaos/uses/distance/measurement/failed-point.ts";
import { FAULTLINE } from "../../../../../harness/support/command-line.ts";
import { MUTATIONS } from "../../../../tools/mutants/mutations.ts";
import { plant } from "../../../../tools/mutants/plant.ts";
import { commandHere } from "../../../cli/here.ts";

const MUTANT = "a write completes without the peer's acknowledgement";

await t.test("a failed point keeps its disks, and the printed commands work", async (t) => {
  const mutation = MUTATIONS.find(({ name }) => name === MUTANT);
  if (mutation === undefined) throw new Error(`there is no mutant "${MUTANT}"`);
  const program = plant(process.cwd(), mutation);
  t.teardown(() => rmSync(program, { recursive: true, force: true }));
  const cwd = t.testdir({});
  const main = `'${process.execPath}' '${program}/dist/chaos/cli/main.js'`;
  const paste = (command: string) =>
    execa(command.replace(FAULTLINE, main), {
      cwd,
      shell: true,
      reject: false,
      env: { NODE_OPTIONS: "" },
    });
  const latest = (): string =>
    realpathSync(join(cwd, ".faultline/limits/latest/points/level2-5.365ms"));
  const flags =
    "--distance 365km --level 2 --jitter 1ms --seed 4 --samples 20 --flush 1ms --objective 'read p50 < 2ms'";
  const swept = await paste(`${FAULTLINE} limits --bed sim ${flags}`);
  t.match(swept, { exitCode: 1, stdout: /FAILED a safety check: invariants: peer-current/ });
  t.notMatch(swept.stdout, /no request succeeded/, "the simulator stopped, not the pair");
  const printed = (label: string): string =>
    new RegExp(`^${label} +(.*)$`, "m").exec(swept.stdout)?.[1] ?? "false";
  const first = latest();

  t.match(await paste(printed("trace")), { stdout: /peer-current/ });
  const audit = await commandHere(first, "audit", "disks/a.disk", "disks/b.disk");
  t.match(audit.out, /differing +[1-9]/, "the disks are as they were at the violation");
  const refused = await commandHere(cwd, "replay", first);
  t.match(refused, { status: 4, err: /Measure the point again: .* limits/ });

  t.equal((await paste(printed("replay"))).exitCode, 1);
  t.not(latest(), first);
  const eventsOf = (point: string): string => readFileSync(join(point, "events.ndjson"), "utf8");
  t.equal(eventsOf(latest()), eventsOf(first));
});

await t.test("the replay command selects one point and keeps the other flags", async (t) => {
  const { topology } = planOf({ seed: 1, level: 3, rtt: 4 });
  const sweep = { distance: "0..600mi", points: "9", level: "2,3", withDr: true, loss: "1%" };
  t.equal(pointReplay(sweep, topology), `${FAULTLINE} limits --rtt 4ms --level 3 --loss 1%`);
  t.match(
    pointReplay(sweep, { ...topology, dr: 80 }),
    "limits --rtt 80ms --level 3 --with-dr --loss",
  );
  t.equal(
    pointReplay({ system: "etcd", option: { note: "a b" } }, { ...topology, system: "etcd" }),
    `${FAULTLINE} limits --rtt 4ms --system etcd --option 'note=a b'`,
  );
});
