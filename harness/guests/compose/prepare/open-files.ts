/**
 * Gives a member the limit of open files that the engine gives a container. It would otherwise
 * inherit its host's, whose Node has raised the soft limit to the hard one.
 */
import type { Launch } from "../manifest/manifest.ts";

/** The most that a kernel allows by default, and so the VM of Level 3. */
const KERNEL_MAX = 1_048_576;

/** Both arguments are the text of a /proc/self/limits. A member cannot exceed its host's hard limit. */
export function openFilesOf(ofContainer: string, ofHost: string): Launch["limits"] {
  const given = parse(ofContainer);
  if (given === undefined) return {};
  const hard = Math.min(given.hard, parse(ofHost)?.hard ?? KERNEL_MAX, KERNEL_MAX);
  return { nofile: { soft: Math.min(given.soft, hard), hard } };
}

function parse(limits: string): Launch["limits"][string] | undefined {
  const [, soft, hard] = /^Max open files +(\d+) +(\d+)/m.exec(limits) ?? [];
  return soft === undefined ? undefined : { soft: Number(soft), hard: Number(hard) };
}
