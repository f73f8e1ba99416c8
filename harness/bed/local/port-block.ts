/**
 * Plans a cluster for a machine whose only loopback address is 127.0.0.1, such as a Mac. The
 * cluster number then selects a block of ports, and each endpoint of `address-plan.ts` gets one.
 */
import { invariant } from "../../../node/core/invariant.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { type AddressPlan, type Members, planAddresses } from "./address-plan.ts";

export const LOCALHOST = "127.0.0.1";
export const PORT_BLOCKS = 32;
/** The blocks lie below the ephemeral ports, in a range that few well-known servers use. */
const FIRST_PORT = 17_664;
/** Enough for the largest pool. */
const BLOCK_PORTS = 256;

/** The first port of a block, which a run binds to reserve it. */
export function blockReservationOf(number: number): Endpoint {
  return { address: LOCALHOST, port: FIRST_PORT + BLOCK_PORTS * (number - 1) };
}

export function planPortBlock(number: number, members: Members): AddressPlan {
  const plan = planAddresses(number, members);
  const reservation = blockReservationOf(number);
  const offsets = new Map<string, number>();
  const move = ({ address, port }: Endpoint): Endpoint => {
    const key = `${address}:${port}`;
    const offset = offsets.get(key) ?? offsets.size + 1;
    invariant(offset < BLOCK_PORTS, "a cluster fits its block of ports");
    offsets.set(key, offset);
    return { address: LOCALHOST, port: reservation.port + offset };
  };
  const moveAll = (endpoints: ReadonlyMap<string, Endpoint>): ReadonlyMap<string, Endpoint> =>
    new Map([...endpoints].map(([name, endpoint]) => [name, move(endpoint)]));
  return {
    ...plan,
    reservation,
    proxyApi: move(plan.proxyApi),
    clusterControl: move(plan.clusterControl),
    // Before the nodes, so that clients keep their ports when a level change adds hosts.
    clients: moveAll(plan.clients),
    control: moveAll(plan.control),
    links: plan.links.map((link) => {
      invariant((link.relay ?? link.loops) === undefined, "relays and loops need Linux");
      return { ...link, listen: move(link.listen), upstream: move(link.upstream), from: null };
    }),
  };
}
