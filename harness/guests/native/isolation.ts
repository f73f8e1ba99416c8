/** Prepares a host as a machine of its own for a guest that names its `data`. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname } from "node:path";
import type { Isolation } from "../../../node/block/isolation-script.ts";
import type { StartContext } from "../../rig/definition.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";
import { builtFile } from "../../support/package-paths.ts";
import type { HostedProgram } from "./contract.ts";
import { hiddenFolders } from "./data-folder.ts";
import { canHoldChanges, createLayer } from "./host-layer.ts";

/** For a program that cannot use the user's home. It exists only in the host's layer. */
const SPARE_HOME = "/home/faultline-guest";

/**
 * Creates the host's layer folder. Undefined for a program without `data`.
 *
 * @throws HarnessError RUN_FOLDER
 */
export function isolate(
  { folders, port, unprivileged: isUnprivileged = false }: HostedProgram,
  { layerDir, runDir, env }: Pick<StartContext, "runDir" | "env"> & Pick<Isolation, "layerDir">,
): Isolation | undefined {
  if (folders === undefined) return undefined;
  const own = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  const isRoot = own.uid === 0;
  // Under sudo, the folder's owner can use the program's files.
  const { uid, gid } = isRoot && isUnprivileged ? statSync(folders.workDir) : own;
  const user = { uid, gid };
  const { HOME: usersHome = "" } = env;
  const hasHome = existsSync(usersHome) && uid === own.uid;
  const home = hasHome ? realpathSync(usersHome) : SPARE_HOME;
  const writable = [home, folders.workDir, dirname(folders.dataDir)];
  const hidden = hiddenFolders(folders, runDir);
  try {
    createLayer({ layerDir, isRoot, user, writable, hidden });
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot prepare ${layerDir}: ${messageOf(cause)}`, {
      hint: "Give --out a writable folder on a local disk.",
      cause,
    });
  }
  const relay = [process.execPath, builtFile("node/block/port-relay.js")];
  return {
    ...folders,
    home,
    user,
    layerDir,
    isLayerInMemory: !canHoldChanges(layerDir),
    port,
    relay,
  };
}
