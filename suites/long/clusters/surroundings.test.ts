/**
 * A run's environment neither changes its verdict nor keeps leftovers. Real processes run on a file
 * system that fills up, in a private mount namespace, and alongside four other runs.
 */
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { listeningIn } from "../../../harness/bed/local/leftovers.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";

const BIN = join(process.cwd(), "harness/cli/bin.js");
const out = realpathSync(mkdtempSync(join(tmpdir(), "faultline-surroundings-")));
t.teardown(() => rmSync(out, { recursive: true, force: true }));
t.setTimeout(300_000);

const ARGS = ["run", "level2/kill-active", "--workload", "short", "--bed", "local"];
const { NODE_OPTIONS: _hooks, ...env } = process.env;
const OPTIONS = {
  env,
  extendEnv: false,
  reject: false,
  stdin: "ignore",
  timeout: 120_000,
} as const;

/** Processes whose command line names the folder. */
function processesIn(folder: string): readonly string[] {
  return readdirSync("/proc").filter((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(folder);
    } catch {
      return false;
    }
  });
}

/** Fills the file system that this process sees at the folder, to the last block. */
function fill(pid: number): void {
  const file = openSync(`/proc/${pid}/root${out}/filler`, "w");
  try {
    for (const size of [1 << 20, 4_096]) {
      const piece = Buffer.alloc(size, 1);
      try {
        for (;;) writeSync(file, piece);
      } catch (error: unknown) {
        if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
      }
    }
  } finally {
    closeSync(file);
  }
}

for (const moment of ["starting", "load:", "kill-host of"]) {
  const isRoot = process.platform === "linux" && process.getuid?.() === 0;
  await t.test(`a file system fills up at "${moment}"`, { skip: !isRoot }, async (t) => {
    const script = `mount -t tmpfs -o size=16m tmpfs "$0" && exec "$@"`;
    const command = [process.execPath, BIN, ...ARGS, "--out", out];
    const run = execa("unshare", ["-m", "sh", "-c", script, out, ...command], OPTIONS);
    let isFilled = false;
    for await (const line of run.iterable({ from: "stderr" })) {
      if (isFilled || !line.includes(moment)) continue;
      isFilled = true;
      fill(run.pid ?? 0);
    }
    const { exitCode, stdout, stderr } = await run;
    const said = `${stdout}\n${stderr}`;
    t.ok(isFilled, "it came that far");
    t.equal(exitCode, 3, said.slice(-1_500));
    t.match(said, /RUN_FOLDER/, "its code");
    t.match(said, /--out/, "a way out");
    t.same(processesIn(out), [], "no process is left");
  });
}

await t.test("five runs at once do not interfere", async (t) => {
  const runs = [1, 2, 3, 4, 5].map((seed) =>
    execa(process.execPath, [BIN, ...ARGS, "--seed", String(seed), "--out", out], OPTIONS),
  );
  const clusters: number[] = [];
  for (const [index, run] of runs.entries()) {
    const { exitCode, stdout, stderr } = await run;
    // Five clusters on a small machine may be too slow to measure, which gives `unknown` (status
    // 2). None may fail, or end with an error of the harness.
    t.ok(exitCode === 0 || exitCode === 2, `${stdout.slice(0, 1_500)}\n${stderr.slice(-500)}`);
    const [folder = ""] = readdirSync(join(out, "runs")).filter((name) =>
      name.endsWith(`kill-active-${index + 1}`),
    );
    const stored = readFileSync(join(out, "runs", folder, "verdict.json"), "utf8");
    const { checks } = JSON.parse(stored) as VerdictDocument;
    for (const name of ["linearizability", "durability", "divergence", "one-runner"])
      t.has(
        checks.find((check) => check.name === name),
        { verdict: "pass" },
        name,
      );
    clusters.push(Number(/cluster (\d+): starting/.exec(stderr)?.[1]));
  }
  t.equal(new Set(clusters).size, runs.length, `addresses of their own: ${clusters.join(", ")}`);
  for (const cluster of clusters) t.same(listeningIn(cluster), [], "no port is left");
  t.same(processesIn(out), [], "no process is left");
});
