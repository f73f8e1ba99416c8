/** Replaces the replay command in a suite's verdict, since a plan cannot express the code. */
export const SUITE_REPLAY = "run the suite again";

/** The check in which `faultline suite` stores the result of the test that started a cluster. */
export const ASSERTIONS_CHECK = "suite-assertions";
