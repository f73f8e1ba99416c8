/**
 * One boot of a simulated native program, on the real `MirroredVolume` and `LeaseGate`. Like a real
 * one it executes between its host's runs, and goes on while that host hangs. A freeze stops only
 * its writes, so the gate alone must fence it.
 *
 * Beyond the gate, the host's frames carry the clients' bytes across the simulated links.
 */
import type { NbdDevice } from "../../../../node/block/nbd-server.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type {
  Entry,
  MachineResult,
  Segment,
  SessionId,
} from "../../../../node/core/machine/entry.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { createNic } from "../../../../node/machine/nic.ts";
import { createOutbox } from "../../../../node/machine/outbox.ts";
import type { GuestProgram, ProgramBoot } from "../../../../node/native/program.ts";
import { MirroredVolume } from "../../../../node/native/volume.ts";
import type { LeaseGate } from "../../../../node/route/lease-gate.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import type { World } from "../../../bed/sim/world.ts";
import {
  createReplyDecoder,
  type Reply,
  type ReplyDecoder,
} from "../../../workload/clients/resp.ts";
import { ErraticHabits } from "./erratic.ts";
import { STORE_BLOCKS, UncachedStore } from "./uncached-store.ts";
import { type ProgramWatch, watchedDevice } from "./watched-device.ts";

export interface ProgramOptions extends ProgramBoot {
  readonly clock: World["clock"];
  readonly draws: Draws;
  readonly gate: LeaseGate;
  readonly watch: ProgramWatch;
  readonly isErratic: boolean;
  readonly reportNotStarted: (why: string) => void;
}

interface Client {
  readonly decoder: ReplyDecoder;
  /** In the order of the requests. `text` is null until the command has ended. */
  readonly replies: { text: string | null }[];
}

const DEVICE_US = 60;
const START_US = { min: 3_000, max: 7_000 } as const;
const EXIT_US = 2_000;
/** Some reads take longer than a lease, so that replies also arrive at a closed gate. */
const SLOW_READ = { perMille: 100, maxUs: 500_000 } as const;
/** Some writes are read back with their neighbours while they are still in flight. */
const READ_AHEAD = { perMille: 250, maxUs: 2_000, blocks: 3 } as const;
/** Some reads and flushes are followed by a flush with nothing new, as in a group commit. */
const EMPTY_FLUSH = { perMille: 150, maxUs: 2_000 } as const;

export class SimProgram implements GuestProgram {
  readonly #options: ProgramOptions;
  readonly volume: MirroredVolume;
  readonly #store: UncachedStore;
  readonly #habits: ErraticHabits | null;
  readonly #gate: LeaseGate;
  readonly #outbox = createOutbox();
  readonly #nic = createNic(this.#outbox, { sessions: [], dropped: [] });
  readonly #clients = new Map<SessionId, Client>();
  /** Replies that have passed the gate, for the next run. */
  readonly #passed: { readonly session: SessionId; readonly text: string }[] = [];
  #isWoken = false;
  #isFrozen = false;
  #phase: "starting" | "serving" | "ended" = "starting";
  #failure: string | null = null;

  constructor(options: ProgramOptions) {
    const { draws } = options;
    const later = (act: () => void): void => this.#after(draws.between(1, DEVICE_US), act);
    this.#options = options;
    this.volume = new MirroredVolume(options.shape, options.stored, () => this.wake());
    const device = watchedDevice(this.volume, options.watch, later);
    this.#store = new UncachedStore(this.#withEmptyFlushes(this.#withReadAhead(device)));
    this.#habits = options.isErratic ? new ErraticHabits(device, draws, options.watch) : null;
    this.#gate = options.gate;
  }

  get isServing(): boolean {
    return this.#phase === "serving";
  }

