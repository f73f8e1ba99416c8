/**
 * Waits for a system's first reply before the load starts. These pings are not part of the history.
 * A place is one address at which clients connect.
 */

import type { Clock, Endpoint } from "../rig/connection.ts";
import type { WorkloadSpec } from "../rig/rig.ts";
import { HarnessError } from "../support/errors.ts";
import { hideSecrets } from "../support/secrets.ts";
import { hasReached, REACH_HINT, UNREACHED } from "./reach.ts";
import { isUrl } from "./registry.ts";

const PING_EVERY_US = 2_000;
const REACHED_WITHIN_MS = 10_000;
/** How Redis, PostgreSQL, MySQL and NATS refuse a login. */
const REFUSED_LOGIN = /WRONGPASS|NOAUTH|password|Access denied|Authorization Violation/i;
const FOR_LOGIN = "Give the password in REDISCLI_AUTH, PGPASSWORD, MYSQL_PWD or NATS_PASSWORD.";
const IF_SLOW = "If it is only slow, raise --client-timeout.";

export interface Readiness {
  readonly readyMs: number;
  readonly timeoutMs?: number | undefined;
  readonly workload?: string | undefined;
  readonly isClosed: () => boolean;
}

/**
 * @throws HarnessError WORKLOAD_FAILED unless every place replies in time; BAD_REQUESTS if a URL
 *   does not lead to the cluster
 */
export async function awaitService(
  clock: Clock,
  places: readonly { readonly target: Endpoint }[],
  { readyMs, timeoutMs, workload = "", isClosed }: Readiness,
): Promise<void> {
  const reach = { sentAt: clock.now(), withinMs: REACHED_WITHIN_MS, isClosed };
  let unanswered = places.length;
  let isOver = false;
  let why = "no reply";
  const retryUs = isUrl(workload) ? 25 * PING_EVERY_US : PING_EVERY_US;
  const sessions = places.map(({ target }) => {
    const session = target.dial({ timeoutMs });
    const ping = (): void => {
      if (isOver) return;
      session.invoke("ping", [], (ending) => {
        if (ending.kind === "ok") unanswered -= 1;
        else clock.after(retryUs, ping);
        if (ending.kind !== "ok" && !isOver) why = ending.error;
      });
    };
    ping();
    return session;
  });
  const deadline = clock.now() + readyMs * 1_000;
  const isReady = await clock.until(() => unanswered === 0 || isClosed(), deadline);
  isOver = true;
  for (const session of sessions) session.close();
  const [first] = places;
  if (isReady && isUrl(workload) && first && !(await hasReached(clock, first.target, reach))) {
    const message = hideSecrets(`the request to ${workload} ${UNREACHED}`);
    throw new HarnessError("BAD_REQUESTS", message, { hint: REACH_HINT });
  }
  if (isReady) return;
  const [subject, hint] = isUrl(workload)
    ? [workload, "Check the URL, and the options method, body and status."]
    : [
        "the system",
        `${REFUSED_LOGIN.test(why) ? FOR_LOGIN : IF_SLOW} Its log is in the run folder.`,
      ];
  const message = `${subject} gave no good reply within ${readyMs / 1_000} s (${hideSecrets(why)})`;
  throw new HarnessError("WORKLOAD_FAILED", message, { hint });
}

export const READY_MS = 10_000;

/** The time for the first reply, which allows for several attempts. */
export const readyMsOf = ({ timeoutMs = 0 }: WorkloadSpec): number =>
  Math.max(READY_MS, 5 * timeoutMs);
