/** A client connection to the system under test, on any bed. */

export type Reply =
  | { readonly kind: "simple"; readonly text: string }
  | { readonly kind: "error"; readonly text: string }
  | { readonly kind: "integer"; readonly value: number }
  /** Null: no such key. */
  | { readonly kind: "bulk"; readonly text: string | null }
  | { readonly kind: "array"; readonly items: readonly Reply[] | null };

export type Answer =
  | { readonly kind: "reply"; readonly reply: Reply }
  /** The command may have run, or may still run. */
  | { readonly kind: "lost"; readonly error: string };

export interface Connection {
  isOpen(): boolean;
  /** @param done called once, asynchronously; with `lost` if the connection is not open */
  send(words: readonly string[], done: (answer: Answer) => void): void;
  /** Closes permanently. In-flight commands end immediately as lost. */
  close(): void;
}

export interface ConnectionEvents {
  /** Called after each successful connect. */
  opened?(): void;
}
