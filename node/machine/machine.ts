/**
 * A deterministic virtual machine: a WebAssembly instance (the guest), whose linear memory is its
 * RAM, and its devices. Callers get a `Machine` from `createMachineFactory`, and pass its `run`
 * batches of entries. An entry is one numbered input from the VM's log, such as client bytes.
 *
 * The guest sees only entries and what devices compute from them, so equal boot blocks and equal
 * entries give equal results and memory. A running checksum of the results, the chain, lets two
 * hosts verify that.
 */
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { invariant, unreachable } from "../core/invariant.ts";
import type {
  ChainSum,
  Entry,
  MachineResult,
  MachineSpec,
  PageSum,
  RestoredMachine,
  Segment,
} from "../core/machine/entry.ts";
import type { Machine, MachineFactory } from "../ports/machine.ts";
import { ABI_VERSION, compileGuest, exportsOf, type GuestExports } from "./abi.ts";
import { createBlockCache } from "./block-cache.ts";
import { createBlockDevice } from "./block-device.ts";
import { CHAIN_EVERY, type Chain, createChain } from "./chain.ts";
import { type CopySource, partsOf, readParts } from "./copy-parts.ts";
import { createEntropy } from "./entropy.ts";
import { GuestFault } from "./guest-fault.ts";
import { type Devices, guestImports } from "./guest-imports.ts";
import {
  createGuestMemory,
  type GuestMemory,
  isZeroPage,
  PAGE_BYTES,
  ZERO_PAGE,
} from "./guest-memory.ts";
import { GuestRefused } from "./guest-refused.ts";
import { createNic, untaken } from "./nic.ts";
import { createOutbox, type Outbox, type OutboxMark } from "./outbox.ts";
import { SiteDevice } from "./site-device.ts";
import { createWallClock } from "./wall-clock.ts";

/**
 * Checks and compiles a guest once for all machines that run it.
 *
 * @throws GuestRefused when the program cannot be a guest; nothing of it has run
 */
export function createMachineFactory(wasm: Uint8Array, spec: MachineSpec): MachineFactory {
  return factoryOf(compileGuest(wasm), spec);
}

/** @param module as `compileGuest` returned it */
export function factoryOf(module: WebAssembly.Module, spec: MachineSpec): MachineFactory {
  return {
    start: (blocks) => machineOf(build(module, spec, { ...BLANK, blocks })),
    restore(bytes) {
      const copy = readParts(bytes);
      const parts = build(module, spec, copy);
      // Only after instantiation, which writes the module's data segments.
      copy.fillMemory(parts.memory.all());
      return { machine: machineOf(parts), state: stateOf(parts.devices) };
    },
  };
}

type DeviceState = Pick<CopySource, "registers" | "nic" | "blocks">;

const BLANK: DeviceState = {
  registers: {
    exec: 0,
    time: 0,
    timerAt: null,
    trap: null,
    entropy: [0, 0, 0, 1],
    wall: null,
    chain: [0x6a09_e667, 0x3c6e_f372],
    blocks: { written: 0, flushes: 0 },
  },
  nic: { sessions: [], dropped: [] },
  blocks: [],
};

/** Most pages are empty, and comparing one is ten times faster than summing it. */
const ZERO_PAGE_SUM = crc32(ZERO_PAGE);

/** Bytes pre-faulted per call of `reserve`. */
const RESERVE_BYTES = 256 * 1024;

interface Parts {
  readonly devices: Devices;
  guest: GuestExports;
  /** Disaster recovery's access to the volumes. It also keeps the guest off on a replica. */
  readonly site: SiteDevice;
  readonly memory: GuestMemory;
  readonly outbox: Outbox;
  readonly chain: Chain;
  readonly isEachSummed: boolean;
}

/**
 * @throws GuestRefused when the guest's memory does not fit the specification, or its ABI version
 *   differs
 */
function build(module: WebAssembly.Module, spec: MachineSpec, state: DeviceState): Parts {
  const { exec, time, timerAt, trap, entropy, wall, chain, blocks } = state.registers;
  const memory = createGuestMemory(spec.memoryPages);
  const outbox = createOutbox();
  const devices: Devices = {
    blocks: createBlockDevice(createBlockCache(spec.volumes, state.blocks), blocks),
    nic: createNic(outbox, state.nic),
    entropy: createEntropy(entropy),
    wall: createWallClock(wall),
    exec,
    cause: 0,
    time,
    timerAt,
    trap,
    console: "",
    bootLine: "",
  };
  const guest = instantiate(module, devices, memory);
  const { isEachSummed = false } = spec;
  const site = new SiteDevice(devices, () => {
    memory.all().fill(0);
    parts.guest = instantiate(module, devices, memory);
    boot(parts);
  });
  const parts = { devices, guest, site, memory, outbox, chain: createChain(chain), isEachSummed };
  return parts;
}

