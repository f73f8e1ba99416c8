/** A host's connections to the switches. */
import type { SwitchId } from "../identity.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { Milliseconds } from "../units.ts";

export class Lan {
  readonly switches = new Map<SwitchId, number>();
  /** Counted time since any switch was known to work in both directions. */
  silentFor: Milliseconds = 0;

  tick(counted: Milliseconds): void {
    this.silentFor += counted;
  }

  connected(id: SwitchId, conn: number): void {
    this.switches.set(id, conn);
    this.silentFor = 0;
  }

  disconnected(id: SwitchId): void {
    this.switches.delete(id);
  }

  /** A heartbeat also tells whether the switch receives this host's frames. */
  received(frame: FromSwitch): void {
    if (frame.kind !== "beat" || frame.isHeard) this.silentFor = 0;
  }
}
