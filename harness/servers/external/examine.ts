/**
 * Queries each server after a run's final reads. It compares the servers' copies of the data, calls
 * each checker's `ask`, and records the results as events.
 */

import { AUDIT } from "../../check/disk/audit-event.ts";
import { WrittenKeys } from "../../check/servers/copies.ts";
import type { Operation } from "../../check/shared/operations.ts";
import type { Examination } from "../../rig/system.ts";
import { messageOf } from "../../support/errors.ts";
import { discard, inTime } from "../../workload/clients/driver-session.ts";
import { toJson } from "../../workload/history/choice.ts";
import { compareCopies } from "./copies.ts";
import type { Servers } from "./servers.ts";
import type { RoleWatch, WatchedBed } from "./watch.ts";

/** NATS has been seen to retry a catch-up for 29 s, and then to finish it. */
const COPY_LAG_MS = 30_000;
const ASK_MAX_MS = 30_000;

export interface Examined {
  readonly bed: WatchedBed;
  readonly watch: RoleWatch;
  readonly servers: Pick<Servers, "failoverMs" | "options" | "reach" | "onMisuse" | "redact">;
  operations(): Promise<readonly Operation[]>;
}

export async function examine(asked: Examination, system: Examined): Promise<void> {
  const { bed, watch } = system;
  if (asked.copies !== undefined) await recordCopies(asked.copies === "equal", system);
  const running = watch.dataNodes().filter((name) => bed.alive(name) && !bed.isPaused(name));
  for (const checker of asked.checkers) {
    for (const node of running) {
      const answer = await ask(checker, node, asked, system);
      bed.report("answer", { checker: checker.name, node, ...answer });
    }
  }
}

async function recordCopies(mustCatchUp: boolean, system: Examined): Promise<void> {
  const { bed, watch, servers } = system;
  const { failoverMs, options, onMisuse, redact = String } = servers;
  const written = new WrittenKeys(await system.operations());
  await bed.waitFor(() => watch.isCaughtUp(), bed.now() + failoverMs * 1_000);
  const { primary } = watch.roles;
  const all = watch.dataNodes().toSorted((x, y) => Number(y === primary) - Number(x === primary));
  const stateOf = (node: string): string =>
    bed.alive(node) ? `reports ${watch.roles.of(node) ?? "no role"}` : "is down";
  const lagMs = Number(options?.["copyLagMs"] ?? Math.max(COPY_LAG_MS, 3 * failoverMs));
  const results = await compareCopies({
    nodes: all.filter((node) => watch.isReady(node)),
    leftOut: all.filter((node) => !watch.isReady(node)).map((node) => `${node} ${stateOf(node)}`),
    written,
    patienceMs: { behind: mustCatchUp ? lagMs : Math.min(lagMs, failoverMs), diverged: lagMs / 3 },
    open: (node) => watch.open(node),
    nowMs: () => bed.now() / 1_000,
    async pause(ms) {
      await bed.until(bed.now() + ms * 1_000);
      if (watch.isClosed) throw new Error("the cluster has stopped");
    },
    onMisuse,
  });
  bed.throwIfBroken();
  for (const it of results) {
    const isExcused = it.name === "catch-up" && it.verdict === "fail" && !mustCatchUp;
    const excuse = isExcused ? { verdict: "pass", isSkipped: true } : {};
    bed.report(AUDIT, { ...it, of: "copies", why: redact(it.why), ...excuse });
  }
}

async function ask(
  checker: Examination["checkers"][number],
  name: string,
  { dirOf }: Examination,
  { watch, servers }: Examined,
): Promise<{ value: unknown } | { error: string }> {
  const { redact = String } = servers;
  const opening = (async () => watch.open(name))();
  const call = async (): Promise<unknown> => {
    const [client, at] = await Promise.all([opening, servers.reach(null, name)]);
    return checker.ask?.({ name, ...at, dir: dirOf(name), client: client as never });
  };
  try {
    return { value: toJson(await inTime(call, ASK_MAX_MS)) };
  } catch (error: unknown) {
    return { error: redact(messageOf(error)) };
  } finally {
    discard(opening);
  }
}
