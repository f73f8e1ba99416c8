/** Random plans with the simulator's stand-ins for a native program and for a checkpointed VM. */
import t from "tap";
import { takeBaseline } from "../../../chaos/run/steps/baseline.ts";
import { sampled, sized } from "../../support/size.ts";
import { commandHere } from "../cli/here.ts";

const LONG = { timeout: 1_200_000 };
t.setTimeout(LONG.timeout);

await t.test("the plans pass at both levels", LONG, async (t) => {
  const cwd = t.testdir();
  // These once ended a resync under the guest without telling its source.
  const once = sized<readonly number[]>({
    small: [5_026],
    full: [5_026, 5_074, 5_100, 5_108, 5_131],
  });
  for (const flags of [...once.map((seed) => `--seed ${seed}`), "--level 3 --seed 1"]) {
    const { status, out } = await commandHere(cwd, "run", "swarm/native", ...flags.split(" "));
    t.equal(status, 0, flags, { out });
  }
});

await t.test("the plans pass in a pool and with a recovery site", LONG, async (t) => {
  const cwd = t.testdir();
  const plans = {
    "swarm/native --level 1 --seed 1135": "the program fails to start in a pool",
    "swarm/native-dr --seed 6": "the program refuses the data of the replaced site",
    "swarm/native-dr --seed 27": "the replaced site's guest runs on its peer's disk",
    "swarm/native-dr --seed 72": "a host with a slow clock reports its first lag",
    "swarm/native-dr --seed 1090": "a stalled write lands after the replica has erased its block",
    "swarm/native-dr --seed 940001": "a crash leaves a write's bytes without their checksum entry",
    "swarm/native-dr --seed 940386": "a failback is still under way after the last heal",
    "swarm/writes --seed 235 --level 3":
      "a standby is one write ahead, in a block of an earlier boot",
  };
  for (const [words, what] of sampled(Object.entries(plans), 3)) {
    const { status, out } = await commandHere(cwd, "run", ...words.split(" "));
    t.equal(status, 0, what, { out });
  }
});

await t.test("a simulation that stops before its baseline still ends", async (t) => {
  const phases: string[] = [];
  const status = { isSteady: false, failures: 0, replies: 0, fastestUs: null, periodUs: 1 };
  const phase = async (name: string): Promise<void> => {
    if (phases.push(name) > 10) throw new Error("it keeps measuring");
  };
  const run = {
    rig: { now: () => 5, waitFor: async () => false },
    load: { spec: { warmUpMs: 100, calmMs: 100 } },
    workload: { phase, probeStatus: () => status },
    onProgress: () => undefined,
  };
  await takeBaseline(run as unknown as Parameters<typeof takeBaseline>[0], 0);
  t.equal(phases.at(-1), "fault");
});
