/**
 * Stands in for QEMU in the simulator. It runs a WebAssembly guest ahead of the replica, with a
 * random order and division of its input, so no two emulators would continue a checkpoint alike.
 *
 * Its memory holds a journal of what that guest has executed, from which the next emulator rebuilds
 * it. It also overwrites some pages at random, and reads its disk back. A request with the word
 * `REBOOT` or `POWEROFF` shuts it down, with the writes of the other requests still on their way.
 */
import { deserialize, serialize } from "node:v8";
import { endOf } from "../../../../node/checkpoint/client-stream.ts";
import type { Emulator } from "../../../../node/checkpoint/feeder.ts";
import { PAGE_BYTES } from "../../../../node/checkpoint/memory.ts";
import type { Checkpoint, GuestPhase, SessionAction } from "../../../../node/checkpoint/pieces.ts";
import type { Replica } from "../../../../node/checkpoint/replica.ts";
import { WorkingDisk } from "../../../../node/checkpoint/working-disk.ts";
import { WorkingMemory } from "../../../../node/checkpoint/working-memory.ts";
import type { VmBoot } from "../../../../node/core/identity.ts";
import type {
  BootBlock,
  Entry,
  EntryPayload,
  MachineResult,
  Position,
  SessionId,
  VolumeShape,
} from "../../../../node/core/machine/entry.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import type { StoredVolume } from "../../../../node/native/volume.ts";
import type { Machine, MachineFactory } from "../../../../node/ports/machine.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import type { World } from "../../../bed/sim/world.ts";
import type { ProgramWatch } from "./watched-device.ts";

export const EMULATOR_PAGES = 8_192;
/** The memory starts with pages to overwrite. The journal follows them. */
const SCRATCH_BYTES = 12 * PAGE_BYTES;
/** Per mille: the checkpoints that overwrite all of them, and so need several batches. */
const LARGE = 30;
const RUN_US = { min: 200, max: 4_000 } as const;
const REBOOT_US = { min: 1_000, max: 100_000 } as const;

export interface SimEmulatorOptions {
  readonly clock: World["clock"];
  readonly draws: Draws;
  readonly factory: MachineFactory;
  readonly vmBoot: VmBoot;
  readonly replica: Replica;
  readonly shape: VolumeShape;
  readonly stored: StoredVolume;
  readonly watch: Pick<ProgramWatch, "reading" | "writing">;
  readonly offer: (checkpoint: Checkpoint) => void;
}

export class SimEmulator implements Emulator {
  readonly #options: SimEmulatorOptions;
  readonly #memory: WorkingMemory;
  readonly #disk: WorkingDisk;
  /** How far the guest has each client's stream. */
  readonly #fed = new Map<SessionId, Position>();
  #guest: Machine | null = null;
  #last: MachineResult | null = null;
  #lastLba = 0;
  #journalEnd = SCRATCH_BYTES;
  #isBusy = false;
  #isStopped = false;

  constructor(options: SimEmulatorOptions) {
    const { replica, shape, stored, factory } = options;
    this.#options = options;
    this.#memory = new WorkingMemory(replica.memory);
    this.#disk = new WorkingDisk(shape, stored, () => undefined);
    const blocks = this.#readJournal<readonly BootBlock[]>();
    if (blocks === null) {
      const boot = (): void => {
        if (!this.#isStopped) stored.read(0, shape.blocks, (bytes) => this.#boot(bytes));
      };
      if (replica.registers.reboots === 0) boot();
      else this.#reboot(boot);
      return;
    }
    this.#guest = factory.start(blocks);
    for (let entries = this.#readJournal<Entry[]>(); entries; entries = this.#readJournal())
      this.#execute(this.#guest, entries);
    this.#readBack();
  }

  takeInput(): void {
    const { clock, draws } = this.#options;
    const guest = this.#guest;
    if (guest === null || this.#isBusy || !this.#hasWork()) return;
    this.#isBusy = true;
    clock.after(draws.between(RUN_US.min, RUN_US.max), () => {
      if (!this.#isStopped) this.#checkpoint(guest);
    });
  }

  applied(): void {
    this.#isBusy = false;
    this.takeInput();
  }

  stop(): void {
    this.#isStopped = true;
  }

  #reboot(boot: () => void): void {
    const { clock, draws, offer } = this.#options;
    this.#isBusy = true;
    offer({ pages: new Map(), disk: [], sessions: [], phase: "starting" });
    clock.after(draws.between(REBOOT_US.min, REBOOT_US.max), boot);
  }

  #boot(volume: Uint8Array): void {
    const { shape, factory } = this.#options;
    const zeros = Buffer.alloc(BLOCK_SIZE);
    const blocks = Array.from({ length: shape.blocks }, (_, lba) => {
      const data = volume.subarray(lba * BLOCK_SIZE, (lba + 1) * BLOCK_SIZE);
      return zeros.equals(data) ? [] : { volume: shape.id, lba, data: new Uint8Array(data) };
    }).flat();
    this.#appendJournal(blocks);
    this.#guest = factory.start(blocks);
    this.takeInput();
  }

  #readJournal<Value>(): Value | null {
    const record = this.#memory.readRecord(this.#journalEnd);
    if (record.length === 0) return null;
    this.#journalEnd += 4 + record.length;
    return deserialize(record) as Value;
  }

  #appendJournal(value: readonly BootBlock[] | readonly Entry[]): void {
    const record = serialize(value);
    this.#memory.writeRecord(this.#journalEnd, record);
    this.#journalEnd += 4 + record.length;
  }

