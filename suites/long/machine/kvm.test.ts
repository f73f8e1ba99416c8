/**
 * Level 3 with KVM, inside an emulated machine. The real machine's device is not used. Redis has no
 * persistence here, so only a restored checkpoint can keep its writes.
 */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { runImage } from "../../../harness/bed/compose/image-tag.ts";
import { findProxy } from "../../../harness/bed/proxy/find-proxy.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import {
  copyDocker,
  newJob,
  runInMachine,
  skipWithoutMachine,
} from "../../support/debian-machine.ts";
import { skipWithoutDocker } from "../../support/docker.ts";
import { problemsOf } from "../../support/servers.ts";
import { inProject } from "../../support/stacks.ts";
import { buildRedisImage, needsImage } from "../../support/vm-image.ts";

const TIMEOUT_MS = 3_000_000;
const skip = skipWithoutMachine || skipWithoutDocker || needsImage().skip;
const options = { skip, timeout: TIMEOUT_MS };
t.setTimeout(2 * TIMEOUT_MS);

const SCENARIO = `topology: { failureTimeout: 10s }
workload: probe
steps: [{ atMs: 0, fault: kill-host, on: active }]
converge: service
deadlineMs: 120000
`;
const COMPOSE = `services:
  db:
    image: redis:7.2-alpine
    command: [redis-server, --protected-mode, "no", --save, ""]
`;
const RUN = "run ./crash.yaml --level 3 --rate 2 --option client=redis://db:6379";

function projectIn(job: string): string {
  const project = join(job, "project");
  mkdirSync(project);
  writeFileSync(join(project, "crash.yaml"), SCENARIO);
  return project;
}

async function survivesWithKvm(t: Test, job: string, line: string): Promise<VerdictDocument> {
  const script = `
modprobe -a kvm_amd fuse
udevadm settle
chmod 755 /job
chown -R tester project
cd project
status=0
runuser -u tester -- env FAULTLINE_ACCELERATOR=kvm faultline ${line} || status=$?
echo "exit status: $status"
echo "verdict: $(tr -d '\\n' <.faultline/runs/latest/verdict.json)"
`;
  const output = await runInMachine(job, script, TIMEOUT_MS - 300_000);
  t.comment(output.replace(/^verdict: .*/m, ""));
  t.match(output, /^exit status: 0$/m);
  const verdict = JSON.parse(/^verdict: (.*)/m.exec(output)?.[1] ?? "{}") as VerdictDocument;
  t.same(problemsOf(verdict), []);
  t.match(String(verdict.system?.warnings), "It ran with KVM");
  t.match(verdict.system?.guest, { isEmulated: false, resetConnections: 0 });
  t.match(verdict.recovery, [{ fault: "kill-host", measuredMs: Number }], "a failover took place");
  t.match(verdict, { lost: { acknowledged: 0 }, operations: { fail: 0, info: 0 } });
  return verdict;
}

await t.test("a VM image survives a crash with KVM", options, async (t) => {
  const job = newJob(t);
  await buildRedisImage(projectIn(job), "redis.qcow2");
  const proxy = await findProxy({ env: process.env });
  if (proxy.kind === "binary") cpSync(proxy.path, join(job, "bin/toxiproxy-server"));
  const line = `${RUN} --guest ./redis.qcow2 --option memoryMB=128`;
  const { system } = await survivesWithKvm(t, job, line);
  t.equal(system?.figures?.["guestClockLagMs"], null, "its clock's lag is not known");
});

await t.test("a compose guest survives a crash with KVM", options, async (t) => {
  const job = newJob(t);
  const project = projectIn(job);
  writeFileSync(join(project, "compose.yml"), COMPOSE);
  const line = `${RUN} --guest ./compose.yml --option memoryMB=192`;
  // This run also builds the image, which would be slow under emulation.
  const native = await inProject(project, `${line} --out ${t.testdir()}`);
  if (!t.equal(native.status, 0, "it passes here", { out: native.out, err: native.err })) return;
  await copyDocker(job, [`${runImage()}-vm`, "redis:7.2-alpine"]);
  await survivesWithKvm(t, job, line);
});