function machineOf(parts: Parts): Machine {
  const { devices, memory, outbox, chain, isEachSummed } = parts;
  const { blocks, nic, entropy, wall } = devices;
  /** Reused between snapshots. */
  let memoryCopy: Uint8Array | null = null;
  let reserved = 0;
  let nextPart = (): Uint8Array | null => null;

  return {
    run(entries) {
      invariant(devices.cause === 0, "a machine runs one batch at a time");
      const chains: ChainSum[] = [];
      const pages: PageSum[] = [];
      let isSummed = true;
      for (const entry of entries) {
        devices.trap ??= execute(entry, parts);
        if (devices.trap !== null) break;
        if (entry.kind === "digest") pages.push(...pageSums(entry, memory));
        isSummed = isEachSummed || entry.i % CHAIN_EVERY === 0;
        if (isSummed) chains.push({ i: entry.i, sum: chain.sum() });
      }
      const { exec, timerAt, trap } = devices;
      if (!isSummed) chains.push({ i: exec, sum: chain.sum() });
      const writes = blocks.take();
      const flushes = blocks.flushes();
      const result = { exec, writes, flushes, ...outbox.take(), timerAt, trap, chains, pages };
      return Object.assign(result, parts.site.take(), takeBootLine(devices));
    },
    digest() {
      const hash = createHash("sha256").update(memory.all());
      const { exec, time, timerAt, trap } = devices;
      const others = { entropy: entropy.state(), wall: wall.state() };
      hash.update(JSON.stringify({ exec, time, timerAt, trap, ...others }));
      for (const device of [blocks, nic]) device.digest((part) => hash.update(part));
      return hash.digest("hex");
    },
    reserve() {
      const whole = memory.all();
      memoryCopy ??= new Uint8Array(whole.length);
      // Touches both source and target, since the guest may not have used its memory yet.
      const slice = whole.subarray(reserved, reserved + RESERVE_BYTES);
      if (slice.length > 0) memoryCopy.set(slice, reserved);
      reserved += slice.length;
      return reserved < memoryCopy.length;
    },
    freeze() {
      const whole = memory.all();
      memoryCopy ??= new Uint8Array(whole.length);
      memoryCopy.set(whole);
      reserved = whole.length;
      const { exec, time, timerAt, trap } = devices;
      const others = { entropy: entropy.state(), wall: wall.state(), blocks: blocks.registers() };
      const registers = { exec, time, timerAt, trap, ...others, chain: chain.state() };
      nextPart = partsOf({
        registers,
        nic: nic.copy(),
        blocks: blocks.cache.copy(),
        memory: memoryCopy,
      });
    },
    readFrozen: () => nextPart(),
    crash() {
      devices.trap ??= { at: devices.exec + 1, why: "injected crash" };
    },
    flip(at, bit) {
      const whole = memory.all();
      const byte = at % whole.length;
      whole[byte] = (whole[byte] ?? 0) ^ (1 << (bit % 8));
    },
  };
}

function boot({ guest, devices }: Parts): void {
  devices.console = "";
  guest.boot();
  devices.bootLine = devices.console;
}

function takeBootLine(devices: Devices): Pick<MachineResult, "bootLine"> | null {
  const { bootLine } = devices;
  devices.bootLine = "";
  return bootLine === "" ? null : { bootLine };
}

function stateOf({ exec, time, timerAt, blocks, nic }: Devices): RestoredMachine {
  const { written: lastWrite, flushes } = blocks.registers();
  const { sessions } = nic.copy();
  // Output that clients have not yet acknowledged. The restored machine may have to resend it.
  const outputs = untaken(sessions, { cause: exec, barrier: flushes });
  const receives = sessions.map((session) => ({
    session: session.id,
    position: session.nextReceive,
  }));
  return { exec, time, lastWrite, flushes, timerAt, outputs, receives };
}

function pageSums(
  { i, first, count }: Entry & { readonly kind: "digest" },
  memory: GuestMemory,
): readonly PageSum[] {
  const end = Math.min(first + count, memory.pages);
  return Array.from({ length: Math.max(0, end - first) }, (_, index) => {
    const page = first + index;
    const bytes = memory.range(page * PAGE_BYTES, PAGE_BYTES);
    return { i, page, sum: isZeroPage(bytes) ? ZERO_PAGE_SUM : crc32(bytes) };
  });
}

