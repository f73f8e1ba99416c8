/**
 * Runs the supported combinations on real beds. Each must pass or give its answer, unless it is listed
 * here with a reason. chaos/slow/combinations.test.ts has the refusals and bed `sim`.
 */
import { chmodSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import type { Test } from "tap";
import { operationsOf } from "../../harness/check/shared/operations.ts";
import { readHistory } from "../../harness/record/reader.ts";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import {
  type Combination,
  combinations,
  HTTP_GUEST,
  objectiveOf,
  writeInputs,
} from "./combinations.ts";
import { faultline } from "./command.ts";
import { skipWithoutDocker } from "./docker.ts";
import { needsMount } from "./native.ts";
import { needs, userProject } from "./servers.ts";
import { answerIn } from "./sweeps.ts";
import { isLinearizableIfSynced } from "./unsynced-reads.ts";
import { BOOT_MS, buildRedisImage, needsImage } from "./vm-image.ts";

const FAILED = 1;

const LEFT_OUT: Readonly<Record<string, (combination: Combination) => boolean>> = {
  "needs sites, which long/limits/ssh.test.ts sets up": ({ bed }) => bed === "ssh",
  "the subject serves no HTTP": ({ subject, workload }) =>
    workload.includes("http") && subject !== HTTP_GUEST,
  "the same line runs in `sim`, and each of its values has a real run": isSimulatedRepeat,
  "long/scenarios runs the same": ({ command, subject, bed, workload }) =>
    command === "run" && subject === "--guest kv" && bed === "local" && workload === "",
  "long/limits/limits-laws.test.ts asks the same": ({ command, subject, bed }) =>
    command === "limits" && bed === "local" && /^--system |postgres|redis/.test(subject),
  "a random plan runs the same with more faults, and `compare` with this one": (it) =>
    it.command === "run" &&
    it.level === "level2" &&
    it.workload === "" &&
    !/sqlite|wasm|nats/.test(it.subject),
  "e2e/compose/bed.test.ts runs the same at full size": ({ command, level, bed }) =>
    bed === "compose" && (command === "limits" || level === "level1" || level === "level3"),
  "e2e/native/guests.test.ts and e2e/workload/servers.test.ts run the same": ({
    command,
    subject,
    workload,
  }) => command === "run" && subject.endsWith("postgres") && workload === "bank",
  "the guest `redis` runs this workload with the same client": ({ subject, workload }) =>
    subject.endsWith(".qcow2") && workload === "list",
  "long/incidents starts the same cluster": ({ command, subject }) =>
    command === "up" && /--guest postgres|qcow2/.test(subject),
  "the plan takes over ten minutes, and meets two bugs of NATS (docs/guides/bugs-found.md)": ({
    command,
    subject,
  }) => command === "random" && subject === "--system nats",
};

/** Sentinel replicates asynchronously, so a failover loses any write that the replica lacks. */
const MAY_FAIL: Readonly<Record<string, readonly string[]>> = {
  "--system redis-sentinel": ["durability", "linearizability"],
};

function isSimulatedRepeat({ command, subject, level, bed, workload }: Combination): boolean {
  // No other test runs these on real processes.
  if (command === "random" ? level !== "level2" : command === "limits" && level === "dr")
    return false;
  const changes = [
    command !== "run",
    subject !== "--guest kv",
    level !== "level2",
    workload !== "",
  ];
  const isSimulated = command !== "up" && /kv|sqlite|wasm/.test(subject);
  return bed === "local" && isSimulated && changes.filter(Boolean).length > 1;
}

function whySkipped({ subject, bed }: Combination): string | boolean {
  const [flag, name = ""] = subject.split(" ");
  if (bed === "compose") return skipWithoutDocker;
  if (subject === HTTP_GUEST) return needsMount().skip;
  if (flag === "--system") return needs(name).skip;
  if (name === "./vm.qcow2") return needsImage().skip;
  if (name === "postgres") return needsMount().skip || needs(name).skip;
  return name === "redis" && (needsMount().skip || needs("redis-sentinel").skip);
}

/** The checks that did not pass, in all runs below a folder. */
function problemsIn(out: string): readonly string[] {
  return readdirSync(out, { recursive: true, encoding: "utf8" })
    .filter((path) => basename(path) === "verdict.json")
    .map((path) => JSON.parse(readFileSync(join(out, path), "utf8")) as VerdictDocument)
    .flatMap(({ checks }) => checks.filter(({ verdict }) => verdict !== "pass"))
    .map(({ name }) => name);
}

function hasOnlyUnsyncedReads(out: string): boolean {
  const { lines } = readHistory(join(out, "runs/latest", RUN_FILES.history));
  return isLinearizableIfSynced(operationsOf(lines));
}

async function testOne(t: Test, combination: Combination, cwd: string): Promise<void> {
  const { line, command, subject } = combination;
  const out = join(cwd, ".faultline");
  rmSync(out, { recursive: true, force: true });
  const running = faultline(line + objectiveOf(combination), cwd);
  t.teardown(() => running.stop());
  if (command === "up") {
    await running.prints(/Ctrl-C/, BOOT_MS);
    for (const next of ["status", "down"])
      t.has(await faultline(next, cwd).ended, { exitCode: 0 }, next);
  }
  const { exitCode, stdout, stderr } = await running.ended;
  const isKnownBug =
    exitCode === FAILED && subject === "--system galera" && hasOnlyUnsyncedReads(out);
  const allowed = isKnownBug ? ["linearizability"] : MAY_FAIL[subject];
  if (exitCode !== FAILED || allowed === undefined) {
    t.equal(exitCode, 0, "exit status", { stdout, stderr });
    if (command === "limits") t.equal(answerIn(cwd), "yes", "the answer", { stdout });
    return;
  }
  const problems = problemsIn(out);
  const isExpected = problems.length > 0 && problems.every((name) => allowed.includes(name));
  t.ok(isExpected, `only ${allowed.join(" and ")} fail`, { problems, stdout });
}

export async function testCombinations(
  t: Test,
  commands: readonly Combination["command"][],
  isChosen: (subject: string) => boolean = () => true,
): Promise<void> {
  t.setTimeout(3_600_000);
  const cwd = userProject(t);
  // It is also TMPDIR, which the servers that run as `nobody` must enter.
  chmodSync(cwd, 0o755);
  writeInputs(cwd);
  if (needsImage().skip === false) {
    rmSync(join(cwd, "vm.qcow2"));
    await buildRedisImage(cwd, "vm.qcow2", "always");
  }
  for (const combination of combinations()) {
    const { line, bed, command, reasons } = combination;
    if (!commands.includes(command) || bed === "sim" || reasons.length > 0) continue;
    if (!isChosen(combination.subject)) continue;
    const [why] = Object.entries(LEFT_OUT).find(([, applies]) => applies(combination)) ?? [];
    const options = { skip: whySkipped(combination), timeout: 900_000 };
    if (why === undefined) await t.test(line, options, (t) => testOne(t, combination, cwd));
    else t.comment(`left out: ${line}: ${why}`);
  }
}
