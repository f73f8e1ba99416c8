/**
 * The command reference: the `--help` of every command, as a terminal of 80 columns shows it. A flag
 * that several commands describe in the same words is described once.
 */

import { EXIT_HELP } from "../../../chaos/cli/shared/shell.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { commandHere } from "../../chaos/cli/here.ts";
import { blocks, code, fenced, table } from "./markdown.ts";

interface Help {
  readonly command: string;
  readonly text: string;
}

/** A flag's entry, with the lines that continue it. */
const FLAG = /^ {2}(-\S+(?: \S+)*) {2,}(.*\n(?: {6,}.*\n)*)/gm;
const HELP_FLAG = /^ {2}-h, --help .*\n/m;
const EMPTY_GROUP = /^\S.*:\n(?:\n|$(?!.))/gm;

export async function cliReference(): Promise<string> {
  const [root, ...helps] = await helpsBelow([]);
  const flags = helps.flatMap(({ command, text }) =>
    [...text.replace(HELP_FLAG, "").matchAll(FLAG)].map(([entry, term = "", meaning = ""]) => {
      return { command, entry, term, meaning: meaning.trim().replaceAll(/\s+/g, " ") };
    }),
  );
  const shared = [...groupBy(flags, ({ term, meaning }) => `${term} ${meaning}`)]
    .sort(([left], [right]) => left.localeCompare(right, "en"))
    .map(([, uses]) => uses)
    .filter((uses) => uses.length > 1);
  const sections = helps.flatMap(({ command, text }) => {
    const own = shared.flat().filter((flag) => flag.command === command);
    const omitted = [HELP_FLAG, EXIT_HELP, ...own.map(({ entry }) => entry), EMPTY_GROUP];
    const rest = omitted.reduce<string>((left, part) => left.replace(part, ""), text);
    const names = own.map(({ term }) => code(term.replace(/ [<[].*/, "")));
    return [
      `## ${code(`faultline ${command}`)}`,
      fenced("text", rest),
      ...(own.length === 0 ? [] : [`[Shared flags](#shared-flags): ${names.join(", ")}.`]),
    ];
  });
  const rows = shared.map((uses) => [
    code(uses[0]?.term ?? ""),
    uses[0]?.meaning.replaceAll("<", "&lt;") ?? "",
    uses.map(({ command }) => command).join(", "),
  ]);
  return blocks(
    "## `faultline`",
    fenced("text", root?.text ?? ""),
    "## Shared flags",
    table(["Flag", "Meaning", "Commands"], rows),
    ...sections,
  );
}

async function helpsBelow(words: readonly string[]): Promise<readonly Help[]> {
  const { status, out, err } = await commandHere(process.cwd(), ...words, "--help");
  if (status !== 0) throw new Error(`${words.join(" ")} --help: ${err}`);
  const helps: Help[] = [{ command: words.join(" "), text: out }];
  for (const name of subcommandsIn(out)) helps.push(...(await helpsBelow([...words, name])));
  return helps;
}

function subcommandsIn(help: string): readonly string[] {
  if (!/^Usage: .*\[command\]/.test(help)) return [];
  const names = [...help.matchAll(/^ {2}([a-z][a-z-]*) /gm)].map(([, name = ""]) => name);
  return names.filter((name) => name !== "help" && name !== "faultline");
}
