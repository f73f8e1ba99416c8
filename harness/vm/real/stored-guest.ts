/**
 * Keeps one guest (the application that a VM runs) from overwriting another's volume. A cluster
 * calls `claimForGuest` on its data folders before it starts.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type GuestChoice, guestOf } from "../../guests/registry.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";

const GUEST_FILE = "guest";

/**
 * A data folder names its guest in the file `guest`, because one guest would overwrite another's
 * volume. Disks without that file belong to the default guest. Marks the folders as this guest's.
 * It changes none of them unless all are new or its own.
 * @throws HarnessError BAD_DISK
 */
export function claimForGuest(folders: readonly string[], choice: GuestChoice): void {
  const { name, hasApplication = false } = guestOf(choice);
  const owners = new Map(folders.map((folder) => [folder, inFolder(folder, ownerOf)]));
  for (const [folder, owner] of owners) {
    // A compose guest's name changes with its members. Its hosts check the volume's label.
    if (owner === null || owner === name || hasApplication) continue;
    const message = `${folder} holds the data of the guest ${owner}, not ${name}`;
    throw new HarnessError("BAD_DISK", message, {
      hint: `Nothing was changed. Start with --guest ${owner}, or use another data folder. In Compose, set FAULTLINE_GUEST.`,
    });
  }
  for (const [folder, owner] of owners) {
    if (owner === null) inFolder(folder, () => markAs(name, join(folder, GUEST_FILE)));
  }
}

/** Null if the folder has no disk. */
function ownerOf(folder: string): string | null {
  if (!existsSync(folder) || !readdirSync(folder).some((name) => name.endsWith(".disk")))
    return null;
  const file = join(folder, GUEST_FILE);
  return existsSync(file) ? readFileSync(file, "utf8").trim() : guestOf({}).name;
}

function markAs(name: string, file: string): void {
  if (name === guestOf({}).name) rmSync(file, { force: true });
  else writeFileSync(file, `${name}\n`, { flush: true });
}

function inFolder<Value>(folder: string, use: (folder: string) => Value): Value {
  try {
    return use(folder);
  } catch (cause: unknown) {
    throw new HarnessError("BAD_DISK", `cannot use ${folder}: ${messageOf(cause)}`, {
      hint: "Name a folder that this user can read and write.",
      cause,
    });
  }
}
