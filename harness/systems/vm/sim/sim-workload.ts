/** What the client loop needs to run in virtual time. */
import { invariant } from "../../../../node/core/invariant.ts";
import type { SimBed } from "../../../bed/sim/sim-bed.ts";
import type { World } from "../../../bed/sim/world.ts";
import type { Clock, Endpoint } from "../../../rig/connection.ts";
import { DIALECTS } from "../../../workload/clients/dialects.ts";
import { KV_CLIENT } from "../../../workload/clients/guest-endpoint.ts";
import { respSession } from "../../../workload/clients/resp-session.ts";
import type { GuestClient } from "../../../workload/contract.ts";
import { createSimConnection } from "./sim-connection.ts";
import type { SimSwitch } from "./sim-switch.ts";

export function simClock(bed: SimBed): Clock {
  const { clock } = bed.world;
  return {
    isReal: false,
    now: () => clock.now(),
    after: (span, act) => clock.after(span, act),
    until: (condition, deadline) => bed.waitFor(condition, deadline),
    awaitPromises: () => bed.awaitPromises(),
  };
}

/** @param world its `vm` is the one to reach */
export function simEndpoint(
  world: World,
  target: SimSwitch,
  client: GuestClient = KV_CLIENT,
): Endpoint {
  invariant("dialect" in client, "a simulated guest speaks RESP");
  const dialect = DIALECTS[client.dialect];
  return {
    operations: Object.keys(dialect),
    pace: { connections: 4, window: 16, retryMs: 5 },
    dial(options = {}) {
      invariant(options.driver === undefined, "a workload's own client needs real sockets");
      return respSession(createSimConnection(world, target, options), dialect);
    },
  };
}
