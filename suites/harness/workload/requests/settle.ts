/** Runs an application with its first request file, and then with the lines that this run prints. */
import { type proved, withLinesOf } from "./shop.ts";

export type Checks = Awaited<ReturnType<Awaited<ReturnType<typeof proved>>["judge"]>>;

/** The checks that do not pass, such as `durability fail`. */
export function troublesOf(checks: Checks): string[] {
  const { durability, atomicity, duplicates, consistency, reads, retries } = checks;
  return Object.entries({ durability, atomicity, duplicates, consistency, reads, retries })
    .filter(([, result = "pass"]) => !result.startsWith("pass"))
    .map(([name, result = ""]) => `${name} ${result.split(":")[0]}`);
}

/** The troubles of the first run, its lines, and any troubles that remain with those. */
export async function settle(file: string, judged: (file: string) => Promise<Checks>) {
  const first = await judged(file);
  const amended = withLinesOf(first.stories, file);
  const lines = amended.split("\n").filter((line) => !file.split("\n").includes(line));
  const remaining = troublesOf(await judged(amended)).map((trouble) => `still ${trouble}`);
  return [...troublesOf(first), ...lines, ...remaining];
}
