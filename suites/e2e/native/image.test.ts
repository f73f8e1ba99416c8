/** A Linux VM on the mirrored disk of real hosts, under QEMU. */
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { faultline, waitFor } from "../../support/command.ts";
import { processesWith } from "../../support/native.ts";
import { BIN, problemsOf, runIn, userProject } from "../../support/servers.ts";
import { buildRedisImage, needsImage } from "../../support/vm-image.ts";

t.setTimeout(900_000);
const NEEDS = { ...needsImage(), timeout: 600_000 };
const cwd = userProject(t);
const OPTIONS = "--option client=redis://vm:6379 --option memoryMB=256";

/** No time is asserted, so the timeouts allow for a busy machine. */
function scenario(name: string, ...steps: readonly string[]): string {
  const head = "topology: { failureTimeout: 2s }\nworkload: probe\nconverge: duplex";
  const expect = "expect: { intendedOutage: the VM reboots }";
  writeFileSync(join(cwd, name), `${head}\n${expect}\nsteps: [${steps.join(", ")}]`);
  return name;
}

const KILL = "{ atMs: 0, fault: restart-host, on: active, forMs: 1s }";
const next = (fault: string): string => `{ when: { after: duplex, plusMs: 3s }, ${fault} }`;

await t.test("Redis in the VM loses nothing if it syncs every write", NEEDS, async (t) => {
  await buildRedisImage(cwd, "always.qcow2", "always");
  const digest = (): string =>
    createHash("sha256")
      .update(readFileSync(join(cwd, "always.qcow2")))
      .digest("hex");
  const before = digest();
  const hang = next("fault: pause-host, on: active, forMs: 4s");
  const file = scenario("all.yaml", KILL, hang, next("fault: cut-power, forMs: 500"));
  const run = await runIn(cwd, `${file} --guest ./always.qcow2 ${OPTIONS}`);
  t.same(problemsOf(run), []);
  t.same(
    run.recovery.map(({ fault }) => fault),
    ["restart-host", "pause-host", "cut-power"],
  );
  t.match(
    run.checks.find(({ name }) => name === "durability"),
    { verdict: "pass" },
  );
  t.match(run.recovery[0]?.stages, { osBootMs: Number, recoverMs: Number });
  t.equal(
    String(run.system?.warnings).includes("emulation"),
    !run.system?.version?.includes("KVM"),
  );
  t.match(readFileSync(join(cwd, ".faultline/runs/latest/a.guest.log"), "utf8"), "Ready to accept");
  t.equal(digest(), before, "the image is unchanged");
});

await t.test("with appendfsync no, a kill loses writes", NEEDS, async (t) => {
  await buildRedisImage(cwd, "no.qcow2", "no");
  const run = await runIn(cwd, `${scenario("kill.yaml", KILL)} --guest ./no.qcow2 ${OPTIONS}`);
  t.equal(run.verdict, "fail");
  t.ok(run.lost.acknowledged > 0);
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
    await messageOf(`--guest ./empty.qcow2 ${OPTIONS}`),
    /^empty.qcow2 did not boot .*No bootable device/,
  );
  const closed = "--option client=redis://vm:6390 --option memoryMB=256 --option startMs=30s";
  t.match(
    await messageOf(`--guest ./no.qcow2 ${closed}`),
    /^no.qcow2 booted, but the client's port did not answer within 30 s/,
  );
});
