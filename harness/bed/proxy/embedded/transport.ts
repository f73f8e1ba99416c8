/**
 * Implements `tcp`, a toxic (injected fault) that only the embedded proxy has. A proxy terminates
 * TCP, which hides what a distant peer costs beyond its latency. `Transport` adds those costs back
 * for one connection: the handshake, the recovery from lost packets, and each packet's jitter.
 */
import { LossyConnection, type Way } from "../../tcp/connection.ts";
import { PacketJitter } from "../../tcp/jitter.ts";
import { isCut } from "../toxics.ts";
import type { Gate } from "./chain.ts";
import type { Stream, Toxic } from "./toxic.ts";

const streamOf = (way: Way): Stream => (way === "forward" ? "upstream" : "downstream");

export class Transport {
  readonly #toxics: Readonly<Record<Stream, readonly Toxic[]>>;
  readonly #onBurst: (bytes: number) => void;
  readonly #lossy = new LossyConnection({
    now: () => performance.now(),
    after: (ms, act) => void setTimeout(act, Math.ceil(ms)),
    random: Math.random,
    pathOf: (way) => {
      const stream = streamOf(way);
      return { delayMs: this.#delayMs(stream), lossPercent: this.#lossPercent(stream) };
    },
  });
  readonly #jitter = new PacketJitter(
    (way) => ({
      delayMs: this.#delayMs(streamOf(way)),
      jitterMs: this.#attribute(streamOf(way), "tcp", "jitterUs") / 1_000,
      rateKBps: this.#attribute(streamOf(way), "bandwidth", "rate"),
    }),
    Math.random,
  );

  /** @param onBurst gets the bytes sent within one round trip, as they grow */
  constructor(
    toxics: Readonly<Record<Stream, readonly Toxic[]>>,
    onBurst: (bytes: number) => void,
  ) {
    this.#toxics = toxics;
    this.#onBurst = onBurst;
  }

  /** Call it when the connection opens. */
  gateOf(stream: Stream): Gate {
    // The client may send once the SYN is answered, and the server once that answer is confirmed.
    const waitMs = this.#roundTripMs() + (stream === "upstream" ? 0 : this.#delayMs("upstream"));
    const openAt = this.#hasHandshake() ? performance.now() + waitMs : 0;
    const way = stream === "upstream" ? "forward" : "backward";
    let burst = { endsAt: 0, bytes: 0 };
    return (bytes, release) => {
      const now = performance.now();
      if (this.#hasHandshake() && this.#roundTripMs() > 0) {
        if (now > burst.endsAt) burst = { endsAt: now + this.#roundTripMs(), bytes: 0 };
        burst.bytes += bytes;
        this.#onBurst(burst.bytes);
      }
      // The stream's `latency` toxic counts from the time that is passed on. Its timer rounds
      // up, which would add half a millisecond to a fraction.
      const pass = (at: number): void => {
        const sentAt = Math.max(at, openAt);
        release(sentAt + Math.round(this.#jitter.offsetOf(way, sentAt, bytes)));
      };
      if (this.#isLossy()) this.#lossy.send(way, bytes, pass);
      else pass(now);
    };
  }

  /** A toxic has changed. */
  update(): void {
    if (!this.#isLossy()) this.close();
  }

  close(): void {
    this.#lossy.flush();
  }

  #attribute(stream: Stream, type: Toxic["type"], name: string): number {
    // A jam is a `latency` too, but no part of the round trip.
    const toxic = this.#toxics[stream].find(
      (toxic) => toxic.type === type && toxic.toxicity > 0 && !isCut(toxic),
    );
    return toxic?.attributes[name] ?? 0;
  }

  #delayMs(stream: Stream): number {
    return Math.max(0, this.#attribute(stream, "latency", "latency"));
  }

  #roundTripMs(): number {
    return this.#delayMs("upstream") + this.#delayMs("downstream");
  }

  #lossPercent(stream: Stream): number {
    return this.#attribute(stream, "tcp", "lossPerMillion") / 1e4;
  }

  #isLossy(): boolean {
    return this.#lossPercent("upstream") + this.#lossPercent("downstream") > 0;
  }

  #hasHandshake(): boolean {
    return this.#attribute("upstream", "tcp", "handshake") > 0;
  }
}
