/** A random plan passes with each guest, system and real bed. Galera's is in part `adapters`. */
import t from "tap";
import { testCombinations } from "../../support/real-combinations.ts";

await testCombinations(t, ["random"], (subject) => subject !== "--system galera");
