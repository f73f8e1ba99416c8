/**
 * Decides by their names which requests of a `.http` file are the write, the reads that find it,
 * and the setup that comes first, such as a login. file.ts calls `rolesOf`.
 */
import { mistake } from "./mistake.ts";
import type { Block } from "./syntax.ts";

export const NAMES_HINT = "Name the requests with # @name write and # @name read.";

/** The hint for a name that two requests have, by its start. */
const RENAMING = [
  [
    "setup",
    "Give each a name that starts with setup, such as setup-user and setup-login. They run in the file's order.",
  ],
  ["read", "Give each further read a name that starts with read-, such as read-ledger."],
  ["", "Rename one. A request whose name starts with setup runs once, before the load."],
] as const;

export interface Roles {
  /** The requests of one write, in order. The last one acknowledges it. */
  readonly writes: readonly Block[];
  /** The request named `read`. file.ts adds those named `read-…` that are not needed as setup. */
  readonly reads: readonly Block[];
  /** Requests whose names start with `setup`. file.ts adds those that other requests refer to. */
  readonly setup: readonly Block[];
}

/** In lower case. Without `# @name`, the title is the name. */
export function nameOf({ names, title }: Block): string {
  return (names[0]?.text ?? title).toLowerCase();
}

/** @throws HarnessError BAD_SCENARIO if no request is the write */
export function rolesOf(blocks: readonly Block[], file: string): Roles {
  const [first] = blocks;
  if (first === undefined)
    throw mistake({ at: `${file}:1` }, "the file has no request", NAMES_HINT);
  if (blocks.length === 1) return { writes: [first], reads: [], setup: [] };
  const setup = blocks.filter((block) => nameOf(block).startsWith("setup"));
  const [only, ...more] = blocks.filter((block) => !setup.includes(block));
  // The only request besides the setup is the write, whether or not it has that name.
  if (only !== undefined && more.length === 0) return { writes: [only], reads: [], setup };
  const write = blockNamed(blocks, "write");
  const writes = write === undefined ? blocksNamedLike(blocks, "write") : [write];
  if (writes.length > 0) return { writes, reads: [blockNamed(blocks, "read") ?? []].flat(), setup };
  throw mistake(first.start, `none of the ${blocks.length} requests is named write`, NAMES_HINT);
}

/** Those named `<role>-…` or `<role>_…`, in order. REST Client can refer only to the latter. */
export function blocksNamedLike(
  blocks: readonly Block[],
  role: "write" | "read",
): readonly Block[] {
  return blocks.filter((block) => nameOf(block).replace("_", "-").startsWith(`${role}-`));
}

/**
 * `# @name` takes precedence over a title.
 * @throws HarnessError BAD_SCENARIO if two requests have the name
 */
export function blockNamed(blocks: readonly Block[], name: string): Block | undefined {
  const wanted = name.toLowerCase();
  const named = blocks.filter(({ names }) =>
    names.some(({ text }) => text.toLowerCase() === wanted),
  );
  const [found, second] =
    named.length > 0 ? named : blocks.filter((block) => nameOf(block) === wanted);
  if (second === undefined) return found;
  const [, hint] = RENAMING.find(([role]) => wanted.startsWith(role)) ?? [];
  throw mistake(second.names[0] ?? second.start, `there is already a request named ${name}`, hint);
}
