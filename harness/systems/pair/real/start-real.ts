/**
 * Starts a pair of real processes, on this machine (`startLocal`), in containers (`startCompose`)
 * or at the user's sites (`startOnSites`). Each returns a rig, the object through which faults and
 * the scenario runner control the pair. The pair may not be redundant yet at that point.
 */

import { join } from "node:path";
import { mounterHere, withSystemFolders } from "../../../bed/process/mount-tools.ts";
import type { RealBedName } from "../../../bed/registry.ts";
import { nameOf } from "../../../check/events.ts";
import { fsckCopy } from "../../../check/native/e2fsck.ts";
import type { RunEvent } from "../../../record/types.ts";
import type { StartContext } from "../../../rig/definition.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import { escapeControls } from "../../../support/input/escape.ts";
import { installedVersion } from "../../adapter/programs.ts";
import { requireCheckpointTools } from "../../vm/guests/image/checkpoints.ts";
import { accelerator, EMULATED_PROCESSOR } from "../../vm/guests/image/qemu.ts";
import type { HostedProgram } from "../../vm/guests/native/contract.ts";
import { requireDataFits } from "../../vm/guests/native/data-folder.ts";
import { requireInstalled, START_TIMEOUT_MS } from "../../vm/guests/native/host-file.ts";
import { changedFiles, layerDirOf, unlockLayer } from "../../vm/guests/native/host-layer.ts";
import { configuredGuestOf, isCheckpointed, wasmOf } from "../../vm/guests/registry.ts";
import { withLinkLoops } from "../../vm/real/guest-route.ts";
import type { Nodes } from "../../vm/real/nodes.ts";
import { type RealOptions, startNodes } from "../../vm/real/start-nodes.ts";
import { pairMembersOf } from "../members.ts";
import { pairFileOf } from "./process-files.ts";
import { type RealPairRig, realRigOf } from "./real-rig.ts";

export type LocalOptions = RealOptions & Pick<StartContext, "hostCommand">;

/** @throws HarnessError (docs/reference/errors.md), after stopping everything it started */
export async function startLocal(spec: ClusterSpec, given: LocalOptions): Promise<RealPairRig> {
  const { hostCommand: host } = given;
  const options =
    host === undefined ? given : { guest: wasmOf(spec), ...given, commands: { host } };
  const start = async (): Promise<RealPairRig> =>
    realRigOf(await startPairNodes("local", spec, options), spec, options);
  const { program } = configuredGuestOf(spec);
  if (program === undefined) return start();
  if (program.folders === undefined) return withNativeGuest(program, spec, options, start);
  await requireDataFits(program.folders, spec.volumeBlocks, options);
  return withNativeGuest(program, spec, options, async () => {
    const nodes = await startPairNodes("local", spec, options);
    const rig = withLayers(realRigOf(nodes, spec, options));
    return options.isKept === true ? withCleanStop(rig, nodes, options) : rig;
  });
}

const FILES_NAMED = 3;

/** Records what an isolated program wrote outside the volume, and lets the teardown remove it. */
function withLayers(rig: RealPairRig): RealPairRig {
  const { hosts } = rig.topology;
  const layerOf = (host: string): string => layerDirOf(rig.real.privateDir, host);
  return {
    ...rig,
    async audit() {
      for (const host of hosts) {
        const files = await changedFiles(layerOf(host));
        const latest = files.slice(0, FILES_NAMED);
        if (files.length > 0) rig.report("guest-files", { host, count: files.length, latest });
      }
    },
    async teardown() {
      await Promise.all(hosts.map((host) => unlockLayer(layerOf(host))));
      return rig.teardown();
    },
  };
}

const FLUSH_WITHIN_MS = 10_000;

/** A live cluster's stop is no power loss, and names the files that it discards. */
function withCleanStop(rig: RealPairRig, nodes: Nodes, { onProgress }: RealOptions): RealPairRig {
  const stop = async (host: string): Promise<void> => {
    if (rig.alive(host)) {
      await nodes
        .ask(host, { kind: "flush-guest" }, FLUSH_WITHIN_MS)
        .catch(() => onProgress?.(`host ${host} did not flush: unsynced writes may be lost`));
    }
    const files = await changedFiles(layerDirOf(rig.real.privateDir, host));
    const named = escapeControls(files.slice(0, FILES_NAMED).join(", "));
    if (files.length > 0)
      onProgress?.(`discarding what host ${host} wrote outside data, such as ${named}`);
  };
  return {
    ...rig,
    async teardown() {
      await Promise.allSettled(rig.topology.hosts.map(stop));
      return rig.teardown();
    },
  };
}

