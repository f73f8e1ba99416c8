/** The repository's sources keep the rules that no static check covers. */
import t from "tap";
import {
  bannedInCore,
  longWithoutReason,
  marksOfUnfinishedWork,
  sourcesBelow,
  suppressionsWithoutReason,
} from "./tidy.ts";

await t.test("the sources keep the rules that no tool knows", async (t) => {
  const all = sourcesBelow(".", /\.(ts|mjs|cjs|md|json|ya?ml)$/);
  t.ok(all.length > 10, "there are sources to look at");
  t.same(marksOfUnfinishedWork(all), [], "no mark of unfinished work");
  t.same(suppressionsWithoutReason(all), [], "every suppression says why");
  t.same(longWithoutReason(all), [], "no file beyond 400 lines without a reason");
  const core = all.filter(({ path }) => path.startsWith("node/core/"));
  t.ok(core.length > 0, "there is a core to look at");
  t.same(bannedInCore(core), [], "the core has no clock, no chance and no promise");
});
