/**
 * Tests that a request has reached the cluster. Its URL may name any server, such as the user's
 * own, which would then get the whole load. A host name does not tell, since an application outside
 * the cluster may use the guest. The switches do: every reply of the guest passes one.
 */
import type { Micros } from "../record/types.ts";
import type { Clock, Endpoint } from "../rig/connection.ts";
import { CLUSTER_HOST } from "./clients/http.ts";

export const UNREACHED = "succeeded, but the cluster saw no traffic for it";
export const REACH_HINT = `To send it to the guest, start its URL with http://${CLUSTER_HOST}. An application outside the cluster must use the guest for this request.`;

export interface Reach {
  readonly sentAt: Micros;
  /** An application may pass the request on after its reply. */
  readonly withinMs: number;
  readonly isClosed: () => boolean;
}

/** Also true if the load was closed, or the system does not report its traffic. */
export async function hasReached(
  clock: Clock,
  { lastReplyAt }: Endpoint,
  { sentAt, withinMs, isClosed }: Reach,
): Promise<boolean> {
  if (lastReplyAt === undefined) return true;
  return clock.until(() => isClosed() || lastReplyAt() >= sentAt, clock.now() + 1_000 * withinMs);
}
