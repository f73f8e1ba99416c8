/**
 * Packs a batch of VM inputs (entries), and the result of executing it, for `postMessage` between a
 * host and its VM's thread. Structured cloning has a cost per object and buffer, which exceeds the
 * guest's own work. So the values that every request causes go into one buffer, and only rare
 * values travel as objects.
 */
import type { Entry, MachineOutput, MachineResult } from "../../../core/machine/entry.ts";

export interface Packed {
  /** Doubles, the first of which is their count, followed by byte strings. */
  readonly buffer: ArrayBuffer;
  readonly rare: readonly unknown[];
}

const ENTRY = { input: 0, sentThrough: 1, rare: 2 } as const;
const OUTPUTS: readonly MachineOutput["what"][] = ["accept", "data", "fin", "reset"];

export function packEntries(entries: readonly Entry[]): Packed {
  const numbers = [0, entries.length];
  const strings: Uint8Array[] = [];
  const rare: Entry[] = [];
  for (const entry of entries) {
    if (entry.kind === "input") {
      numbers.push(ENTRY.input, entry.i, entry.t, entry.segments.length);
      for (const { session, position, bytes } of entry.segments) {
        numbers.push(session, position, bytes.length);
        strings.push(bytes);
      }
    } else if (entry.kind === "sent-through") {
      numbers.push(ENTRY.sentThrough, entry.i, entry.t, entry.session, entry.position);
    } else {
      numbers.push(ENTRY.rare, rare.push(entry) - 1);
    }
  }
  return { buffer: join(numbers, strings), rare };
}

export function unpackEntries({ buffer, rare }: Packed): readonly Entry[] {
  const reader = new Reader(buffer);
  return reader.list((): Entry => {
    const code = reader.number();
    if (code === ENTRY.rare) return rare[reader.number()] as Entry;
    const i = reader.number();
    const t = reader.number();
    if (code === ENTRY.sentThrough) {
      return { kind: "sent-through", i, t, session: reader.number(), position: reader.number() };
    }
    const segments = reader.list(() => ({
      session: reader.number(),
      position: reader.number(),
      bytes: reader.bytes(),
    }));
    return { kind: "input", i, t, segments };
  });
}

export function packResult(result: MachineResult): Packed {
  const { writes, outputs, receives, chains, ...rest } = result;
  const numbers = [0, writes.length];
  const strings: Uint8Array[] = [];
  for (const { number, epoch, cause, volume, lba, data, sum } of writes) {
    numbers.push(number, epoch, cause, volume, lba, data.length, sum);
    strings.push(data);
  }
  numbers.push(outputs.length);
  for (const { session, position, what, bytes, cause, barrier } of outputs) {
    numbers.push(session, position, OUTPUTS.indexOf(what), bytes.length, cause, barrier);
    strings.push(bytes);
  }
  numbers.push(receives.length);
  for (const { session, position } of receives) numbers.push(session, position);
  numbers.push(chains.length);
  for (const { i, sum } of chains) numbers.push(i, sum);
  return { buffer: join(numbers, strings), rare: [rest] };
}

export function unpackResult({ buffer, rare }: Packed): MachineResult {
  const reader = new Reader(buffer);
  const result = rare[0] as { -readonly [Key in keyof MachineResult]: MachineResult[Key] };
  result.writes = reader.list(() => ({
    number: reader.number(),
    epoch: reader.number(),
    cause: reader.number(),
    volume: reader.number(),
    lba: reader.number(),
    data: reader.bytes(),
    sum: reader.number(),
  }));
  result.outputs = reader.list(() => ({
    session: reader.number(),
    position: reader.number(),
    what: OUTPUTS[reader.number()] ?? "reset",
    bytes: reader.bytes(),
    cause: reader.number(),
    barrier: reader.number(),
  }));
  result.receives = reader.list(() => ({ session: reader.number(), position: reader.number() }));
  result.chains = reader.list(() => ({ i: reader.number(), sum: reader.number() }));
  return result;
}

function join(numbers: number[], strings: readonly Uint8Array[]): ArrayBuffer {
  numbers[0] = numbers.length;
  let at = numbers.length * Float64Array.BYTES_PER_ELEMENT;
  const buffer = new ArrayBuffer(strings.reduce((size, { length }) => size + length, at));
  new Float64Array(buffer, 0, numbers.length).set(numbers);
  const bytes = new Uint8Array(buffer);
  for (const string of strings) {
    bytes.set(string, at);
    at += string.length;
  }
  return buffer;
}

class Reader {
  readonly #buffer: ArrayBuffer;
  readonly #numbers: Float64Array;
  #index = 0;
  #offset: number;

  constructor(buffer: ArrayBuffer) {
    this.#buffer = buffer;
    const size = Float64Array.BYTES_PER_ELEMENT;
    this.#numbers = new Float64Array(buffer, 0, Math.floor(buffer.byteLength / size));
    this.#offset = this.number() * size;
  }

  number(): number {
    const value = this.#numbers[this.#index] ?? 0;
    this.#index += 1;
    // V8 would box a double in every object that it is stored in, even a whole one.
    return (value | 0) === value ? value | 0 : value;
  }

  /** A view of the buffer. */
  bytes(): Uint8Array {
    const view = new Uint8Array(this.#buffer, this.#offset, this.number());
    this.#offset += view.length;
    return view;
  }

  list<Item>(readItem: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.number(); left > 0; left -= 1) items.push(readItem());
    return items;
  }
}
