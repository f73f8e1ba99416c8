/** The result of parsing untrusted input, which never throws. `why` is human-readable. */
export type Parsed<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly why: string };

export const refuse = (why: string): { readonly ok: false; readonly why: string } => ({
  ok: false,
  why,
});
