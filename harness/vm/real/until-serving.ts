/**
 * Waits for a native guest's first start, and shows its progress. The host enforces the deadline,
 * since it knows why a guest is late (node/native/supervisor.ts).
 */
import { join } from "node:path";
import { CONTAINER_LOG } from "../../bed/compose/agent-protocol.ts";
import { describeAccelerator, describeUnfitStandby } from "../../check/native/accelerator.ts";
import { guestStarts } from "../../check/native/guest-starts.ts";
import { nameOf } from "../../check/shared/events.ts";
import type { HostedProgram } from "../../guests/native/contract.ts";
import { START_TIMEOUT_MS } from "../../guests/native/host-file.ts";
import { isCheckpointed } from "../../guests/registry.ts";
import { RECOVERY_HOST } from "../../record/dr.ts";
import { eventsNamed, type StoredEvent } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import type { ClusterSpec, Rig } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { escapeControls } from "../../support/input/escape.ts";
import { hideSecrets } from "../../support/secrets.ts";
import type { NativeProof } from "./native-proof.ts";
import type { Nodes } from "./nodes.ts";
import { hintOnStart, WITHOUT_KVM } from "./start-hints.ts";
import type { RealOptions } from "./start-nodes.ts";

/**
 * A cluster that has not begun a boot by then is blocked, which its caller reports. A pool first
 * waits out the leases of any earlier hosts, for less than two failure timeouts.
 */
const BOOT_BEGINS_US = 10_000_000;
/** The host's own start timeout must expire first. */
const MARGIN_MS = 30_000;
/** A guest that has made no progress for this long is shown as idle. */
const IDLE_MS = 10_000;
const SHOWN = ["guest-progress", "guest-power", "guest-accelerator"];

interface Start extends Pick<RealOptions, "signal" | "onProgress" | "isKept"> {
  readonly program: HostedProgram;
  readonly spec: ClusterSpec;
  readonly isImage: boolean;
  readonly bed: Nodes["bed"];
  readonly proof?: NativeProof | undefined;
}

/** @throws HarnessError GUEST_NOT_STARTED */
export async function untilServing(rig: Rig, start: Start): Promise<void> {
  const { signal, onProgress, program } = start;
  const until = (withinUs: number, isMet: () => boolean): Promise<boolean> =>
    rig.waitFor(() => signal?.aborted === true || isMet(), rig.now() + withinUs);
  const hasBegun = (): boolean =>
    eventsNamed(rig.events(), "vm").some(({ state }) => state === "booting");
  const hasCrashed = (host: string): boolean =>
    start.isKept !== true &&
    eventsNamed(rig.events(), "exit").some(({ process }) => process === host);
  const isOver = (): boolean =>
    signal?.aborted === true ||
    rig.events().some(isEndOfStart) ||
    describeUnfitStandby(rig.events()) !== undefined ||
    // No host is left to enforce the deadline. The caller reports a blocked cluster.
    rig.topology.hosts.every(hasCrashed) ||
    guestStarts(rig.events(), rig.drStatus !== undefined).length > 0;
  const latest = (): RunEvent | undefined =>
    rig.events().findLast(({ what }) => SHOWN.includes(what));
  const silenceUs = 1_000 * ((program.startTimeoutMs ?? START_TIMEOUT_MS) + MARGIN_MS);
  let shown: RunEvent | undefined;
  let { proof } = start;
  const heldOn = (): string | undefined => {
    const [held] = proof === undefined ? [] : eventsNamed(rig.events(), "guest-held");
    return held === undefined ? undefined : (nameOf(held.source, "host") ?? RECOVERY_HOST);
  };
  const hasNews = (): boolean => isOver() || latest() !== shown || heldOn() !== undefined;
  if (await until(BOOT_BEGINS_US + 2_000 * (start.spec.failureTimeout ?? 0), hasBegun)) {
    while ((await until(silenceUs, hasNews)) && !isOver()) {
      const host = heldOn();
      if (host !== undefined) {
        await proof?.run(host, start.bed);
        proof = undefined;
        continue;
      }
      shown = latest();
      if (shown?.what === "guest-progress") onProgress?.(describeProgress(shown, start));
      else if (shown?.what === "guest-accelerator") onProgress?.(describeAccelerator(shown));
      else if (shown?.["state"] === "rebooting") onProgress?.(`${program.name} reboots`);
    }
  }
  signal?.throwIfAborted();
  const end = rig.events().find(isEndOfStart);
  if (end !== undefined) throw errorOf(end, rig.events(), start);
  const unfit = describeUnfitStandby(rig.events());
  if (unfit !== undefined)
    throw new HarnessError("GUEST_NOT_STARTED", unfit, { hint: WITHOUT_KVM });
}

function isEndOfStart({ what, state }: RunEvent): boolean {
  return (what === "vm" && state === "trapped") || (what === "guest-power" && state === "off");
}

function describeProgress(
  event: StoredEvent<"guest-progress">,
  { isImage, program, spec }: Start,
): string {
  const { phase, writtenMiB, idleMs = 0, line = "", waitsFor } = event;
  if (phase === "copying" && isImage)
    return `copying ${program.name} to the volume: ${writtenMiB} MiB`;
  if (phase === "serving") return `copying the memory of ${program.name} to the standby`;
  const booting = isImage || isCheckpointed(spec) ? "booting" : "preparing the volume";
  const starting = isImage ? "booted, waiting for the client's port" : `starting ${program.name}`;
  const idle = idleMs < IDLE_MS ? "" : `, no progress for ${Math.round(idleMs / 1_000)} s`;
  const port = waitsFor === undefined ? "" : `, ${waitsFor}`;
  const steps: Record<string, string> = { booting, copying: `setting up ${program.name} natively` };
  const step = `${steps[phase ?? ""] ?? starting}${port}${idle}`;
  return line === "" ? step : `${step}: ${escapeControls(hideSecrets(line))}`;
}

function errorOf(end: RunEvent, events: readonly RunEvent[], start: Start): HarnessError {
  const { name } = start.program;
  const refusal = (why: string, hint: string): HarnessError =>
    new HarnessError("GUEST_NOT_STARTED", why, { hint });
  const { platform, real } = start.bed;
  const host = nameOf(end.source, "host") ?? RECOVERY_HOST;
  const log =
    platform.logFileOf(host) === CONTAINER_LOG
      ? `\`faultline logs ${host}\``
      : join(real.runDir, `${host}.guest.log`);
  const output = `Its output is in ${log}.`;
  if (end.what === "guest-power") {
    const again = "If its set-up ends so, start it twice with `faultline up --data <folder>`.";
    return refusal(`${name} powered off before it served`, `${output} ${again}`);
  }
  return refusal(String(end["why"]), hintOnStart(events, end, { ...start, name, output }));
}
