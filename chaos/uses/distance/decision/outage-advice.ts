/** What to do about an outage or a stall that a `--ping` file shows. */
import { TIMEOUT_MAX_MS } from "../../../plan/sites.ts";

/** A sentence without its full stop. It names only a `--failure-timeout` that the pair accepts. */
export function adviceForOutage(outageMs: number): string {
  // The extra second lets the first heartbeat after the outage arrive.
  const seconds = Math.ceil(outageMs / 1_000) + 1;
  const longest = TIMEOUT_MAX_MS / 1_000;
  if (seconds <= longest) return `Try --failure-timeout ${seconds}s, which waits it out`;
  return `No failure timeout is sure to wait it out, as the longest is ${longest} s: repair the link, or add a second route`;
}
