/** The result of parsing untrusted input, which never throws. `why` is human-readable. */
export type Parsed<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly why: string };

export const refuse = (why: string): { readonly ok: false; readonly why: string } => ({
  ok: false,
  why,
});

/** Undefined for invalid JSON. The parser's message is dropped, since it quotes the text. */
export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export function mapParsed<From, To>(parsed: Parsed<From>, map: (value: From) => To): Parsed<To> {
  return parsed.ok ? { ok: true, value: map(parsed.value) } : parsed;
}
