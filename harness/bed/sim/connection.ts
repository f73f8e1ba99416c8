/** One connection of a simulated link (`link.ts`): a lane in each direction, and its ends' states. */
import type { Micros } from "../../record/types.ts";
import type { LossyConnection } from "../tcp/connection.ts";
import type { Lane } from "./lane.ts";

export type Side = "dialler" | "listener";

/** `waiting` lasts until the handshake arrives. */
type EndState = "waiting" | "up" | "gone";

export interface Connection<Forward, Backward> {
  readonly dialledAt: Micros;
  readonly id: number;
  readonly forward: Lane<Forward>;
  readonly backward: Lane<Backward>;
  readonly tcp: LossyConnection;
  dialler: EndState;
  listener: EndState;
}

export function outOf<F, B>(connection: Connection<F, B>, side: Side): Lane<F> | Lane<B> {
  return side === "dialler" ? connection.forward : connection.backward;
}

export function into<F, B>(connection: Connection<F, B>, side: Side): Lane<F> | Lane<B> {
  return side === "dialler" ? connection.backward : connection.forward;
}
