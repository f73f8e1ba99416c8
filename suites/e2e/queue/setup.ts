import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Test } from "tap";
import { type CampaignState, readCampaign } from "../../../harness/record/campaign-file.ts";
import { faultline, type Running } from "../../support/command.ts";
import { type RedisServer, startRedis } from "../../support/redis.ts";

interface Setup {
  readonly cwd: string;
  readonly redis: RedisServer;
  readonly run: (line: string, root?: string) => Running;
  readonly worker: (root?: string) => Running;
  /** The only campaign in an output folder, without what depends on timing. */
  readonly totals: (out: string) => Omit<CampaignState, "busyMs" | "tookMs">;
}

/** A folder and a Redis server. Both, and every command, end with the test. */
export async function setUp(t: Test): Promise<Setup> {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-queue-"));
  const redis = await startRedis(cwd, { password: "s3cret/@" });
  const started: Running[] = [redis];
  t.teardown(async () => {
    for (const running of started) running.signal("SIGKILL");
    await Promise.all(started.map(({ ended }) => ended));
    rmSync(cwd, { recursive: true });
  });
  const run: Setup["run"] = (line, root) => {
    const running = faultline(line, cwd, root);
    started.push(running);
    return running;
  };
  return {
    cwd,
    redis,
    run,
    worker: (root) => run(`worker --queue ${redis.url} --jobs 1 --lock-timeout 1s`, root),
    totals: (out) => {
      const folder = join(cwd, out, "sim");
      const state = readCampaign(
        join(folder, readdirSync(folder).find((it) => it.endsWith(".json")) ?? ""),
      );
      if (state === null) throw new Error(`no campaign in ${folder}`);
      const { busyMs: _busy, tookMs: _took, ...totals } = state;
      return totals;
    },
  };
}
