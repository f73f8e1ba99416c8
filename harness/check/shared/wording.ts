/** Numbers and names in the checkers' messages. */

/** `12,345`. */
export function grouped(count: number): string {
  return count.toLocaleString("en-US");
}

/** `1 block`, `12,345 blocks`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${grouped(count)} ${count === 1 ? one : many}`;
}

/** `"read", "read-ledger"`. */
export function quotedNames(names: readonly string[]): string {
  return names.map((name) => `"${name}"`).join(", ");
}

export function milliseconds(micros: number): string {
  return (micros / 1_000).toFixed(3);
}
