/** The fields of the events about the traffic between a stack's containers. */

/** What one container sent to another that it called, and got back. */
export interface Flow {
  from: string;
  to: string;
  connections: number;
  /** Packets that end a message. */
  calls: number;
  replies: number;
  bytes: number;
}

/** The flows of a stack without load, and with load before the first fault. */
export interface Traffic {
  idleUs: number;
  idle: readonly Flow[];
  fromUs: number;
  toUs: number;
  loaded: readonly Flow[];
}

/** What a fault acted on. A part is a node, or the two ends of a link. */
export interface Hit {
  at: number;
  parts: readonly (readonly string[])[];
}
