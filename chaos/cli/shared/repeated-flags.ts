/** Refuses a second value for a flag that takes one, since it would silently replace the first. */
import { resolve } from "node:path";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { joinGuest, splitGuest } from "../../../harness/guests/compose/read/name.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";

/** Adds one more value to those that a flag has had. */
export type Collector<Values> = (text: string, earlier: Values | undefined) => Values;
export type Pairs = Readonly<Record<string, string>>;

const COLLECTORS = new Set<unknown>();
const HINT = "Give only one.";

/** Only a flag with such a parser may be repeated. */
export function repeatable<Values>(collector: Collector<Values>): Collector<Values> {
  COLLECTORS.add(collector);
  return collector;
}

export const addText: Collector<readonly string[]> = repeatable((text, earlier) => [
  ...(earlier ?? []),
  text,
]);

/** For a flag that takes `name=value`, once for each name. */
export function pairCollector(parse: (text: string) => Pairs): Collector<Pairs> {
  return repeatable((text, earlier = {}) => {
    const added = parse(text);
    for (const [name, value] of Object.entries(added)) {
      if (Object.hasOwn(earlier, name) && earlier[name] !== value)
        throw new UsageError(`${name} is set twice, but takes one value`, HINT);
    }
    return { ...earlier, ...added };
  });
}

/** Call it once the command has all of its options. No value is quoted: it may hold a password. */
export function refuseSecondValues(command: CommandUnknownOpts): void {
  for (const subcommand of command.commands) refuseSecondValues(subcommand);
  for (const option of command.options.filter(({ parseArg }) => !COLLECTORS.has(parseArg))) {
    // Null where an optional value is left out, and undefined for a flag without a value.
    let first: string | null | undefined;
    command.on(`option:${option.name()}`, (text: string | null | undefined) => {
      if (first !== undefined && first !== text) {
        const hint = option.long === "--guest" ? hintForGuests(first ?? "", text ?? "") : HINT;
        throw new UsageError(`${option.long} is given twice, but takes one value`, hint);
      }
      first = text;
    });
  }
}

/** Two selections from one compose file were meant as a list. */
function hintForGuests(firstText: string, secondText: string): string {
  const first = splitGuest(firstText);
  const second = splitGuest(secondText);
  if (first.file === "" || resolve(first.file) !== resolve(second.file)) return HINT;
  const isWhole = first.listed.length === 0 || second.listed.length === 0;
  const listed = isWhole ? [] : [...new Set([...first.listed, ...second.listed])];
  return `Use --guest ${joinGuest(first.file, listed)}.`;
}
