/** Accepts other spellings of an option's allowed values, ignoring case and separators. */

const SWITCH = new Map(Object.entries({ true: "on", yes: "on", false: "off", no: "off" }));

const plain = (text: string): string =>
  text.toLowerCase().replaceAll(/(?<=[a-z])[ _-](?=[a-z])/g, "");

/**
 * The choice that `text` names, such as `read-committed` for `READ COMMITTED` or `off` for `false`.
 * Any other text is returned as it is.
 */
export function choiceNamed(text: string, choices: readonly string[]): string {
  const names = choices.includes(text) ? [] : [plain(text), SWITCH.get(plain(text))];
  return names.flatMap((name) => choices.filter((choice) => plain(choice) === name))[0] ?? text;
}
