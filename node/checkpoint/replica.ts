/**
 * The machine that both hosts run for a checkpointed VM. It executes no guest code. It keeps the
 * clients' input and applies checkpoints, which is deterministic, so the lockstep protocol carries
 * it unchanged. A guest's writes and replies exist only as the results of a whole checkpoint.
 *
 * feeder.ts puts the checkpoints into the log. Rule numbers refer to
 * docs/internals/protocol/checkpoints.md.
 */
import { deserialize, serialize } from "node:v8";
import { sumOfBlock } from "../core/block-sum.ts";
import type {
  ChainSum,
  Entry,
  GuestWrite,
  MachineResult,
  MachineSpec,
  ReceiveMark,
  RestoredMachine,
  SessionId,
} from "../core/machine/entry.ts";
import { CHAIN_EVERY, type Chain, type ChainState, createChain } from "../machine/chain.ts";
import { createNic, type Nic, type NicCopy, untaken } from "../machine/nic.ts";
import { createOutbox, type OutputStamp } from "../machine/outbox.ts";
import { type ClientStream, consume, endOf, openedStream } from "./client-stream.ts";
import { Memory } from "./memory.ts";
import { type GuestPhase, isShutdown, type Piece, parsePiece } from "./pieces.ts";

/** Input beyond this backlog is not acknowledged, so the switch stops reading from the client. */
const BACKLOG_BYTES = 256 * 1_024;
/** Pages that each `digest` entry compares between the hosts. */
const DIGEST_PAGES = 64;
const PART_BYTES = 256 * 1_024;

export interface ReplicaSpec extends Pick<MachineSpec, "volumes" | "isEachSummed"> {
  /** The size of the memory, in pages of 4 KiB. */
  readonly pages: number;
}

/** Everything but the memory and the network card. */
class Registers {
  exec = 0;
  time = 0;
  lastWrite = 0;
  flushes = 0;
  /** How many checkpoints and pieces the log has held. */
  checkpoints = 0;
  pieces = 0;
  phase: GuestPhase = "starting";
  /** From then on the VM keeps its address, also while it reboots or is off. */
  hasServed = false;
  /** The shutdowns since it last served. */
  reboots = 0;
  /** The pieces of a checkpoint that has not ended. */
  partial: Piece[] = [];
  readonly streams = new Map<SessionId, ClientStream>();
  /** The log since entry `copyAfter` holds the memory below page `copiedTo`. */
  copyAfter = 0;
  copiedTo: number;
  digestFrom = 0;

  constructor(pages: number) {
    this.copiedTo = pages;
  }
}

interface Snapshot {
  readonly registers: Registers;
  readonly nic: NicCopy;
  readonly chain: ChainState;
}

export class Replica {
  readonly memory: Memory;
  readonly #spec: ReplicaSpec;
  readonly #registers: Registers;
  readonly #outbox = createOutbox();
  readonly #nic: Nic;
  readonly #chain: Chain;
  readonly #writes: GuestWrite[] = [];
  #failure: string | null = null;
  #frozen: Uint8Array = new Uint8Array(0);

  /** @param parts a snapshot. The memory is then blank until the log has brought its copy. */
  constructor(spec: ReplicaSpec, parts?: readonly Uint8Array[]) {
    const snapshot = parts && (deserialize(Buffer.concat(parts)) as Snapshot);
    this.#spec = spec;
    this.memory = new Memory(spec.pages);
    this.#registers = snapshot?.registers ?? new Registers(spec.pages);
    this.#nic = createNic(this.#outbox, snapshot?.nic ?? { sessions: [], dropped: [] });
    this.#chain = createChain(snapshot?.chain ?? [1, 1]);
  }

  get registers(): Readonly<Registers> {
    return this.#registers;
  }

