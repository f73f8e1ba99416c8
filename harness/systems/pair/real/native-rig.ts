/** What a pair needs in addition when its guest is a native program. */
import { join } from "node:path";
import { mounterHere, withSystemFolders } from "../../../bed/process/mount-tools.ts";
import { nameOf } from "../../../check/events.ts";
import { fsckCopy } from "../../../check/native/e2fsck.ts";
import type { RunEvent } from "../../../record/types.ts";
import type { StartContext } from "../../../rig/definition.ts";
import { HarnessError } from "../../../support/errors.ts";
import type { NativeProgram } from "../../vm/guests/native/contract.ts";
import { requireInstalled, START_TIMEOUT_MS } from "../../vm/guests/native/host-file.ts";
import type { RealPairRig } from "./real-rig.ts";

/** A pair that has not begun a boot by then is blocked, which its caller reports. */
const BOOT_BEGINS_US = 10_000_000;
/** The host's own start timeout must expire first, since it knows the reason. */
const MARGIN_MS = 30_000;

/**
 * Starts the pair and waits until the program serves, so that no later deadline has to allow for
 * its installation.
 *
 * @throws HarnessError SERVER_NOT_FOUND; GUEST_NOT_STARTED, after stopping everything
 */
export async function withNativeGuest(
  program: NativeProgram,
  { env, signal, onProgress }: Pick<StartContext, "env" | "signal" | "onProgress">,
  start: () => Promise<RealPairRig>,
): Promise<RealPairRig> {
  const version = await requireInstalled(program, env);
  const rig = await start();
  const mount = mounterHere();
  try {
    rig.report("guest", { name: program.name, version: version ?? null, mount });
    onProgress?.(`starting ${program.name} ${version ?? ""}`.trim());
    await untilServing(rig, program, signal);
  } catch (error: unknown) {
    await rig.teardown();
    throw error;
  }
  const scratch = join(rig.real.privateDir, "fsck.img");
  const fsck = { scratch, path: withSystemFolders(env["PATH"]), isUnjournaled: mount !== "loop" };
  return {
    ...rig,
    async audit(name) {
      if (name !== "divergence-at-end") return;
      const disks = rig.disks();
      try {
        for (const [index, disk] of disks.entries())
          rig.report("fsck", {
            host: rig.topology.hosts[index] ?? "",
            ...(await fsckCopy(disk, fsck)),
          });
      } finally {
        for (const disk of disks) disk.close();
      }
    },
  };
}

async function untilServing(
  rig: RealPairRig,
  { name, startTimeoutMs = START_TIMEOUT_MS }: NativeProgram,
  signal: AbortSignal | undefined,
): Promise<void> {
  const find = (...states: readonly string[]): RunEvent | undefined =>
    rig.events().find((it) => it.what === "vm" && states.includes(it.state ?? ""));
  const until = (withinUs: number, ...states: readonly string[]): Promise<boolean> =>
    rig.waitFor(
      () => signal?.aborted === true || find(...states) !== undefined,
      rig.now() + withinUs,
    );
  if (await until(BOOT_BEGINS_US, "booting"))
    await until(1_000 * (startTimeoutMs + MARGIN_MS), "announced", "trapped");
  signal?.throwIfAborted();
  const trapped = find("trapped");
  if (trapped === undefined) return;
  const why = String(trapped["why"]);
  const log = join(rig.real.runDir, `${nameOf(trapped.source, "host")}.guest.log`);
  const hint = why.endsWith(" is full")
    ? `Raise topology.volumeBlocks, or give ${name} less data.`
    : `Its output is in ${log}.`;
  throw new HarnessError("GUEST_NOT_STARTED", why, { hint });
}
