/**
 * Every combination on a real bed is refused, or reaches a result that is not `broken`. Bed `ssh`
 * needs sites, so only its refusals are walked, in chaos/slow/combinations.test.ts.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import {
  type Combination,
  combinations,
  HTTP_GUEST,
  writeInputs,
} from "../../support/combinations.ts";
import { faultline, type Running } from "../../support/command.ts";
import { skipWithoutDocker } from "../../support/docker.ts";
import { needsMount } from "../../support/native.ts";
import { needs, userProject } from "../../support/servers.ts";
import { buildRedisImage, needsImage } from "../../support/vm-image.ts";

const INTERRUPTED = 130;

t.setTimeout(4 * 3_600_000);
const cwd = userProject(t);
writeInputs(cwd);
if (needsImage().skip === false) {
  rmSync(join(cwd, "vm.qcow2"));
  await buildRedisImage(cwd, "vm.qcow2", "always");
}

function whySkipped({ subject, bed, workload }: Combination): string | boolean {
  const [flag, name = ""] = subject.split(" ");
  if (subject === HTTP_GUEST) return needsMount().skip;
  if (workload.includes("http")) return "it serves no HTTP, which only a request can find out";
  if (bed === "compose") return skipWithoutDocker;
  if (flag === "--system") return needs(name).skip;
  if (name === "./vm.qcow2") return needsImage().skip;
  if (name === "postgres") return needsMount().skip || needs(name).skip;
  return name === "redis" && (needsMount().skip || needs("redis-sentinel").skip);
}

/** `up` has its result once the cluster serves. */
async function stopWhenUp(running: Running): Running["ended"] {
  try {
    await Promise.race([running.ended, running.prints(/Ctrl-C/)]);
  } finally {
    await running.stop();
  }
  return running.ended;
}

for (const combination of combinations()) {
  const { line, bed, command, reasons } = combination;
  if (bed === "sim" || bed === "ssh" || reasons.length > 0) continue;
  await t.test(line, { skip: whySkipped(combination), timeout: 900_000 }, async (t) => {
    const running = faultline(line, cwd);
    t.teardown(() => running.stop());
    const {
      exitCode = -1,
      stdout,
      stderr,
    } = await (command === "up" ? stopWhenUp(running) : running.ended);
    const allowed = command === "up" ? [4, INTERRUPTED] : [0, 1, 2, 4];
    t.ok(allowed.includes(exitCode), `exit ${exitCode}`, { stdout, stderr });
  });
}
