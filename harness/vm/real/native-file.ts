import { dirname, join } from "node:path";
import type { NativeFile } from "../../../node/ports/process-file.ts";
import { CONTAINER_LOG } from "../../bed/compose/agent-protocol.ts";
import { guestAddressOf } from "../../guests/compose/manifest/layout.ts";
import { programOf } from "../../guests/guest.ts";
import { acceleratorOfImage, allowedOf } from "../../guests/image/accelerator.ts";
import { acceleratorsOf } from "../../guests/image/qemu.ts";
import { nativeFileOf } from "../../guests/native/host-file.ts";
import { layerDirOf } from "../../guests/native/host-layer.ts";
import { isolate } from "../../guests/native/isolation.ts";
import { configuredGuestOf } from "../../guests/registry.ts";
import type { AdapterOptions } from "../../servers/adapter/adapter.ts";
import type { FileBase, FileContext } from "./run-files.ts";

/**
 * Configures a native guest: an ordinary program, such as PostgreSQL, that a host runs. It listens
 * on its host's own address, so all hosts can use one port.
 */
export function nativeOf(
  name: string,
  base: FileBase,
  { spec, env, files }: FileContext,
): NativeFile | undefined {
  const guest = configuredGuestOf(spec);
  const program = programOf(guest);
  if (program === undefined) return undefined;
  const runDir = dirname(base.logFile);
  const layerDir = layerDirOf(dirname(base.secretFile), name);
  const isolation = isolate(program, { layerDir, runDir, env });
  const logFile =
    base.logFile === CONTAINER_LOG ? CONTAINER_LOG : join(runDir, `${name}.guest.log`);
  const address = guest.supervised === undefined ? base.control.address : guestAddressOf(name);
  const host = { address, logFile, env, isolation };
  const file = nativeFileOf(program, host, (spec.options ?? {}) as AdapterOptions);
  const { checkpoints } = guest;
  const isPlainVm = guest.kind === "image" && checkpoints === undefined;
  const flags = isPlainVm ? acceleratorsOf(false)[acceleratorOfImage(env)] : undefined;
  return {
    ...file,
    command: [...file.command, ...(flags ?? [])],
    secretsFile: files.secretsFile,
    ...guest.supervised,
    checkpoints: checkpoints && {
      ...checkpoints,
      accelerators: allowedOf(checkpoints.accelerators, env),
    },
    ...(guest.kind === "image" && { imageBytes: guest.imageBytes }),
  };
}
