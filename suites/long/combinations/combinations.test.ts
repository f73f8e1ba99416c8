/** `run` passes and `up` serves with each guest, system and real bed. */
import t from "tap";
import { testCombinations } from "../../support/real-combinations.ts";

await testCombinations(t, ["run", "up"]);
