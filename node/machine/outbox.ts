/**
 * Collects a guest's network output while it executes a batch of inputs, until the host calls
 * `take`. It also collects receive marks: the stream position up to which each client connection's
 * bytes have arrived.
 *
 * Consecutive sends with the same connection and `OutputStamp` are coalesced, so that the host
 * sends fewer, larger frames.
 */
import type {
  MachineOutput,
  MachineResult,
  ReceiveMark,
  SessionId,
} from "../core/machine/entry.ts";
import type { Chain } from "./chain.ts";

export interface OutputStamp {
  /** The number of the input (log entry) that produced the output. */
  readonly cause: number;
  /** The guest's last flush before the output. The host holds the output until that is durable. */
  readonly barrier: number;
}

/** A savepoint in the outbox, taken before each input. */
export interface OutboxMark {
  readonly outputs: number;
  readonly receives: number;
}

export type Outbox = ReturnType<typeof createOutbox>;

interface OutputInProgress {
  readonly head: Omit<MachineOutput, "bytes">;
  readonly parts: Uint8Array[];
}

const WHATS: readonly MachineOutput["what"][] = ["accept", "data", "fin", "reset"];

export function createOutbox() {
  let outputs: OutputInProgress[] = [];
  let receives: ReceiveMark[] = [];
  let ended: SessionId[] = [];

  return {
    put(output: Omit<MachineOutput, "bytes">): void {
      outputs.push({ head: output, parts: [] });
    },
    /** `bytes` are not to be changed afterwards. */
    putData({ session, position, bytes, cause, barrier }: Omit<MachineOutput, "what">): void {
      const last = outputs.at(-1);
      const isAdjacent =
        last?.head.session === session &&
        last.head.what === "data" &&
        last.head.cause === cause &&
        last.head.barrier === barrier;
      if (isAdjacent) last.parts.push(bytes);
      else {
        outputs.push({ head: { session, position, what: "data", cause, barrier }, parts: [bytes] });
      }
    },
    received(mark: ReceiveMark): void {
      receives.push(mark);
    },
    /** Records that the session was removed from the device. */
    ended(session: SessionId): void {
      ended.push(session);
    },
    mark: (): OutboxMark => ({ outputs: outputs.length, receives: receives.length }),
    /** Discards the outputs and receive marks added after the savepoint. */
    rewind(to: OutboxMark): void {
      outputs.length = to.outputs;
      receives.length = to.receives;
    },
    /** Adds the outputs and receive marks after the savepoint to the running checksum. */
    sumUp(from: OutboxMark, into: Chain): void {
      for (const { head, parts } of outputs.slice(from.outputs)) {
        const { session, position, what, barrier } = head;
        into.add(session);
        into.add(position);
        into.add(WHATS.indexOf(what));
        into.add(barrier);
        for (const part of parts) into.addBytes(part);
      }
      for (const { session, position } of receives.slice(from.receives)) {
        into.add(session);
        into.add(position);
      }
    },
    take(): Pick<MachineResult, "outputs" | "receives" | "ended"> {
      const given = { outputs: outputs.map(finished), receives: lastOfEach(receives), ended };
      outputs = [];
      receives = [];
      ended = [];
      return given;
    },
  };
}

/** Copies, since the receiver may change or transfer them while the session keeps its own. */
function finished({ head, parts }: OutputInProgress): MachineOutput {
  const { session, position, what, cause, barrier } = head;
  return { session, position, what, bytes: joined(parts), cause, barrier };
}

/** Concatenates the parts into a new buffer. */
export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

const lastOfEach = (marks: readonly ReceiveMark[]): readonly ReceiveMark[] => [
  ...new Map(marks.map((mark) => [mark.session, mark])).values(),
];