/** @throws HarnessError as `startLocal`; BAD_DISK for a volume that cannot be used */
export async function startCompose(spec: ClusterSpec, options: RealOptions): Promise<RealPairRig> {
  const nodes = await startPairNodes("compose", spec, options);
  const rig = realRigOf(nodes, spec, options);
  try {
    // The containers may outlive a harness process that ended in the middle of an audit or a fault.
    await rig.release();
    for (const host of rig.topology.hosts.filter((name) => rig.alive(name))) {
      await nodes.ask(host, { kind: "resume-machine" }, nodes.options.readyMs);
      await rig.brokenDisks.set(host, { kind: "none" });
    }
    return rig;
  } catch (error: unknown) {
    await rig.teardown();
    throw error;
  }
}

/** @throws HarnessError as `startLocal`; SITE_FAILED */
export async function startOnSites(
  spec: ClusterSpec,
  given: RealOptions & Pick<StartContext, "ssh">,
): Promise<RealPairRig> {
  const { ssh } = given;
  const { volumeBlocks } = spec;
  const remote = ssh === undefined ? undefined : { ssh, guestFile: wasmOf(spec), volumeBlocks };
  const options = { ...given, remote };
  return realRigOf(await startPairNodes("ssh", spec, options), spec, options);
}

function startPairNodes(bed: RealBedName, spec: ClusterSpec, options: RealOptions): Promise<Nodes> {
  const hasRoute = configuredGuestOf(spec).program !== undefined && !isCheckpointed(spec);
  const members = hasRoute ? withLinkLoops(pairMembersOf(spec)) : pairMembersOf(spec);
  const diskOwners = [...members.hosts, ...(members.others ?? [])];
  const deployment = { members, diskOwners, fileOf: pairFileOf, periodic: "dr-lag" } as const;
  return startNodes(bed, spec, deployment, options);
}

/** A pair that has not begun a boot by then is blocked, which its caller reports. */
const BOOT_BEGINS_US = 10_000_000;
/** The host's own start timeout must expire first, since it knows the reason. */
const MARGIN_MS = 30_000;

/**
 * Starts a pair whose guest is a native program or a VM image. Waits until the guest serves, so
 * that no later deadline has to allow for its installation.
 *
 * @throws HarnessError SERVER_NOT_FOUND; GUEST_NOT_STARTED, after stopping everything
 */
async function withNativeGuest(
  program: HostedProgram,
  spec: ClusterSpec,
  { env, signal, onProgress }: Pick<StartContext, "env" | "signal" | "onProgress">,
  start: () => Promise<RealPairRig>,
): Promise<RealPairRig> {
  const isImage = configuredGuestOf(spec).imageBytes !== undefined;
  const version = await (isImage ? installedVersion : requireInstalled)(program, env);
  if (isCheckpointed(spec)) requireCheckpointTools(env);
  const rig = await start();
  const processor = isCheckpointed(spec) ? "tcg" : accelerator();
  const mount = isImage ? processor : mounterHere();
  const how = `${mount === "kvm" ? "KVM" : "emulated"}${isCheckpointed(spec) ? ", checkpointed" : ""}`;
  const shown = isImage ? `on QEMU ${version} (${how})` : version;
  const data = program.folders && { data: program.folders.dataDir };
  try {
    rig.report("guest", {
      name: program.name,
      version: shown ?? null,
      mount,
      ...data,
      ...(isCheckpointed(spec) && { isCheckpointed: true }),
    });
    onProgress?.(`starting ${program.name} ${shown ?? ""}`.trim());
    if (isImage) onProgress?.(`its console goes to ${join(rig.real.runDir, "*.guest.log")}`);
    await untilServing(rig, program, signal);
  } catch (error: unknown) {
    await rig.teardown();
    throw error;
  }
  // A VM image's file systems belong to its own operating system, so they get no fsck.
  if (isImage) return rig;
  const scratch = join(rig.real.privateDir, "fsck.img");
  const fsck = { scratch, path: withSystemFolders(env["PATH"]), isUnjournaled: mount !== "loop" };
  return {
    ...rig,
    async audit(name) {
      if (name !== "divergence-at-end") return;
      await rig.audit?.(name);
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

const SLOW_IMAGE = " If it was still starting, give more time: --option startMs=20m.";

async function untilServing(
  rig: RealPairRig,
  { name, startTimeoutMs = START_TIMEOUT_MS }: HostedProgram,
  signal: AbortSignal | undefined,
): Promise<void> {
  const find = (...states: readonly string[]): RunEvent | undefined =>
    rig.events().find((event) => event.what === "vm" && states.includes(event.state ?? ""));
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
    : `Its output is in ${log}.${/ within \d/.test(why) ? SLOW_IMAGE : ""}`;
  const isEmulated = rig.events().some((event) => event.what === "guest" && event.mount === "tcg");
  throw new HarnessError("GUEST_NOT_STARTED", why, {
    hint: isEmulated ? `${hint} ${EMULATED_PROCESSOR}` : hint,
  });
}