  /** What the host needs of a machine that was built from a snapshot. */
  get restored(): RestoredMachine {
    const { exec, time, lastWrite, flushes } = this.#registers;
    const { sessions } = this.#nic.copy();
    const outputs = untaken(sessions, this.#stamp);
    const receives = sessions.map(({ id, nextReceive }) =>
      this.#withinBacklog({ session: id, position: nextReceive }),
    );
    return { exec, time, lastWrite, flushes, timerAt: null, outputs, receives };
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** The next run reports a trap. */
  fail(why: string): void {
    this.#failure ??= why;
  }

  run(entries: readonly Entry[]): MachineResult {
    const chains: ChainSum[] = [];
    for (const entry of entries) {
      if (!this.#execute(entry)) break;
      const isSummed = this.#spec.isEachSummed === true || entry.i % CHAIN_EVERY === 0;
      if (isSummed || entry === entries.at(-1)) chains.push({ i: entry.i, sum: this.#chain.sum() });
    }
    const { exec, flushes, hasServed, copyAfter, copiedTo } = this.#registers;
    const { outputs, receives, ended } = this.#outbox.take();
    const isEnded = ({ session }: ReceiveMark): boolean => ended.includes(session);
    return {
      exec,
      writes: this.#writes.splice(0),
      flushes,
      outputs,
      receives: receives.map((mark) => (isEnded(mark) ? mark : this.#withinBacklog(mark))),
      ended,
      timerAt: null,
      trap: this.#failure === null ? null : { at: exec + 1, why: this.#failure },
      chains,
      pages: [],
      isStarting: !hasServed,
      loggedCopy: { after: copyAfter, pagesLeft: this.memory.pages - copiedTo },
    };
  }

  /** Takes a snapshot without the memory, and begins a new copy of that in the log. */
  freeze(): void {
    const registers = this.#registers;
    registers.copyAfter = registers.exec;
    registers.copiedTo = 0;
    const snapshot: Snapshot = { registers, nic: this.#nic.copy(), chain: this.#chain.state() };
    this.#frozen = serialize(snapshot);
  }

  readFrozen(): Uint8Array | null {
    const part = this.#frozen.subarray(0, PART_BYTES);
    this.#frozen = part.length === 0 ? new Uint8Array(0) : this.#frozen.subarray(PART_BYTES);
    return part.length === 0 ? null : part;
  }

  get #stamp(): OutputStamp {
    return { cause: this.#registers.exec, barrier: this.#registers.flushes };
  }

  #withinBacklog({ session, position }: ReceiveMark): ReceiveMark {
    const from = this.#registers.streams.get(session)?.from ?? position;
    return { session, position: Math.min(position, from + BACKLOG_BYTES) };
  }

  /** Returns false if the machine has failed. */
  #execute(entry: Entry): boolean {
    if (this.#failure !== null) return false;
    const before = this.#outbox.mark();
    this.#registers.exec = entry.i;
    this.#registers.time = entry.t;
    try {
      this.#perform(entry);
    } catch (error: unknown) {
      if (!(error instanceof RangeError)) throw error;
      this.#registers.exec -= 1;
      this.fail(`a damaged checkpoint: ${error.message}`);
      return false;
    }
    this.#outbox.sumUp(before, this.#chain);
    return true;
  }

  #perform(entry: Entry): void {
    const registers = this.#registers;
    if (entry.kind === "checkpoint") this.#takePiece(parsePiece(entry.bytes));
    else if (entry.kind === "session") this.#takeSessionEntry(entry);
    else if (entry.kind === "input") {
      for (const segment of entry.segments) {
        const fresh = this.#nic.receive(segment);
        const stream = registers.streams.get(segment.session);
        if (stream !== undefined) stream.bytes = Buffer.concat([stream.bytes, fresh]);
      }
    } else if (entry.kind === "sent-through") {
      this.#nic.sentThrough(entry.session, entry.position);
      const stream = registers.streams.get(entry.session);
      if (stream !== undefined) stream.delivered = Math.max(stream.delivered, entry.position);
    } else if (entry.kind === "digest") {
      const { sum, next } = this.memory.checksumFrom(registers.digestFrom, DIGEST_PAGES);
      registers.digestFrom = next;
      this.#chain.add(sum);
    }
  }

  #takeSessionEntry({ session, what }: Entry & { readonly kind: "session" }): void {
    const { streams, phase, hasServed } = this.#registers;
    const stream = streams.get(session);
    if (what === "open" && this.#nic.open(session, this.#stamp)) {
      if (hasServed && phase !== "serving") this.#nic.reset(session, this.#stamp);
      else streams.set(session, openedStream());
    }
    if (what === "fin" && this.#nic.receiveFin(session) && stream !== undefined)
      stream.isFinished = true;
    if (what === "reset" && this.#nic.receiveReset(session)) streams.delete(session);
  }

  /** Applies a checkpoint only whole, and only onto its predecessor (rule CP4). */
  #takePiece(piece: Piece): void {
    const registers = this.#registers;
    registers.pieces += 1;
    if (piece.kind === "copy") {
      this.memory.apply(piece.change);
      // A piece that was made for an earlier join may be logged after the snapshot of this one.
      if (piece.from === registers.copiedTo) registers.copiedTo = piece.to;
      return;
    }
    if (piece.kind === "memory") this.memory.reserve(piece.change);
    // A former active host may have logged a part of a checkpoint.
    if (piece.kind === "begin") registers.partial = [];
    registers.partial.push(piece);
    if (piece.kind !== "end") return;
    const [first, ...rest] = registers.partial.splice(0);
    if (first?.kind !== "begin" || first.after !== registers.checkpoints)
      throw new RangeError(`it does not follow checkpoint ${registers.checkpoints}`);
    for (const each of rest) this.#apply(each);
    registers.checkpoints += 1;
  }

  #apply(piece: Piece): void {
    if (piece.kind === "memory") this.memory.apply(piece.change);
    else if (piece.kind === "write") this.#write(piece.lba, new Uint8Array(piece.data));
    else if (piece.kind === "flush") this.#registers.flushes += 1;
    else if (piece.kind === "data")
      this.#nic.send(piece.session, new Uint8Array(piece.bytes), this.#stamp);
    else if (piece.kind === "fin") this.#nic.close(piece.session, this.#stamp);
    else if (piece.kind === "consumed") this.#consume(piece.session, piece.position);
    else if (piece.kind === "end") this.#enter(piece.phase);
    else if (piece.kind === "reset" || piece.kind === "closed")
      this.#endStream(piece.session, piece.kind);
  }

  #enter(phase: GuestPhase): void {
    const registers = this.#registers;
    registers.phase = phase;
    if (phase === "serving") {
      registers.hasServed = true;
      registers.reboots = 0;
    }
    if (!isShutdown(phase)) return;
    registers.reboots += 1;
    this.memory.clear();
    // The next boot must get no request of this one (rule CP9). A reset could cut off a last reply.
    for (const { id, isSendFinished } of this.#nic.copy().sessions)
      this.#endStream(id, isSendFinished ? "closed" : "reset");
    registers.streams.clear();
  }

  #endStream(session: SessionId, how: "reset" | "closed"): void {
    this.#consume(session, Number.POSITIVE_INFINITY);
    this.#registers.streams.delete(session);
    if (how === "reset") this.#nic.reset(session, this.#stamp);
  }

  #write(lba: number, data: Uint8Array): void {
    const registers = this.#registers;
    const volume = this.#spec.volumes[0]?.id ?? 0;
    registers.lastWrite += 1;
    const { lastWrite: number, flushes, exec: cause } = registers;
    this.#writes.push({
      number,
      epoch: flushes + 1,
      cause,
      volume,
      lba,
      data,
      sum: sumOfBlock(data),
    });
  }

  #consume(session: SessionId, position: number): void {
    const stream = this.#registers.streams.get(session);
    if (stream === undefined) return;
    const wasHeldBack = endOf(stream) > stream.from + BACKLOG_BYTES;
    consume(stream, position);
    if (wasHeldBack) this.#outbox.received({ session, position: endOf(stream) });
  }
}
