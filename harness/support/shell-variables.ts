/** The variables of the user's shell that this process has read for a run, which a replay must set. */
import { quoted } from "./command-line.ts";
import { hideSecrets } from "./secrets.ts";

export interface ShellVariable {
  readonly name: string;
  readonly value: string;
  readonly isSecret: boolean;
}

/** Every shell has its own, and another machine's would not work there. */
const OF_EVERY_SHELL = ["HOME", "PATH", "PWD", "USER"];
const ASSIGNABLE = /^[A-Za-z_]\w*$/;

const ofComposeFiles = new Map<string, ShellVariable>();

export function noteComposeVariables(variables: readonly ShellVariable[]): void {
  for (const variable of variables) ofComposeFiles.set(variable.name, variable);
}

export function composeVariables(): readonly ShellVariable[] {
  return [...ofComposeFiles.values()];
}

/**
 * The words to put before a command. A secret, or a value that no line can show, is only named:
 * `NAME=${NAME?}` takes it from the shell, and stops the command if it is not set there.
 */
export function assignmentsOf(variables: readonly ShellVariable[]): readonly string[] {
  const secrets = variables.flatMap(({ name, isSecret }) => (isSecret ? name : []));
  const words = variables
    .filter(({ name }) => ASSIGNABLE.test(name) && !OF_EVERY_SHELL.includes(name))
    .map(({ name, value }) => {
      const isShown =
        !secrets.includes(name) && hideSecrets(value) === value && !/\p{C}/u.test(value);
      return `${name}=${isShown ? quoted(value) : `\${${name}?}`}`;
    });
  return [...new Set(words)].sort();
}
