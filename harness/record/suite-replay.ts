/** Replaces the replay command in a suite's verdict, since a plan cannot express the code. */
export const SUITE_REPLAY = "run the suite again";
