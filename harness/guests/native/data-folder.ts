/** Finds and checks a guest's `data`, the user's folder whose contents start the volume. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { execa } from "execa";
import { BLOCK_SIZE, VOLUME_BLOCKS_MAX } from "../../../node/core/units.ts";
import { HarnessError } from "../../support/errors.ts";
import { MIB } from "../../support/input/text-file.ts";
import { isWithin } from "../../support/paths.ts";
import type { GuestFolders } from "./contract.ts";
import { KERNEL_FOLDERS } from "./machine-files.ts";

/** @throws HarnessError BAD_SCENARIO if `data` is no folder that a volume can replace */
export function foldersOf(guestFile: string, data: string): GuestFolders {
  const workDir = realpathSync(dirname(guestFile));
  const path = data.startsWith("~/") ? join(homedir(), data.slice(1)) : resolve(workDir, data);
  const refuse = (why: string, hint: string): never => {
    throw new HarnessError("BAD_SCENARIO", `${guestFile}: ${why}`, { hint });
  };
  if (!existsSync(path))
    refuse(
      `the data folder ${path} does not exist`,
      "Create it, empty or with the program's first data. A relative path starts at the guest's file.",
    );
  if (!statSync(path).isDirectory())
    refuse(`data names the file ${path}`, "Name the folder that holds it.");
  const dataDir = realpathSync(path);
  if (dataDir === "/") refuse("data names the root folder", "Name the program's own folder.");
  for (const folder of [workDir, dataDir]) {
    const owner = KERNEL_FOLDERS.find((kernel) => isWithin(folder, kernel));
    if (owner !== undefined) refuse(`the program cannot see ${folder}`, `Move it out of ${owner}.`);
  }
  return { workDir, dataDir };
}

/** Faultline's records. They hold the other host's files, and must not be copied to the volume. */
export function hiddenFolders({ dataDir }: GuestFolders, runDir: string): readonly string[] {
  const records = [runDir, join(dataDir, ".faultline")];
  return records.filter(existsSync).map((folder) => realpathSync(folder));
}

/**
 * Data that only the file system's overhead keeps from fitting is found at the first boot.
 *
 * @param run its `dataDir` holds the hosts' disks
 * @throws HarnessError BAD_SCENARIO if the data is larger than the volume, or would hold the disks
 */
export async function requireDataFits(
  folders: GuestFolders,
  volumeBlocks: number,
  run: { readonly runDir: string; readonly dataDir?: string | undefined },
): Promise<void> {
  const { dataDir } = folders;
  const { runDir, dataDir: disksDir = runDir } = run;
  if (!isWithin(disksDir, runDir) && isWithin(disksDir, dataDir))
    throw new HarnessError("BAD_SCENARIO", `--data lies in the guest's data folder ${dataDir}`, {
      hint: "--data holds the hosts' disks. Name another folder.",
    });
  const excluded = hiddenFolders(folders, runDir).map((folder) => `--exclude=${folder}`);
  const { stdout } = await execa("du", ["-sB1", ...excluded, dataDir], { reject: false });
  const bytes = Number.parseInt(stdout, 10);
  const room = volumeBlocks * BLOCK_SIZE;
  if (!(bytes > room)) return;
  const sizes = `${Math.ceil(bytes / MIB)} MiB, but the volume holds ${Math.floor(room / MIB)} MiB`;
  const raise = volumeBlocks < VOLUME_BLOCKS_MAX ? ", or raise topology.volumeBlocks" : "";
  throw new HarnessError("BAD_SCENARIO", `the data folder ${dataDir} has ${sizes}`, {
    hint: `Start from less data${raise}.`,
  });
}
