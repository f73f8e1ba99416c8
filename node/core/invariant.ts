/**
 * Assertions for conditions that only a bug in Faultline can break. Bad input from peers, files or
 * clients is handled, never asserted.
 */

/** Thrown when an invariant fails, which only a Faultline bug can cause. Never recovered from. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
}

/**
 * States a rule that must hold whatever peers, files or clients do.
 *
 * @param rule the rule in the present tense; a stable text, since reports group by it
 * @throws InvariantViolation when the rule is broken
 */
export function invariant(condition: boolean, rule: string): asserts condition {
  if (!condition) throw new InvariantViolation(rule);
}

/** Exhaustiveness check for a `switch`: a new variant fails to compile, an invalid value throws. */
export function unreachable(value: never): never {
  throw new InvariantViolation(`no such variant: ${JSON.stringify(value)}`);
}
