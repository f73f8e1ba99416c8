/** What a campaign costs on a queue, against the same seeds on local threads. */
import { defaultJobs } from "../../../harness/support/resources.ts";
import { faultline } from "../../support/command.ts";
import { startRedis } from "../../support/redis.ts";
import type { Bench } from "./bench.ts";
import { figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

export function queueOverhead(bench: Bench): Promise<readonly Row[]> {
  const jobs = defaultJobs();
  const seeds = jobs * bench.count(25, 150);
  return withRecords(async (cwd) => {
    const timed = async (flags: string): Promise<number> => {
      const began = performance.now();
      const { stdout, stderr } = await faultline(
        `sim --seeds 1..${seeds} --keep-going ${flags}`,
        cwd,
      ).ended;
      if (!stdout.includes(`${seeds} of ${seeds} seeds`)) throw new Error(stderr);
      return (performance.now() - began) / 1_000;
    };
    const redis = await startRedis(cwd);
    const rounds: { local: number; queued: number }[] = [];
    try {
      while (rounds.length < bench.count(3, 5)) {
        bench.say(`queue: round ${rounds.length + 1}`);
        const local = await timed(`--jobs ${jobs}`);
        // A new worker each time, so that both sides start with a cold JIT.
        const worker = faultline(`worker --queue ${redis.url} --jobs ${jobs}`, cwd);
        try {
          await worker.prints(/worker of build/);
          rounds.push({ local, queued: await timed(`--queue ${redis.url}`) });
        } finally {
          await worker.stop();
        }
      }
    } finally {
      await redis.stop();
    }
    const time = { unit: "s", decimals: 1 };
    return [
      figure(
        `${seeds} seeds with \`--jobs ${jobs}\``,
        rounds.map(({ local }) => local),
        time,
      ),
      figure(
        "the same with `--queue`, one worker and Redis on this machine",
        rounds.map(({ queued }) => queued),
        time,
      ),
      figure(
        "overhead of the queue",
        rounds.map(({ local, queued }) => 100 * (queued / local - 1)),
        { unit: "%", decimals: 1, bounds: [{ of: "p50", atMost: 10 }] },
      ),
    ];
  });
}
