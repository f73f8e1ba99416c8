/** Copies a VM's image onto a new volume, with the same label as at Level 2. */
import { startEmulator } from "../block/emulator.ts";
import type { Supervisor } from "../native/supervisor.ts";
import { type Claim, type MirroredVolume, ownerOf } from "../native/volume.ts";
import type { NativeFile } from "../ports/process-file.ts";

/** Resolves once the volume holds the whole image. Never settles after the boot has ended. */
export async function installImage(
  file: NativeFile,
  volume: MirroredVolume,
  supervisor: Supervisor,
): Promise<void> {
  const { signal } = supervisor;
  const owner = ownerOf(file);
  const claim = await new Promise<Claim>((resolve) => volume.claim(owner, resolve));
  if (claim === "foreign") throw new Error("the volume holds the data of another guest");
  if (claim === "installed") return;
  await new Promise<void>((resolve, reject) => {
    if (signal.aborted) return;
    supervisor.enter("copying");
    const copy = startEmulator({
      ...file,
      device: supervisor.watch(volume),
      onOutput: (line) => supervisor.takeOutput(line),
      onExit: (how) => reject(new Error(`its image was not copied (${how})`)),
      onInstalled: () => volume.markInstalled(owner, resolve),
      onStarted: () => undefined,
    });
    signal.addEventListener("abort", () => copy.cutPower());
  });
}
