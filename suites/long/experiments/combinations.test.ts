/** `limits` and `compare` give their answers with each guest, system and real bed. */
import t from "tap";
import { testCombinations } from "../../support/real-combinations.ts";

await testCombinations(t, ["limits", "compare"]);