  start(): void {
    this.#after(this.#options.draws.between(START_US.min, START_US.max), () => {
      if (this.#habits === null) this.#endStart(null);
      else this.#habits.recover((failure) => this.#endStart(failure));
    });
  }

  #endStart(failure: string | null): void {
    if (failure === null) {
      this.#phase = "serving";
      this.wake();
      return;
    }
    this.#options.reportNotStarted(failure);
    this.fail(failure);
  }

  run(entries: readonly Entry[]): MachineResult {
    const exec = entries.at(-1)?.i ?? 0;
    const trap = this.#failure === null ? null : { at: exec, why: this.#failure };
    this.#isWoken = false;
    for (const entry of entries) this.#take(entry);
    // The program has waited for its flushes itself.
    for (const { session, text } of this.#passed.splice(0))
      this.#nic.send(session, new Uint8Array(Buffer.from(text, "latin1")), {
        cause: exec,
        barrier: 0,
      });
    const writes = trap === null && !this.#isFrozen ? this.volume.take(exec) : [];
    const { flushes } = this.volume;
    return {
      exec,
      writes,
      flushes,
      ...this.#outbox.take(),
      timerAt: null,
      trap,
      chains: [],
      pages: [],
      isStarting: !this.isServing,
    };
  }

  settle(completed: number): void {
    this.volume.settle(completed);
  }

  setFrozen(isFrozen: boolean): void {
    if (!isFrozen) this.#options.watch.allowedToRun();
    if (this.#isFrozen && !isFrozen) this.wake();
    this.#isFrozen = isFrozen;
  }

  flush(done: () => void): void {
    this.volume.flush(done);
  }

  fail(why: string): void {
    this.#failure ??= why;
    this.#end();
    this.wake();
  }

  stop(done: () => void): void {
    this.#end();
    this.#options.clock.after(this.#options.draws.below(EXIT_US), done);
  }

  #end(): void {
    this.#phase = "ended";
    this.#options.revokeRoute();
    this.#gate.clear();
  }

  #take(entry: Entry): void {
    if (entry.kind === "input") for (const segment of entry.segments) this.#receive(segment);
    if (entry.kind === "sent-through") this.#nic.sentThrough(entry.session, entry.position);
    if (entry.kind !== "session") return;
    const { session, what } = entry;
    const stamp = { cause: entry.i, barrier: 0 };
    if (what === "open" && this.#nic.open(session, stamp))
      this.#clients.set(session, { decoder: createReplyDecoder(), replies: [] });
    if (what === "fin" && this.#nic.receiveFin(session)) this.#nic.close(session, stamp);
    if (what === "reset") this.#nic.receiveReset(session);
    if (what !== "open") this.#clients.delete(session);
  }

  #receive(segment: Segment): void {
    const { session } = segment;
    const client = this.#clients.get(session);
    if (client === undefined) return;
    const requests = client.decoder.push(this.#nic.receive(segment));
    invariant(requests.ok, "simulated clients speak the Redis protocol");
    for (const request of requests.value)
      this.#gate.admit(() => this.#serve(session, client, wordsOf(request)));
  }

  #serve(session: SessionId, client: Client, words: readonly string[]): void {
    const { draws } = this.#options;
    const reply: Client["replies"][number] = { text: null };
    client.replies.push(reply);
    const finish = (text: string): void => {
      reply.text = text;
      this.#sendFinished(session, client);
      this.#habits?.scratchSometimes();
    };
    const isSlow =
      words[0] === "GET" && client.replies.length === 1 && draws.chance(SLOW_READ.perMille);
    const delayed = (text: string): void =>
      this.#after(draws.below(SLOW_READ.maxUs), () => finish(text));
    // The host must have the result of this run before it gets another read.
    this.#after(1, () => this.#store.execute(words, isSlow ? delayed : finish));
  }

  #sendFinished(session: SessionId, { replies }: Client): void {
    for (let next = replies[0]; typeof next?.text === "string"; next = replies[0]) {
      const { text } = next;
      replies.shift();
      this.#gate.admitReply(() => {
        this.#options.watch.replied();
        this.#passed.push({ session, text });
        this.wake();
      });
    }
  }

  #withReadAhead(device: NbdDevice): NbdDevice {
    const { draws } = this.#options;
    const write: NbdDevice["write"] = (offset, bytes, done) => {
      device.write(offset, bytes, done);
      if (!draws.chance(READ_AHEAD.perMille)) return;
      const first = Math.floor(offset / BLOCK_SIZE);
      const count = Math.min(READ_AHEAD.blocks, STORE_BLOCKS - first);
      const read = (): void => device.read(first * BLOCK_SIZE, count * BLOCK_SIZE, () => undefined);
      this.#after(draws.below(READ_AHEAD.maxUs), read);
    };
    return { ...device, write };
  }

  /** The store then relies on the second flush alone, while the first may still be under way. */
  #withEmptyFlushes(device: NbdDevice): NbdDevice {
    const { draws } = this.#options;
    const read: NbdDevice["read"] = (offset, length, done) =>
      device.read(offset, length, (bytes) => {
        if (draws.chance(EMPTY_FLUSH.perMille)) device.flush(() => done(bytes));
        else done(bytes);
      });
    const flush: NbdDevice["flush"] = (done) => {
      if (!draws.chance(EMPTY_FLUSH.perMille)) return device.flush(done);
      device.flush(() => undefined);
      return this.#after(draws.below(EMPTY_FLUSH.maxUs), () => device.flush(done));
    };
    return { ...device, read, flush };
  }

  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#options.wake();
  }

  #after(delayUs: number, act: () => void): void {
    this.#options.clock.after(delayUs, () => {
      if (this.#phase !== "ended") act();
    });
  }
}

function wordsOf(request: Reply): readonly string[] {
  const items = request.kind === "array" ? (request.items ?? []) : [];
  return items.map((item) => (item.kind === "bulk" ? (item.text ?? "") : ""));
}
