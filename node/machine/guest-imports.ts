/**
 * The functions that a WebAssembly guest imports from its host. Each validates its arguments, then
 * acts on a virtual device. They run while the guest executes an entry: one numbered input from the
 * VM's log.
 */
import type { MachineResult } from "../core/machine/entry.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import type { ENV, IMPORTS } from "./abi.ts";
import type { BlockDevice } from "./block-device.ts";
import type { Entropy } from "./entropy.ts";
import { GuestFault } from "./guest-fault.ts";
import type { GuestMemory } from "./guest-memory.ts";
import type { Nic } from "./nic.ts";
import type { WallClock } from "./wall-clock.ts";

export interface Devices {
  readonly blocks: BlockDevice;
  readonly nic: Nic;
  readonly entropy: Entropy;
  readonly wall: WallClock;
  /** Highest entry executed. */
  exec: number;
  /** The entry being executed, or 0. */
  cause: number;
  /** Virtual time of the current or last entry, in microseconds. */
  time: number;
  /** In microseconds of virtual time. */
  timerAt: number | null;
  /** Set permanently when the guest traps. */
  trap: MachineResult["trap"];
  /** The guest's last console line, for trap messages. It is not machine state. */
  console: string;
  /** The last console line of a boot, until the host has received it. */
  bootLine: string;
}

/** Console lines are truncated to this length. */
const CONSOLE_BYTES_MAX = 200;

export function guestImports(
  devices: Devices,
  memory: GuestMemory,
): Readonly<Record<string, Readonly<Record<string, unknown>>>> {
  const { blocks, nic, entropy } = devices;

  /**
   * A module's start function must have no side effects: it runs outside any entry, so the log
   * would not order them.
   */
  function stamp(): { readonly cause: number; readonly barrier: number } {
    if (devices.cause === 0) throw new GuestFault("the guest calls an import outside an entry");
    return { cause: devices.cause, barrier: blocks.flushes() };
  }

  const faultline = {
    block_read(volume: number, lba: number, pointer: number) {
      blocks.cache.read({ volume, lba }, memory.range(pointer, BLOCK_SIZE));
    },
    block_write(volume: number, lba: number, pointer: number) {
      blocks.write({ volume, lba }, memory.range(pointer, BLOCK_SIZE), stamp().cause);
    },
    block_count: (volume: number) => blocks.cache.count(volume),
    flush() {
      stamp();
      blocks.flush();
    },
    send(session: number, pointer: number, length: number) {
      nic.send(session >>> 0, memory.range(pointer, length), stamp());
    },
    close(session: number) {
      nic.close(session >>> 0, stamp());
    },
    reset(session: number) {
      nic.reset(session >>> 0, stamp());
    },
    now: () => BigInt(devices.time),
    wall: () => BigInt(devices.wall.read(devices.time)),
    random(pointer: number, length: number) {
      stamp();
      entropy.fill(memory.range(pointer, length));
    },
    set_timer(at: bigint) {
      stamp();
      devices.timerAt = at < 0n ? null : Number(at);
    },
    console(pointer: number, length: number) {
      const line = memory.range(pointer, length).subarray(0, CONSOLE_BYTES_MAX);
      devices.console = Buffer.from(line).toString("latin1");
    },
  } satisfies Record<keyof typeof IMPORTS, unknown>;

  const env = {
    memory: memory.memory,
    abort(_message: number, _file: number, line: number, column: number) {
      throw new GuestFault(`abort at ${line}:${column}`);
    },
  } satisfies Record<(typeof ENV)[number], unknown>;

  return { faultline, env };
}
