/**
 * Costly files that take turns at the small size: each commit runs one of them, and the nightly run
 * has them all. Every push reaches their features through other files too.
 */
const IN_TURN = [
  "suites/e2e/compose/bed.test.ts",
  "suites/e2e/compose/limits.test.ts",
  "suites/e2e/compose/promises.test.ts",
  "suites/e2e/native/image.test.ts",
  "suites/e2e/native/isolation.test.ts",
  "suites/e2e/systems/gallery.test.ts",
];

/** @param sample the number that the runner derives from the commit */
export function filesOutOfTurn(size, sample) {
  if (size !== "small") return [];
  return IN_TURN.filter((_, index) => index !== sample % IN_TURN.length);
}
