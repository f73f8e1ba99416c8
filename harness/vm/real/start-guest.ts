/**
 * The part of a real cluster's start that depends on its guest, for the pair and the pool. A native
 * guest needs tools, time to install itself, and a check of its file system at the end.
 */

import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { STORAGE } from "../../../node/core/pool/contract.ts";
import type { Members } from "../../bed/local/address-plan.ts";
import { blankDisk, openFileDisk } from "../../bed/local/file-disk.ts";
import { mounterHere, withSystemFolders } from "../../bed/process/mount-tools.ts";
import { fsckCopy } from "../../check/native/e2fsck.ts";
import { guestStarts } from "../../check/native/guest-starts.ts";
import {
  blocksOfVolumes,
  filesOfAims,
  type GuestVolume,
} from "../../check/native/volume-blocks.ts";
import { isNative, programOf } from "../../guests/guest.ts";
import { acceleratorOfImage, acceleratorSettingIn } from "../../guests/image/accelerator.ts";
import { requireCheckpointTools } from "../../guests/image/checkpoints.ts";
import { requireDataFits } from "../../guests/native/data-folder.ts";
import { requireInstalled } from "../../guests/native/host-file.ts";
import { configuredGuestOf, isCheckpointed } from "../../guests/registry.ts";
import type { FieldsOf } from "../../record/events.ts";
import type { ClusterSpec, Rig } from "../../rig/rig.ts";
import { installedVersion } from "../../servers/adapter/programs.ts";
import { guestCacheOf } from "./guest-cache.ts";
import { withLinkLoops } from "./guest-route.ts";
import { withCleanStop, withLayers } from "./isolated-guest.ts";
import { holdSetUp } from "./native-proof.ts";
import type { Nodes } from "./nodes.ts";
import type { RealOptions } from "./start-nodes.ts";
import { untilServing } from "./until-serving.ts";

interface Started<Whole> {
  readonly rig: Whole;
  readonly nodes: Nodes;
  /** The processes whose disks now hold the guest's file system. */
  readonly copies: () => readonly string[];
}

/** Adds the links that a guest with its own network needs. */
export function withGuestRoute(members: Members, spec: ClusterSpec): Members {
  const guest = configuredGuestOf(spec);
  const placed = guest.ports === undefined ? members : { ...members, servicePort: guest.ports[0] };
  const hasRoute = isNative(guest) && !isCheckpointed(spec);
  return hasRoute ? withLinkLoops(placed) : placed;
}

/**
 * Starts a cluster. Waits until a native guest serves, so that no later deadline has to allow for
 * its installation.
 *
 * @throws HarnessError SERVER_NOT_FOUND; GUEST_NOT_STARTED, after stopping everything
 */
export async function startWithGuest<Whole extends Rig>(
  spec: ClusterSpec,
  options: RealOptions,
  start: () => Promise<Started<Whole>>,
): Promise<Whole> {
  const { env, onProgress } = options;
  const guest = configuredGuestOf(spec);
  const program = programOf(guest);
  if (!isNative(guest) || program === undefined) return (await start()).rig;
  if (program.folders !== undefined)
    await requireDataFits(program.folders, spec.volumeBlocks, options);
  const isImage = guest.kind === "image";
  const versionOf = guest.kind === "program" ? requireInstalled : installedVersion;
  const version = await versionOf(program, env);
  if (isImage && isCheckpointed(spec)) requireCheckpointTools(env);
  // A bad setting is refused before anything starts.
  if (guest.isEmulated) acceleratorSettingIn(env);
  const accelerator = isImage ? acceleratorOfImage(env) : "tcg";
  const proof = holdSetUp(spec, options);
  const started = await start();
  const { bed } = started.nodes;
  const { runDir } = bed.real;
  const rig = program.folders === undefined ? started.rig : isolated(started, options);
  const mounts = { image: accelerator, service: "loop", program: mounterHere() } as const;
  const mount = isCheckpointed(spec) ? "tcg" : mounts[guest.kind];
  const plain = mount === "kvm" ? "KVM" : "emulated";
  const how = isCheckpointed(spec) ? "checkpointed" : plain;
  const shown = guest.isEmulated
    ? ["on QEMU", version, `(${how})`].filter(Boolean).join(" ")
    : version;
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
    if (isImage)
      onProgress?.(
        `a full system boots for minutes; its console goes to ${join(runDir, "*.guest.log")}`,
      );
    await untilServing(started.rig, { ...options, program, isImage, spec, bed, proof });
    proof?.release();
    // A blocked cluster is for the caller to report.
    if (guestStarts(rig.events(), false).length > 0) await options.startApplication?.(rig);
  } catch (error: unknown) {
    await rig.teardown();
    // No client has written to these disks. A data folder lies elsewhere, and is kept.
    rmSync(join(runDir, "disks"), { recursive: true, force: true });
    throw error;
  }
  // A VM image's file systems belong to its own operating system, so they get no fsck.
  if (isImage) return withFlushWatch(withPowerOn(started), started.nodes);
  const guestCache = guestCacheOf(rig, started.nodes, guest.volumes ?? []);
  return withFsck(
    {
      ...started,
      rig: isCheckpointed(spec) ? rig : withFlushWatch({ ...rig, guestCache }, started.nodes),
    },
    withSystemFolders(env["PATH"]),
    mount === "fuse2fs",
    guest.volumes,
  );
}

