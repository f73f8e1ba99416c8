/** Flags that choose the system under test. */
import { InvalidArgumentError } from "@commander-js/extra-typings";

type Options = Readonly<Record<string, string>>;

export const SYSTEM = [
  "--system <name|file>",
  "system to test (see `list`), an adapter or a compose file",
] as const;
export const GUEST = ["--guest <name|file>", "what the VM runs (see `list`; default: kv)"] as const;
export const OPTION = [
  "--option <name=value>",
  "an option of that system; repeatable",
  addOption,
] as const;

export const SITE = [
  "--site <site=services>",
  "place a compose file's services at a, b or third",
  (text: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), text],
] as const;

export function addOption(text: string, earlier: Options | undefined): Options {
  const [, name, value = ""] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name === undefined) throw new InvalidArgumentError("Write it as name=value.");
  return { ...earlier, [name]: value };
}
