/**
 * Lets simulated runs share a worker, and gives a real run the whole of it, in order of arrival.
 */
export class Turns {
  #lastAlone: Promise<unknown> = Promise.resolve();
  readonly #sharing = new Set<Promise<unknown>>();

  shared<Value>(act: () => Promise<Value>): Promise<Value> {
    const result = this.#lastAlone.then(act);
    const ended: Promise<unknown> = Promise.allSettled([result]).then(() =>
      this.#sharing.delete(ended),
    );
    this.#sharing.add(ended);
    return result;
  }

  alone<Value>(act: () => Promise<Value>): Promise<Value> {
    const result = Promise.all([this.#lastAlone, ...this.#sharing]).then(act);
    this.#lastAlone = Promise.allSettled([result]);
    return result;
  }
}
