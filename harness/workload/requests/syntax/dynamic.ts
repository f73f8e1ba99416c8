/**
 * The dynamic variables of `.http` files in VS Code and JetBrains, such as `{{$guid}}`, which have
 * a new value at each use. `drawerOf` returns the function that generates one variable's values.
 */
import { randomInt, randomUUID } from "node:crypto";
import { type Line, mistake } from "./mistake.ts";

const RANGE =
  /^\$random(?:Int\s+(-?\d{1,14})\s+(-?\d{1,14})|\.integer\((-?\d{1,14}),\s*(-?\d{1,14})\))$/;
/** Without a range, as in JetBrains. */
const INTEGER_MAX = 1_000;
const TEXT = /^\$random\.(\w+)\((\d{1,4})\)$/;
const LETTERS = "abcdefghijklmnopqrstuvwxyz";
const ALPHABETS = new Map([
  ["alphabetic", LETTERS],
  ["alphanumeric", `${LETTERS}0123456789`],
  ["hexadecimal", "0123456789abcdef"],
]);
/** Long enough that the addresses of a run do not repeat. */
const MAILBOX_LENGTH = 12;

/** @throws HarnessError BAD_SCENARIO for a variable that is not supported */
export function drawerOf(use: Line): () => string {
  const { text } = use;
  if (/^\$(guid|uuid|random\.uuid)$/.test(text)) return () => randomUUID();
  if (text === "$timestamp") return () => String(Math.floor(Date.now() / 1_000));
  if (/^\$(isoTimestamp|datetime iso8601)$/.test(text)) return () => new Date().toISOString();
  if (text === "$random.email") return () => `${randomText(LETTERS, MAILBOX_LENGTH)}@example.com`;
  if (text === "$randomInt") return () => String(randomInt(INTEGER_MAX));
  const [min = 0, max = 0] = RANGE.exec(text)?.slice(1).filter(Boolean).map(Number) ?? [];
  if (min < max) return () => String(randomInt(min, max));
  const [, kind = "", length] = TEXT.exec(text) ?? [];
  const alphabet = ALPHABETS.get(kind);
  if (alphabet !== undefined) return () => randomText(alphabet, Number(length));
  throw mistake(use, `{{${text}}} is not supported`);
}

function randomText(alphabet: string, length: number): string {
  return Array.from({ length }, () => alphabet.charAt(randomInt(alphabet.length))).join("");
}
