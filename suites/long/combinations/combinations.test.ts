/** `run` passes with each guest, system, level, real bed and workload. */
import t from "tap";
import { testCombinations } from "../../support/real-combinations.ts";

await testCombinations(t, ["run"]);
