/**
 * Decides what becomes of the requests of a `.http` file that are not sent. A run would pass
 * without them, so one that looks like a part of the test is refused.
 */
import { distance } from "fastest-levenshtein";
import { CHECKING, isComment, isNearly } from "./directives.ts";
import { type Line, mistake } from "./mistake.ts";
import { NAMES_HINT, nameOf, type Roles } from "./roles.ts";
import { type Block, isCommand } from "./syntax.ts";

/** Two swapped letters are two edits. */
const TYPO_EDITS_MAX = 2;
const ID = /\{\{\s*%?id\s*\}\}/;
/** The first word of `read mail`, `readMail` or `read2`, and the rest. */
const WORDS = /^[^a-zA-Z]*([A-Z]?[a-z]+|[A-Z]+)[\W_]*(.*)/;
const REMOVE = "If it is no part of the test, move it to another file.";

/**
 * @param roles with all reads that are sent
 * @throws HarnessError BAD_SCENARIO
 */
export function refuseMeant(ignored: readonly Block[], roles: Roles, sendsId: boolean): void {
  const hasRead = roles.reads.length > 0;
  const hasSteps = roles.writes.every((block) => /^write[-_]/.test(nameOf(block)));
  for (const block of ignored) {
    if (!hasRead && sendsId) refuseMisspeltRead(block);
    refuseNearName(block, "read");
    if (hasSteps) refuseNearName(block, "write");
    const hint = `Name it read, or read-… if there are several. ${REMOVE}`;
    const directive = block.directives.find(({ name }) => CHECKING.includes(name));
    if (directive !== undefined)
      throw mistake(directive, `the request of this @${directive.name} would be ignored`, hint);
    // No editor sends a command, so it is meant for the test.
    if (isCommand(block)) {
      const names = `Name it read-… or, for an EXEC, setup-…. ${REMOVE}`;
      throw mistake(block.start, "this command would be ignored", names);
    }
    if (!hasRead && usesId(block))
      throw mistake(block.start, "this request uses {{id}}, but would be ignored", hint);
  }
}

const usesId = ({ start, rest }: Block): boolean =>
  [start, ...rest].some((line) => !isComment(line) && ID.test(line.text));

const placeOfName = ({ names, start }: Block): Line => names[0] ?? start;

function refuseMisspeltRead(block: Block): void {
  if (distance(nameOf(block), "read") > TYPO_EDITS_MAX) return;
  const why = `no request is named read, but one is named "${nameOf(block)}"`;
  throw mistake(placeOfName(block), why, NAMES_HINT);
}

function refuseNearName(block: Block, role: "read" | "write"): void {
  const given = block.names[0]?.text ?? block.title;
  const [, first = "", rest = ""] = WORDS.exec(given) ?? [];
  const word = first.toLowerCase();
  // A health check is often named `ready`. With another first letter, `head` is another word.
  const isOtherWord = word === "ready" || (word !== role && word.slice(1) === role.slice(1));
  // So is the start of a title such as "Real-time stats".
  const isProse = word !== role && /\s/.test(given) && !usesId(block);
  if (isOtherWord || isProse || !isNearly(word, role)) return;
  const name = `${role}-${rest.toLowerCase().replace(/\W+/g, "-") || "…"}`;
  const hint = `To send it, name it ${name}. ${REMOVE}`;
  throw mistake(placeOfName(block), `the request "${given}" would be ignored`, hint);
}

export function noteOnIgnored(ignored: readonly Block[]): string | undefined {
  const [first] = ignored;
  if (first === undefined) return undefined;
  const why = "not named write, read or setup, and not referred to";
  const lines = ignored.map(({ start }) => start.at.split(":").at(-1));
  const several = `${ignored.length} requests are ignored (lines ${lines.join(", ")})`;
  return `${first.start.at}: ${ignored.length === 1 ? "this request is ignored" : several}: ${why}`;
}
