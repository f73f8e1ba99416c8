/**
 * `sim --queue` distributes seeds to worker processes through Redis. Each seed must count exactly
 * once, even if its worker dies or returns a result late.
 */
import t from "tap";
import { NEEDS_REDIS } from "../../support/redis.ts";
import { setUp } from "./setup.ts";

const SIM = "sim swarm/calm --seeds 1..4 --keep-going";

await t.test(
  "with one worker killed and one paused, each seed counts once",
  NEEDS_REDIS,
  async (t) => {
    const { redis, run, worker, totals } = await setUp(t);
    const local = run(`${SIM} --jobs 1 --out local`);
    const [killed, paused, survivor] = [worker(), worker(), worker()];
    await Promise.all([killed, paused, survivor].map((it) => it.prints(/worker of build/)));
    const campaign = run(`${SIM} --queue ${redis.url} --out queued`);
    const lost = await Promise.all([
      killed.prints(/running .*\n/).finally(() => killed.signal("SIGKILL")),
      paused.prints(/running .*\n/).finally(() => paused.signal("SIGSTOP")),
    ]);
    for (const range of lost)
      t.ok(await survivor.prints(new RegExp(range)), "the range runs again");
    paused.signal("SIGCONT");
    t.ok(await paused.prints(/(Missing|mismatch).*moveToFinished/), "the late result is rejected");

    const { exitCode, stdout, stderr } = await campaign.ended;
    t.equal(exitCode, (await local.ended).exitCode);
    t.match(stdout, /4 of 4 seeds.*with 3 threads/s);
    t.notMatch(stdout + stderr, "s3cret");
    t.strictSame(
      totals("queued"),
      totals("local"),
      "steps and coverage equal those of local threads",
    );
  },
);
