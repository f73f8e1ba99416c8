/** A random plan passes with Galera. It takes ten minutes, which part `random` cannot spare. */
import t from "tap";
import { testCombinations } from "../../support/real-combinations.ts";

await testCombinations(t, ["random"], (subject) => subject === "--system galera");
