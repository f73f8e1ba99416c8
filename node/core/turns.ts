/** Runs a task that is written in turns to its end. */
export function atOnce<Result>(turns: Generator<unknown, Result>): Result {
  for (;;) {
    const turn = turns.next();
    if (turn.done === true) return turn.value;
  }
}
