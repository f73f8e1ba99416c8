/** A Linux VM under QEMU: lost writes, privileges and errors. CI runs e2e/native/image.test.ts. */
import { readFileSync } from "node:fs";
import { execa } from "execa";
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { processesWith } from "../../support/native.ts";
import { BIN, runIn, userProject } from "../../support/servers.ts";
import {
  buildUnsyncedImage,
  IMAGE_OPTIONS,
  KILL,
  needsImage,
  writeScenario,
} from "../../support/vm-image.ts";

t.setTimeout(900_000);
const NEEDS = { ...needsImage(), timeout: 600_000 };
const cwd = userProject(t);

await t.test("with appendfsync no, a kill loses writes", NEEDS, async (t) => {
  await buildUnsyncedImage(cwd, "no.qcow2");
  const run = await runIn(
    cwd,
    `${writeScenario(cwd, "kill.yaml", KILL)} --guest ./no.qcow2 ${IMAGE_OPTIONS}`,
  );
  t.equal(run.verdict, "fail");
  t.ok(run.lost.acknowledged > 0, "writes are lost", { checks: run.checks });
});

await t.test("the VM runs as an ordinary user, and SIGKILL leaves no process", NEEDS, async (t) => {
  const up = faultline("up --guest ./no.qcow2 --option client=redis://vm:6390", cwd);
  t.teardown(() => up.stop());
  const vms = () =>
    processesWith("qemu-system-x86_64\0", "-:6390").filter(
      (pid) => !readFileSync(`/proc/${pid}/comm`, "utf8").startsWith("setpriv"),
    );
  await waitFor(() => vms().length === 1);
  t.notMatch(readFileSync(`/proc/${vms()[0]}/status`, "utf8"), /^Uid:\s+0\s/m);
  up.signal("SIGKILL");
  await t.resolves(waitFor(() => processesWith("qemu-system-x86_64\0", "-:6390").length === 0));
});

await t.test("an image that cannot serve gets one clear message", NEEDS, async (t) => {
  await execa("qemu-img", ["create", "-f", "qcow2", "empty.qcow2", "64M"], { cwd });
  const messageOf = async (words: string): Promise<string> => {
    const args = [BIN, "run", "kill.yaml", "--json", ...words.split(" ")];
    const { stdout } = await execa(process.execPath, args, { cwd, reject: false });
    return (JSON.parse(stdout) as { broken: { message: string } }).broken.message;
  };
  t.match(
    await messageOf(`--guest ./empty.qcow2 ${IMAGE_OPTIONS}`),
    /^empty.qcow2 did not boot .*No bootable device/,
  );
  const closed = "--option client=redis://vm:6390 --option memoryMB=256 --option startMs=30s";
  t.match(
    await messageOf(`--guest ./no.qcow2 ${closed}`),
    /^no.qcow2 booted, but the client's port did not answer within 30 s/,
  );
});
