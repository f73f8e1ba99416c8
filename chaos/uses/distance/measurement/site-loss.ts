/**
 * Injects the fault of each sweep point: the active site is lost while a client writes at a fixed
 * rate to measure the downtime.
 */

import { bootMsOf } from "../../../../harness/guests/registry.ts";
import { RECOVERY_HOST } from "../../../../harness/record/dr.ts";
import type { SiteName } from "../../../../harness/rig/rig.ts";
import { timingOf } from "../../../../harness/rig/sites.ts";
import { systemOf } from "../../../../harness/systems/registry.ts";
import type { ScriptedSession } from "../../../run/scripted-session.ts";
import { redundantWithinMs } from "../../../run/steps/spans.ts";
import { Incomplete } from "./clients.ts";

const TAKEOVER_ALLOWANCE_MS = 10_000;
/** How long site a stays down after the takeover. The resync copies the writes of this time. */
const STANDALONE_US = 500_000;

interface SiteLoss {
  /** `restart-host` crashes only the site's host, and leaves its clients running. */
  readonly fault?: "cut-site-power" | "restart-host";
  readonly site?: SiteName;
  readonly beforeReturn?: () => Promise<void>;
}

/**
 * Cuts the power of the active site, and restores it after the other has taken over.
 *
 * @returns the milliseconds from the site's return to redundancy
 * @throws Incomplete when the other site does not take over, or the pair does not become redundant
 */
export async function loseActiveSite(
  session: ScriptedSession,
  { fault = "cut-site-power", site = "a", beforeReturn }: SiteLoss,
): Promise<number> {
  const { rig, injections } = session;
  const spec = session.plan.topology;
  const on = `site-${site}` as const;
  await session.startLoad();
  // After a false failover site b has a stale copy, and would rightly refuse to take over.
  await untilRedundant(session, "a false failover");
  if (rig.resolve("active") !== rig.resolve(on)) {
    throw new Incomplete(`the service left site ${site} before the site loss was due`);
  }
  const withinMs =
    TAKEOVER_ALLOWANCE_MS +
    bootMsOf(spec) +
    2 * (systemOf(spec).timing.unnoticedMs?.(spec) ?? timingOf(spec).silence);
  const step = { ...timing(session), on };
  // A crash must name its length. It is healed after the takeover, which comes earlier.
  const loss = await injections.inject(
    fault === "restart-host" ? { ...step, fault, forMs: 2 * withinMs } : { ...step, fault },
  );
  const hasTakenOver = (): boolean =>
    rig.hosts().some(({ host, runs }) => host !== loss.target && runs);
  if (!(await rig.waitFor(hasTakenOver, rig.now() + withinMs * 1_000))) {
    throw new Incomplete(
      `site ${site === "a" ? "b" : "a"} did not take over within ${withinMs} ms`,
    );
  }
  await rig.until(rig.now() + STANDALONE_US + 2_000 * spec.linkDelayMs);
  await beforeReturn?.();
  await injections.heal(loss);
  const returnedAt = rig.now();
  await untilRedundant(session, "the site's return");
  return (rig.now() - returnedAt) / 1_000;
}

/**
 * Takes the primary site down and promotes the recovery site at once.
 *
 * @throws Incomplete when the recovery site does not take over
 */
export async function losePrimarySite(session: ScriptedSession): Promise<void> {
  const { rig, injections } = session;
  await session.startLoad();
  await injections.inject({ ...timing(session), fault: "lose-site", on: "primary" });
  const { active: promotion } = await injections.inject({
    atMs: session.elapsedMs(),
    when: null,
    operator: "dr-failover",
    on: RECOVERY_HOST,
    force: true,
    damaged: false,
  });
  const isDone = (): boolean => promotion.proof().hasBitten;
  const withinMs = TAKEOVER_ALLOWANCE_MS + bootMsOf(session.plan.topology);
  if (!(await rig.waitFor(isDone, rig.now() + withinMs * 1_000)))
    throw new Incomplete(`the recovery site did not take over within ${withinMs} ms`);
  // The checker cannot tell which site served a read that began at the instant of the takeover.
  await rig.until(rig.now() + 1);
}

/** @throws Incomplete */
export async function untilRedundant({ rig, plan }: ScriptedSession, since: string): Promise<void> {
  const withinMs = 2 * redundantWithinMs(plan.topology);
  if (await rig.waitFor(() => rig.isRedundant(), rig.now() + withinMs * 1_000)) return;
  throw new Incomplete(`the cluster was not redundant within ${withinMs} ms of ${since}`);
}

function timing(session: ScriptedSession) {
  return { atMs: session.elapsedMs(), when: null, forMs: null, intoWriteUs: null };
}
