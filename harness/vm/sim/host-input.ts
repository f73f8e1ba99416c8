/** The events that simulated disks, links and machines send to a host, which adds the time. */
import type { HostEvent } from "../../../node/core/pair/contract/contract.ts";

type WithoutTime<Event> = Event extends unknown ? Omit<Event, "now" | "wallMs"> : never;
/** An event before the host's clocks were read for it. */
export type HostInput = WithoutTime<HostEvent>;
