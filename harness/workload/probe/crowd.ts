/**
 * The crowd is a few closed-loop clients that write just before each fault of a series, so that the
 * fault interrupts several writes. The probe alone rarely has more than one in flight.
 *
 * It builds no backlog: each client waits for its reply, a client leaves at its first failure, and
 * the crowd grows only while replies are quick.
 */
import type { Micros } from "../../record/types.ts";
import type { CrowdState } from "../../rig/client.ts";
import type { Clock } from "../../rig/connection.ts";
import type { Ending } from "../contract.ts";

const CLIENTS = { quick: 8, slow: 3, overloaded: 1 } as const;
/** A longer queue would add noticeably to the wait of a write that survives a failover. */
const QUICK_US = 500_000;
/** A reply that takes a larger share of the timeout leaves no room for a failover. */
const TIMEOUT_SHARE = 0.25;
/** After this many writes for each client, the clients no longer move in step. */
const WRITES_PER_CLIENT = 2;

type Write = (ended: (ending: Pick<Ending, "kind">) => void) => void;

export class Crowd {
  readonly #clock: Pick<Clock, "now">;
  readonly #timeoutUs: Micros;
  readonly #write: Write;
  readonly #clientsMax: number;
  #isOn = false;
  #clients = 0;
  #failures = 0;
  #replies = 0;
  #inFlight = 0;

  /** @param write sends one write, and reports its end */
  constructor(
    clock: Pick<Clock, "now">,
    timeoutUs: Micros,
    write: Write,
    clientsMax: number = CLIENTS.quick,
  ) {
    this.#clientsMax = clientsMax;
    this.#clock = clock;
    this.#timeoutUs = timeoutUs;
    this.#write = write;
  }

  start(): void {
    this.#isOn = true;
    this.#clients = 1;
    this.#failures = 0;
    this.#replies = 0;
    this.#fill();
  }

  /** The writes in flight go on. */
  stop(): void {
    this.#isOn = false;
  }

  state(): CrowdState {
    if (!this.#isOn) return this.#inFlight === 0 ? "off" : "changing";
    return this.#replies >= WRITES_PER_CLIENT * this.#clients ? "full" : "changing";
  }

  #fill(): void {
    while (this.#isOn && this.#inFlight < this.#clients) {
      const sentAt = this.#clock.now();
      this.#inFlight += 1;
      this.#write(({ kind }) => this.#ended(kind === "ok", this.#clock.now() - sentAt));
    }
  }

  #ended(isServed: boolean, tookUs: Micros): void {
    this.#inFlight -= 1;
    if (isServed) {
      const wanted = Math.min(this.#clientsFor(tookUs), this.#clientsMax - this.#failures);
      this.#replies += 1;
      this.#clients += Math.sign(wanted - this.#clients);
    } else {
      this.#failures += 1;
      this.#clients -= 1;
    }
    this.#fill();
  }

  #clientsFor(tookUs: Micros): number {
    if (tookUs > TIMEOUT_SHARE * this.#timeoutUs) return CLIENTS.overloaded;
    return tookUs > QUICK_US ? CLIENTS.slow : CLIENTS.quick;
  }
}
