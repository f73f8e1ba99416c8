/** Active validation: checks every component at intervals and reports changes. */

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

/** @param counted time since the last tick, or 0 after a late one */
export function validate(host: HostState, counted: Milliseconds): void {
  const { validation } = host;
  validation.waited += counted;
  if (validation.waited < CHECK_EVERY) return;
  validation.waited -= CHECK_EVERY;
  validation.rounds += 1;
  if (!host.disk.isGood) retryDisk(host);
  else if (host.isStarted) checkDisk(host);
  reportRepairs(host);
  watchResync(host);
  report(
    host,
    assess(host).map((finding) => confirm(host, finding)),
  );
}

function confirm(host: HostState, [name, problem]: Finding): ComponentHealth {
  const { failing, rounds } = host.validation;
  const count = problem === null ? 0 : (failing.get(name) ?? 0) + 1;
  failing.set(name, count);
  if (problem === null) return { name, state: "ok" };
  // A blank pair's first generation is standalone for a moment, and no loss of redundancy.
  const isLost = name === "redundancy" && host.page.right === "sole" && host.page.parent !== null;
  const isCertain = isLost || problem.code === "disk-dead";
  const needed = count === rounds ? START_ROUNDS : CONFIRM_ROUNDS;
  const isReported = host.validation.reported.some((it) => it.name === name && it.state !== "ok");
  return isCertain || isReported || count >= needed ? { name, ...problem } : { name, state: "ok" };
}

const problemOf = (it: ComponentHealth | undefined): Problem | null =>
  it === undefined || it.state === "ok" ? null : it;

function report(host: HostState, components: readonly ComponentHealth[]): void {
  const before = host.validation.reported;
  const isSame = components.every(
    (it, at) => problemOf(it)?.detail === problemOf(before[at])?.detail,
  );
  if (isSame && before.length > 0) return;
  host.validation.reported = components;
  note(host, { what: "health", components });
  for (const [at, it] of components.entries()) {
    // A disk failure has raised its alert already.
    if (it.state === "ok" || it.code === "disk-dead" || it.code === problemOf(before[at])?.code)
      continue;
    alert(host, it.code, it.detail);
  }
}
