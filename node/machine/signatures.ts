/**
 * Reads the types of a module's imported and exported functions from its binary format. The
 * WebAssembly API does not expose them, and converts values of a wrong type silently.
 */

const SECTION = { type: 1, import: 2, function: 3, export: 7 } as const;
const HEADER_BYTES = 8;
const FUNCTION = 0;
const FUNCTION_TYPE = 0x60;
const VALUE_TYPES: Readonly<Record<number, string>> = {
  127: "i32",
  126: "i64",
  125: "f32",
  124: "f64",
};

export interface Signature {
  readonly role: "imports" | "exports";
  readonly name: string;
  /** Such as `(i32, i32) -> i64`. */
  readonly type: string;
}

/**
 * Reading of types stops at the first one that is not a function of plain numbers. Functions with
 * that type or a later one are left out.
 *
 * @param wasm a valid module that imports only functions and its memory
 */
export function signaturesOf(wasm: Uint8Array): readonly Signature[] {
  const reader = new Reader(wasm);
  const types: string[] = [];
  const functions: (string | undefined)[] = [];
  const found: Signature[] = [];
  const add = (role: Signature["role"], name: string, type: string | undefined): void => {
    if (type !== undefined) found.push({ role, name, type });
  };
  const readers: Readonly<Record<number, () => boolean>> = {
    [SECTION.type]() {
      const type = readType(reader);
      return type !== null && types.push(type) > 0;
    },
    [SECTION.import]() {
      const [, name, kind] = [reader.text(), reader.text(), reader.number()];
      if (kind === FUNCTION) {
        functions.push(types[reader.number()]);
        add("imports", name, functions.at(-1));
      } else reader.skipLimits();
      return true;
    },
    [SECTION.function]: () => functions.push(types[reader.number()]) > 0,
    [SECTION.export]() {
      const name = reader.text();
      const kind = reader.number();
      const index = reader.number();
      if (kind === FUNCTION) add("exports", name, functions[index]);
      return true;
    },
  };
  while (reader.at < wasm.length) {
    const readItem = readers[reader.number()];
    const end = reader.number() + reader.at;
    for (let left = reader.number(); left > 0 && readItem?.() === true; ) left -= 1;
    reader.at = end;
  }
  return found;
}

function readType(reader: Reader): string | null {
  if (reader.number() !== FUNCTION_TYPE) return null;
  const list = (): readonly (string | undefined)[] =>
    Array.from({ length: reader.number() }, () => VALUE_TYPES[reader.number()]);
  const parameters = list();
  if (parameters.includes(undefined)) return null;
  const results = list();
  if (results.includes(undefined)) return null;
  return `(${parameters.join(", ")})${results.length === 0 ? "" : ` -> ${results.join(", ")}`}`;
}

class Reader {
  at = HEADER_BYTES;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Unsigned LEB128. */
  number(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.at] ?? 0;
      this.at += 1;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  text(): string {
    const length = this.number();
    this.at += length;
    return Buffer.from(this.#bytes.subarray(this.at - length, this.at)).toString();
  }

  skipLimits(): void {
    const hasMaximum = (this.number() & 1) === 1;
    this.number();
    if (hasMaximum) this.number();
  }
}