function instantiate(
  module: WebAssembly.Module,
  devices: Devices,
  memory: GuestMemory,
): GuestExports {
  let instance: WebAssembly.Instance;
  try {
    instance = new WebAssembly.Instance(module, guestImports(devices, memory));
  } catch (cause) {
    throw new GuestRefused("GUEST_MEMORY", `the guest does not start in ${memory.pages} pages`, {
      hint: "Give the machine as many pages as the guest declares, and declare a maximum that covers them.",
      cause,
    });
  }
  const guest = exportsOf(instance);
  const version = guest.abi_version();
  if (version === ABI_VERSION) return guest;
  throw new GuestRefused("GUEST_ABI_VERSION", `the guest speaks ABI ${String(version)}`, {
    hint: `Build it for ABI ${ABI_VERSION}, as docs/internals/guest-abi.md describes it.`,
  });
}

/** Executes one entry atomically: if the guest traps, the host sees none of its effects. */
function execute(entry: Entry, parts: Parts): MachineResult["trap"] {
  const { devices, outbox } = parts;
  invariant(entry.i === devices.exec + 1, "entries have no gap");
  invariant(entry.t >= devices.time, "virtual time never steps back");
  invariant((entry.kind === "boot") === (entry.i === 1), "the first entry of a boot boots");
  const { blocks } = devices;
  const before = { outbox: outbox.mark(), pending: blocks.pending(), flushes: blocks.flushes() };
  devices.cause = entry.i;
  devices.time = entry.t;
  try {
    if (!parts.site.intercept(entry)) perform(entry, parts);
    devices.exec = entry.i;
    sumUp(before, parts);
    return null;
  } catch (error) {
    if (!isGuestFailure(error)) throw error;
    outbox.rewind(before.outbox);
    blocks.rewind(before);
    devices.timerAt = null;
    const last = devices.console === "" ? "" : `; its last console line: ${devices.console}`;
    return { at: entry.i, why: `${error.message}${last}` };
  } finally {
    devices.cause = 0;
  }
}

/** Adds an entry's effects outside memory to the chain. A replica must produce the same ones. */
function sumUp(
  before: { readonly outbox: OutboxMark; readonly pending: number },
  { devices, outbox, chain }: Parts,
): void {
  chain.add(devices.time);
  chain.add(devices.timerAt ?? -1);
  for (const word of devices.entropy.state()) chain.add(word);
  for (const word of devices.wall.state() ?? []) chain.add(word);
  devices.blocks.sumUp(before.pending, chain);
  outbox.sumUp(before.outbox, chain);
}

function perform(entry: Entry, parts: Parts): void {
  const { devices, guest } = parts;
  const { nic, blocks } = devices;
  switch (entry.kind) {
    case "boot":
      devices.entropy.seed(entry.seed);
      boot(parts);
      return;
    case "input":
      for (const segment of entry.segments) feed(segment, parts);
      break;
    case "session": {
      const { session } = entry;
      invariant(session === session >>> 0, "a session's number fits 32 bits");
      const stamp = { cause: entry.i, barrier: blocks.flushes() };
      if (entry.what === "open" && nic.open(session, stamp)) guest.session_open(session);
      if (entry.what === "fin" && nic.receiveFin(session)) guest.session_fin(session);
      if (entry.what === "reset" && nic.receiveReset(session)) guest.session_reset(session);
      break;
    }
    case "sent-through":
      // The client has accepted all output below `position`, so the NIC can free those bytes.
      nic.sentThrough(entry.session, entry.position);
      return;
    case "seed":
      devices.entropy.seed(entry.seed);
      return;
    case "wall":
      devices.wall.tell(entry.offset, entry.t);
      return;
    case "dr":
      parts.site.serve(entry.request);
      return;
    case "checkpoint":
      throw new GuestFault("a WebAssembly machine takes no checkpoints");
    case "digest":
      // `run` checksums the pages after the entry completes.
      return;
    case "tick":
      if (devices.timerAt === null || devices.timerAt > entry.t) return;
      devices.timerAt = null;
      guest.tick?.();
      break;
    default:
      unreachable(entry);
  }
  // Tells the guest that the entry's input is complete, so it can write, flush and reply.
  guest.settled?.();
  for (const session of nic.takeDropped()) guest.session_reset(session);
}

/** Passes a segment's new bytes to the guest, in pieces that fit its buffer. */
function feed(segment: Segment, { devices, guest, memory }: Parts): void {
  const fresh = devices.nic.receive(segment);
  for (let from = 0; from < fresh.length; ) {
    const capacity = Number(guest.input_capacity());
    if (capacity <= 0) throw new GuestFault("the input buffer has no room");
    const piece = fresh.subarray(from, from + capacity);
    memory.range(Number(guest.input_buffer()), piece.length).set(piece);
    guest.session_data(segment.session, piece.length);
    from += piece.length;
  }
}

/** A stack overflow is a plain RangeError. An import throws GuestFault for an invalid request. */
const isGuestFailure = (error: unknown): error is Error =>
  error instanceof WebAssembly.RuntimeError ||
  error instanceof RangeError ||
  error instanceof GuestFault;
