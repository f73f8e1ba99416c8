/**
 * Turns a user's disk image (`--guest ./server.qcow2`) into a guest, the application of a protected
 * VM. QEMU boots it from the mirrored volume. ../registry.ts calls `loadImageGuest` to run one, and
 * `recordedImage` to check a stored run.
 *
 * An image is a special case of a native guest (../native), which is an ordinary program that the
 * active host runs on that volume. Here the program is QEMU.
 */
import { basename } from "node:path";
import { BLOCK_SIZE } from "../../../node/core/units.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import type { ClientUrl } from "../../servers/protocols/client-url.ts";
import { HarnessError } from "../../support/errors.ts";
import { MIB } from "../../support/input/text-file.ts";
import type { ImageGuest } from "../guest.ts";
import type { HostedProgram } from "../native/contract.ts";
import { NATIVE_EXCEPTIONS, recordedNative } from "../native/definition.ts";
import { clientOfUrl, parseGuestUrl, readinessOf } from "../native/url-client.ts";
import { supportExcept } from "../support.ts";
import { CHECKPOINTED, refuseUnfitForCheckpoints, UNSUPPORTED_AT_LEVEL_2 } from "./checkpoints.ts";
import { type Image, readImage } from "./header.ts";
import { acceleratorsOf, bootCommand, copyCommand, EMULATED_PACE, QEMU } from "./qemu.ts";

const OPTIONS = { client: "", memoryMB: 1_024, cpus: 1, startMs: 300_000 } as const;
const RANGES = { memoryMB: [64, 1_048_576], cpus: [1, 64] } as const;
/** The port on each host that QEMU forwards to the application in the VM. */
const HOST_PORT = 7_483;
const EXAMPLE = "Example: --guest ./server.qcow2 --option client=redis://vm:6379";

/** Includes the formats that `readImage` refuses with the command that converts them. */
export function isImageFile(path: string): boolean {
  return /\.(qcow2|raw|img|vmdk|vhdx?|vdi)$/i.test(path);
}

/**
 * The part of the definition that checking a stored run needs. The file is not read, and may no
 * longer exist.
 */
export function recordedImage(path: string): ImageGuest {
  const native = recordedNative(basename(path));
  return {
    ...native,
    kind: "image",
    ...supportExcept({
      ...NATIVE_EXCEPTIONS,
      level3: undefined,
      steps: { ...NATIVE_EXCEPTIONS.steps, ...UNSUPPORTED_AT_LEVEL_2 },
      atLevel3: CHECKPOINTED,
    }),
    ...EMULATED_PACE,
    bootMs: OPTIONS.startMs,
    clientCommand: () => null,
    validate(spec) {
      native.validate?.(spec);
      refuseUnfitForCheckpoints(native.name, spec);
    },
  };
}

/** @throws HarnessError BAD_SCENARIO if the file is no usable image */
export function loadImageGuest(path: string): ImageGuest {
  const image = readImage(path);
  const recorded = recordedImage(path);
  const base = { name: recorded.name, port: HOST_PORT, options: OPTIONS, requires: QEMU };
  return {
    ...recorded,
    imageBytes: image.bytes,
    program: { ...base, command: () => [] },
    validate(spec) {
      recorded.validate?.(spec);
      refuseUnfit(image, spec);
    },
    withOptions(options, isCheckpointed) {
      const url = clientUrlOf(options);
      const guestPort = url.hosts[0]?.port ?? 0;
      const memoryBytes = Number(options["memoryMB"] ?? OPTIONS.memoryMB) * MIB;
      const accelerators = acceleratorsOf(isCheckpointed);
      const checkpoints = isCheckpointed ? { accelerators, memoryBytes, guestPort } : undefined;
      const startTimeoutMs = Number(options["startMs"] ?? OPTIONS.startMs);
      const program: HostedProgram = {
        ...base,
        ...readinessOf(url),
        startTimeoutMs,
        waitsForProgress: startTimeoutMs === OPTIONS.startMs,
        install: () => copyCommand(image),
        command: (node) => bootCommand(node, guestPort, isCheckpointed),
      };
      return { program, checkpoints, ...clientOfUrl(url) };
    },
  };
}

function clientUrlOf({ client = "" }: Readonly<Record<string, unknown>>): ClientUrl {
  const refuse = (why: string): never => {
    throw new HarnessError("BAD_SCENARIO", `the option client ${why}`, { hint: EXAMPLE });
  };
  if (client === "") refuse("must give the protocol and port of the application in the image");
  const url = parseGuestUrl(String(client));
  return "problem" in url ? refuse(url.problem) : url;
}

function refuseUnfit({ path, bytes }: Image, { options = {}, volumeBlocks }: ClusterSpec): void {
  const room = (volumeBlocks - 1) * BLOCK_SIZE;
  if (bytes > room) {
    const sizes = `${Math.ceil(bytes / MIB)} MiB, but the volume holds ${Math.floor(room / MIB)} MiB`;
    throw new HarnessError("BAD_SCENARIO", `${path}: its disk has ${sizes}`, {
      hint: "Shrink the image. A volume holds 16 GiB, unless topology.volumeBlocks gives less.",
    });
  }
  clientUrlOf(options);
  for (const [name, [min, max]] of Object.entries(RANGES)) {
    const value = Number(options[name] ?? min);
    if (Number.isInteger(value) && value >= min && value <= max) continue;
    const message = `the option ${name} must be a whole number from ${min} to ${max}, got ${value}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "See docs/reference/guests.md." });
  }
}