const POWER_ON_WITHIN_MS = 10_000;

function withPowerOn<Whole extends Rig>({ rig, nodes }: Started<Whole>): Whole {
  return {
    ...rig,
    async powerOnGuest(host: string): Promise<boolean> {
      const reply = await nodes.ask(host, { kind: "power-on-guest" }, POWER_ON_WITHIN_MS);
      return reply["wasOff"] === true;
    },
  };
}

const WATCH_WITHIN_MS = 10_000;

function withFlushWatch<Whole extends Rig>(rig: Whole, nodes: Nodes): Whole {
  const watchFlushes: Rig["watchFlushes"] = (host, watch) =>
    nodes.ask(host, { kind: "watch-flushes", watch: watch ?? undefined }, WATCH_WITHIN_MS).then(
      (reply) => reply["isWatching"] === true,
      () => false,
    );
  return { ...rig, watchFlushes };
}

function isolated<Whole extends Rig>({ rig, nodes }: Started<Whole>, options: RealOptions): Whole {
  const layered = withLayers(rig, nodes);
  return options.isKept === true ? withCleanStop(layered, nodes, options) : layered;
}

function withFsck<Whole extends Rig>(
  { rig, nodes, copies }: Started<Whole>,
  path: string,
  isUnjournaled: boolean,
  volumes: readonly GuestVolume[] = [],
): Whole {
  const { configDir: folder = nodes.bed.real.privateDir } = nodes.bed.platform;
  let areBlocksDue = true;
  const check = async (host: string): Promise<FieldsOf<"fsck">> => {
    const scratch = join(folder, `fsck-${host}.img`);
    const file = nodes.files.disks.get(host) ?? "";
    const onClean = async (): Promise<void> => {
      if (!areBlocksDue) return;
      areBlocksDue = false;
      // They only explain a verdict, so a failure to read them must not change it.
      const found = await blocksOfVolumes({ scratch, path }, volumes, rig.events()).catch(() => []);
      for (const volume of found) rig.report("guest-volume", volume);
      const aims = await filesOfAims({ scratch, path }, volumes, rig.events()).catch(() => []);
      for (const files of aims) rig.report("aimed-files", files);
    };
    // A blank disk has no file before its host starts on it.
    const disk = existsSync(file) ? openFileDisk(host, file) : blankDisk(host);
    try {
      const isOnlyCopy = host === STORAGE;
      return {
        host,
        ...(await fsckCopy(disk, { scratch, path, isUnjournaled, isOnlyCopy, onClean })),
      };
    } finally {
      disk.close();
    }
  };
  return {
    ...rig,
    async audit(name: string) {
      if (name !== "divergence-at-end") return;
      await rig.audit?.(name);
      for (const finding of await Promise.all(copies().map(check))) rig.report("fsck", finding);
    },
  };
}
