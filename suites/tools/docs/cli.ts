/** The command reference: the `--help` of every command, as a terminal of 80 columns shows it. */
import { commandHere } from "../../chaos/cli/here.ts";
import { blocks, code, fenced } from "./markdown.ts";

export async function cliReference(words: readonly string[] = []): Promise<string> {
  const { status, out, err } = await commandHere(process.cwd(), ...words, "--help");
  if (status !== 0) throw new Error(`${words.join(" ")} --help: ${err}`);
  const parts = [`## ${code(["faultline", ...words].join(" "))}`, fenced("text", out)];
  for (const name of subcommandsIn(out)) parts.push(await cliReference([...words, name]));
  return blocks(...parts);
}

function subcommandsIn(help: string): readonly string[] {
  if (!/^Usage: .*\[command\]/.test(help)) return [];
  const names = [...help.matchAll(/^ {2}([a-z][a-z-]*) /gm)].map(([, name = ""]) => name);
  return names.filter((name) => name !== "help" && name !== "faultline");
}
