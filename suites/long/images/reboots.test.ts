/** A Linux VM that reboots and powers off from a client's shell, in a live cluster. */
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import t, { type Test } from "tap";
import { ClusterClient } from "../../../chaos/uses/cluster/client.ts";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { BIN, userProject } from "../../support/servers.ts";
import { buildShellImage, needsImage } from "../../support/vm-image.ts";

t.setTimeout(3_600_000);
const NEEDS = { ...needsImage(), timeout: 2_400_000 };
const REBOOTS = 4;
const STEP_MS = 180_000;

class LiveVm {
  readonly #cwd: string;

  constructor(t: Test) {
    this.#cwd = userProject(t);
  }

  async start(t: Test, level: number): Promise<void> {
    await buildShellImage(this.#cwd);
    const guest = "--guest ./shell.qcow2 --option client=tcp://vm:23 --option memoryMB=128";
    const ending = new AbortController();
    const up = this.command(`up --level ${level} ${guest} --failure-timeout 3s`, ending.signal);
    t.teardown(async () => {
      ending.abort();
      await up;
    });
    await this.until(({ vms }) => vms?.[0]?.redundant === true);
  }

  async command(words: string, cancelSignal = AbortSignal.timeout(STEP_MS)): Promise<string> {
    const options = { cwd: this.#cwd, env: { NODE_OPTIONS: "" }, reject: false, cancelSignal };
    return (await execa(process.execPath, [BIN, ...words.split(" ")], options)).stdout;
  }

  async status(): Promise<ClusterStatus> {
    return new ClusterClient(join(this.#cwd, ".faultline"), undefined).ask("status", {});
  }

  async until(isMet: (status: ClusterStatus) => boolean): Promise<void> {
    for (const end = performance.now() + STEP_MS; performance.now() < end; await sleep(100))
      if (await this.status().then(isMet, () => false)) return;
    throw new Error(`timed out: ${await this.command("status")}`);
  }

  untilPower(state: "rebooting" | "off" | undefined): Promise<void> {
    return this.until(({ vms }) => vms?.[0]?.power?.state === state);
  }

  /** Resolves when the connection ends. */
  async shell(script: string): Promise<string> {
    const [client] = (await this.status()).clients;
    const socket = connect(client?.port ?? 0, client?.address);
    socket.write(`${script}; exit\n`);
    return (await text(socket).catch(() => "")).trim();
  }

  /** With `-n`, only the fsync saves the line. */
  async appendAnd(how: "reboot" | "poweroff", line: string): Promise<void> {
    await this.shell(`echo ${line} >>lines; sync lines .; ${how} -nf`);
    await this.untilPower(how === "reboot" ? "rebooting" : "off");
  }
}

await t.test("reboots straight after an fsync lose nothing at Level 3", { ...NEEDS }, async (t) => {
  const vm = new LiveVm(t);
  await vm.start(t, 3);
  const lines = Array.from({ length: REBOOTS }, (_, index) => String(index));
  for (const [index, line] of lines.entries()) {
    // The second half runs from the other host's disk, without a standby.
    if (index === REBOOTS / 2) {
      await vm.until(({ vms }) => vms?.[0]?.redundant === true);
      await vm.command("fault kill-host --on a");
      await vm.until(({ vms }) => vms?.[0]?.active === "b");
    }
    await vm.appendAnd("reboot", line);
    await vm.untilPower(undefined);
    t.same((await vm.shell("cat lines")).split("\n"), lines.slice(0, index + 1));
    const { vms, alerts = [] } = await vm.status();
    t.equal(vms?.[0]?.active, index < REBOOTS / 2 ? "a" : "b");
    t.notOk(alerts.some(({ code }) => code === "guest-trapped"));
  }
});

for (const level of [1, 2, 3]) {
  await t.test(
    `status says how to start a VM that is off at Level ${level}`,
    { ...NEEDS },
    async (t) => {
      const vm = new LiveVm(t);
      await vm.start(t, level);
      await vm.appendAnd("poweroff", "last");
      const shown = await vm.command("status");
      t.comment(shown);
      t.match(shown, /powered off.*force-boot\s+a/s);
      t.equal(await vm.shell("echo on"), "", "a client is refused");
      t.match(await vm.command("force-boot a"), "is booting");
      await vm.untilPower(undefined);
      t.equal(await vm.shell("cat lines"), "last");
      const { incidents = [] } = await vm.status();
      const own = incidents.filter(({ causes }) => causes.includes("power-off of the guest"));
      t.has(own, [{ outages: 1 }], "the outage belongs to the power-off", { incidents });
    },
  );
}
