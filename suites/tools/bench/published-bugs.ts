/**
 * Whether random plans alone find published bugs. Needs MariaDB with Galera, block devices, and
 * NATS 2.12.1 and 2.10.22 on PATH, as `.ci/run --nightly` installs them.
 */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { readSummary } from "../../../chaos/experiments/batch/summary-file.ts";
import { pathWith } from "../../support/gallery.ts";
import { BIN } from "../../support/servers.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row, unmeasured } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const MINUTES = 5;

/** Each with its flags, the checks that can show it, and the version of NATS. */
const BUGS: readonly (readonly [name: string, flags: string, checks: RegExp, nats?: string])[] = [
  ["NATS acknowledges before it syncs", "nats --option syncInterval=2m", /durability/, "2.12.1"],
  ["NATS loses a damaged file's messages", "nats", /durability|divergence/, "2.12.1"],
  ["NATS deletes a stream after crashes", "nats", /durability/, "2.10.22"],
  ["Galera loses commits in a crash", "galera --option flushAtCommit=0", /durability/],
  ["Galera serves stale reads", "galera --option syncWait=off", /linearizability/],
];

export async function publishedBugs(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const [name, flags, checks, nats] of BUGS) {
    bench.say(name);
    const path = nats === undefined ? process.env["PATH"] : await pathWith("nats-server", nats);
    if (path === undefined) rows.push(unmeasured(name, `nats-server ${nats} is not on PATH`));
    else rows.push(await withRecords((out) => search(name, { flags, checks, path, out })));
  }
  return rows;
}

/** Runs seeds in order within the time limit, and stops at the first that fails. */
async function search(
  name: string,
  { flags, checks, path, out }: { flags: string; checks: RegExp; path: string; out: string },
): Promise<Row> {
  // Under root, Galera runs as nobody.
  chmodSync(out, 0o711);
  const target = `found in a search of ${MINUTES} minutes`;
  const startMs = performance.now();
  const minutesUsed = (): number => (performance.now() - startMs) / 60_000;
  for (let seed = 1; minutesUsed() < MINUTES - 0.5; seed += 1) {
    const limit = `--seeds ${seed}..${seed} --minutes ${(MINUTES - minutesUsed()).toFixed(2)}`;
    const words = `run swarm/everything --system ${flags} ${limit} --out .`.split(" ");
    const options = { cwd: out, env: { PATH: path, TMPDIR: out }, reject: false };
    const { exitCode = 4, stderr } = await execa(process.execPath, [BIN, ...words], options);
    if (exitCode > 3) throw new Error(stderr);
    const failed = readSummary(join(out, "summary.json"))
      .summary.runs.flatMap(({ verdict }) => verdict.checks)
      .flatMap((it) => (it.verdict === "fail" ? it.name : []));
    if (failed.length === 0) continue;
    const seen = `seed ${seed} failed ${failed.join(", ")} after ${minutesUsed().toFixed(1)} minutes`;
    return fact(name, seen, { target, isMet: failed.some((it) => checks.test(it)) });
  }
  return fact(name, "not found", { target, isMet: false });
}
