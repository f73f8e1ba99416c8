/**
 * The periodic health checks of a host (docs/reference/health.md). The host calls `validate` at
 * every tick. Four times a second that starts a round: it scrubs or probes the disk, assesses every
 * component, and reports what has changed. A problem must last for several rounds before it raises
 * an alert.
 */

import type { Milliseconds } from "../../units.ts";
import type { ComponentHealth, Problem } from "../contract/health.ts";
import { alert, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { CHECK_EVERY } from "../state/validation.ts";
import { assess, type Finding } from "./components.ts";
import { retryDisk } from "./disk-return.ts";
import { watchResync } from "./resync-progress.ts";
import { checkDisk, reportRepairs } from "./scrub.ts";

/** A problem must last this many rounds, so that a reconnect raises no alert. */
const CONFIRM_ROUNDS = 4;
/** After a start, the other processes get this many rounds to come up. */
const START_ROUNDS = 16;

/** @param elapsed time since the last tick, or 0 if this process was stalled */
export function validate(host: HostState, elapsed: Milliseconds): void {
  const { validation } = host;
  validation.waited += elapsed;
  if (validation.waited < CHECK_EVERY) return;
  validation.waited -= CHECK_EVERY;
  validation.rounds += 1;
  if (!host.disk.isGood) retryDisk(host);
  else if (host.isStarted) checkDisk(host);
  reportRepairs(host);
  watchResync(host);
  reportChanges(
    host,
    assess(host).map((finding) => debounce(host, finding)),
  );
}

/** Reports a problem only once it is certain or has lasted long enough. */
function debounce(host: HostState, [name, problem]: Finding): ComponentHealth {
  const { failing, rounds } = host.validation;
  const count = problem === null ? 0 : (failing.get(name) ?? 0) + 1;
  failing.set(name, count);
  if (problem === null) return { name, state: "ok" };
  // A new pair starts with one host standalone (`sole`) for a moment, which is no loss of
  // redundancy.
  const isLost = name === "redundancy" && host.page.right === "sole" && host.page.parent !== null;
  const isCertain = isLost || problem.code === "disk-dead";
  // A problem in every round so far has been there since the start.
  const needed = count === rounds ? START_ROUNDS : CONFIRM_ROUNDS;
  const isReported = host.validation.reported.some(
    (last) => last.name === name && last.state !== "ok",
  );
  return isCertain || isReported || count >= needed ? { name, ...problem } : { name, state: "ok" };
}

const problemOf = (component: ComponentHealth | undefined): Problem | null =>
  component === undefined || component.state === "ok" ? null : component;

function reportChanges(host: HostState, components: readonly ComponentHealth[]): void {
  const before = host.validation.reported;
  const isSame = components.every(
    (component, index) => problemOf(component)?.detail === problemOf(before[index])?.detail,
  );
  if (isSame && before.length > 0) return;
  host.validation.reported = components;
  note(host, { what: "health", components });
  for (const [index, component] of components.entries()) {
    // A disk failure has raised its alert already.
    if (
      component.state === "ok" ||
      component.code === "disk-dead" ||
      component.code === problemOf(before[index])?.code
    )
      continue;
    alert(host, component.code, component.detail);
  }
}
