import type { Ending } from "../../rig/connection.ts";

/**
 * Adds up how long a request file's reads have held the probe's writes since service returned. The
 * wait for steady service lasts that much longer. Reads before every write are part of its pace.
 */
export class ReadDelay {
  us = 0;
  #isServed = false;
  #hasWriteWithoutReads = false;

  ended({ kind, details: { readUs = 0 } = {} }: Ending): void {
    this.#hasWriteWithoutReads ||= kind === "ok" && readUs === 0;
    const counts = kind === "ok" && this.#isServed && this.#hasWriteWithoutReads;
    this.us = counts ? this.us + readUs : 0;
    this.#isServed = kind === "ok";
  }
}
