/** A host's connections to the switches. */
import type { SwitchId } from "../identity.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { Milliseconds } from "../units.ts";

/** Silence that shows a missed probe. */
const DOUBTFUL: Milliseconds = 90;

export class Lan {
  readonly switches = new Map<SwitchId, number>();
  /** Counted time since any switch was known to work in both directions. */
  silentFor: Milliseconds = 0;
  /** Switches that do not receive this host's replies in time. */
  readonly #unheardBy = new Set<SwitchId>();

  /** Clients may be unable to reach this host. */
  get isDoubtful(): boolean {
    return this.switches.size === 0 || this.silentFor >= DOUBTFUL;
  }

  tick(counted: Milliseconds): void {
    this.silentFor += counted;
  }

  connected(id: SwitchId, conn: number): void {
    this.switches.set(id, conn);
    this.#unheardBy.delete(id);
    this.silentFor = 0;
  }

  disconnected(id: SwitchId): void {
    this.switches.delete(id);
    this.#unheardBy.delete(id);
  }

  /** A heartbeat also tells whether the switch receives this host's frames. */
  received(id: SwitchId, frame: FromSwitch): void {
    if (frame.kind === "beat" && frame.isHeard) this.#unheardBy.delete(id);
    else if (frame.kind === "beat") this.#unheardBy.add(id);
    if (!this.#unheardBy.has(id)) this.silentFor = 0;
    // The switches have already waited about this long.
    else if (this.#unheardBy.size === this.switches.size) {
      this.silentFor = Math.max(this.silentFor, DOUBTFUL);
    }
  }
}