  #hasWork(): boolean {
    const { streams } = this.#options.replica.registers;
    if (this.#last === null) return true;
    return [...streams].some(([session, stream]) => endOf(stream) > (this.#fed.get(session) ?? 0));
  }

  #drawInput(): readonly EntryPayload[] {
    const { draws, replica, vmBoot } = this.#options;
    const { streams } = replica.registers;
    const seed = Uint8Array.from({ length: this.#last === null ? 32 : 0 }, () => draws.below(256));
    if (this.#last === null) return [{ kind: "boot", vmBoot, seed }];
    const payloads: EntryPayload[] = [{ kind: "tick" }];
    for (const { session, position, bytes } of this.#last.outputs)
      payloads.push({ kind: "sent-through", session, position: position + (bytes.length || 1) });
    for (const session of this.#fed.keys())
      if (!streams.has(session)) payloads.push({ kind: "session", session, what: "reset" });
    const salt = draws.below(4_096);
    for (const [session, stream] of [...streams].sort(
      ([one], [other]) => (one ^ salt) - (other ^ salt),
    )) {
      const position = this.#fed.get(session) ?? 1;
      if (!this.#fed.has(session)) payloads.push({ kind: "session", session, what: "open" });
      const rest = stream.bytes.subarray(position - stream.from);
      const bytes = draws.chance(100) ? rest.subarray(0, 1 + draws.below(rest.length + 1)) : rest;
      if (bytes.length > 0)
        payloads.push({ kind: "input", segments: [{ session, position, bytes }] });
      else if (position < endOf(stream)) payloads.push({ kind: "session", session, what: "fin" });
    }
    return payloads;
  }

  #execute(guest: Machine, entries: readonly Entry[]): MachineResult {
    const result = guest.run(entries);
    this.#last = result;
    for (const { session, position } of result.receives) this.#fed.set(session, position);
    for (const session of result.ended) this.#fed.delete(session);
    for (const { lba, data } of result.writes) {
      this.#options.watch.writing(lba * BLOCK_SIZE, data)();
      this.#lastLba = lba;
    }
    return result;
  }

  #checkpoint(guest: Machine): void {
    const { draws, replica, offer } = this.#options;
    const first = (this.#last?.exec ?? 0) + 1;
    const { time } = replica.registers;
    const entries = this.#drawInput().map((payload, index) => ({
      ...payload,
      i: first + index,
      t: time,
    }));
    this.#appendJournal(entries);
    if (draws.chance(100)) this.#readBack();
    const result = this.#execute(guest, entries);
    if (result.trap !== null) replica.fail(result.trap.why);
    this.#writeDisk(result);
    const length = draws.chance(LARGE) ? SCRATCH_BYTES : 8;
    this.#memory.write(
      draws.below(SCRATCH_BYTES - length + 1),
      Buffer.alloc(length, draws.below(256)),
    );
    const sessions = actionsOf(result);
    offer({
      pages: this.#memory.cut(),
      disk: this.#disk.cut(),
      sessions,
      phase: phaseAfterInput(replica),
    });
    if (draws.chance(100)) this.#readBack();
  }

  #writeDisk({ writes }: MachineResult): void {
    const { volume } = this.#disk;
    for (const [index, { lba, data, epoch }] of writes.entries()) {
      volume.write(lba * BLOCK_SIZE, data, () => undefined);
      if (writes[index + 1]?.epoch !== epoch) volume.flush(() => undefined);
      this.#disk.collect();
    }
  }

  #readBack(): void {
    const offset = this.#lastLba * BLOCK_SIZE;
    const check = this.#options.watch.reading(offset, BLOCK_SIZE);
    this.#disk.volume.read(offset, BLOCK_SIZE, (bytes) => {
      if (!this.#isStopped) check(bytes);
    });
  }
}

function phaseAfterInput({ registers }: Replica): GuestPhase {
  const input = Buffer.concat(Array.from(registers.streams.values(), ({ bytes }) => bytes));
  if (input.includes("\r\nPOWEROFF\r\n")) return "off";
  return input.includes("\r\nREBOOT\r\n") ? "rebooting" : "serving";
}

function actionsOf({ receives, outputs, ended }: MachineResult): readonly SessionAction[] {
  return [
    ...receives.map((mark): SessionAction => ({ kind: "consumed", ...mark })),
    ...outputs.flatMap(({ what: kind, session, bytes }) =>
      kind === "accept" ? [] : { kind, session, bytes },
    ),
    ...ended.map((session): SessionAction => ({ kind: "closed", session })),
  ];
}
