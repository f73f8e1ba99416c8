/**
 * Sequential code that waits without promises, so that the simulator can run it in virtual time.
 * A routine yields the condition on which it continues.
 */
export type Routine<Result = void> = Generator<() => boolean, Result>;

export class RoutineRunner {
  readonly #routine: Routine;
  /** Null while the routine executes, and after its end. */
  #mayContinue: (() => boolean) | null = () => true;

  constructor(routine: Routine) {
    this.#routine = routine;
  }

  /** Call it whenever a condition may have become true. */
  advance(): void {
    while (this.#mayContinue?.() === true) {
      this.#mayContinue = null;
      const next = this.#routine.next();
      if (next.done !== true) this.#mayContinue = next.value;
    }
  }
}
