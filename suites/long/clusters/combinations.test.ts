/** `up`, `status` and `down` work with each guest, system and level. */
import t from "tap";
import { testCombinations } from "../../support/real-combinations.ts";

await testCombinations(t, ["up"]);
