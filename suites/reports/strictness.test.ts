/** A failure after a power loss that undid a name says that ext4 would have kept the name. */
import { join } from "node:path";
import t from "tap";
import { Campaign } from "../../chaos/uses/ci/campaign.ts";
import { readVerdict } from "../../harness/record/verdict-file.ts";
import { strictnessOfTears } from "../../harness/servers/adapter/devices/choice.ts";
import { figuresOf } from "../../reports/model/figures.ts";
import { renderVerdict } from "../../reports/text/line.ts";
import { storeRun } from "./sample-runs.ts";

const SCREEN = { width: 400, colour: false, isTty: false };
const TORN = { process: "a", changes: ["kept 512 of 900 unsynced bytes of log"] };
const UNDONE = {
  process: "b",
  changes: ["undid the rename to state, whose folder was not synced"],
};
const STRICTER = /stricter than ext4: the disk of b undid the rename to state/;

await t.test("only an undone name is stricter than ext4", async (t) => {
  t.match(strictnessOfTears([UNDONE, TORN]), [STRICTER]);
  t.same(strictnessOfTears([TORN]), []);
});

await t.test("one of several undone names is not given as the cause", async (t) => {
  t.match(strictnessOfTears([UNDONE, TORN, UNDONE]), [/Any of 2 undone names may be the cause/]);
  t.notMatch(strictnessOfTears([UNDONE, TORN]), [/Any of/]);
});

await t.test("a failure says so alone and in a search, and a pass does not", async (t) => {
  const folder = t.testdir();
  const system = { name: "store", strictness: strictnessOfTears([UNDONE]) };
  const { record } = storeRun(folder, { verdict: "fail", system });
  const failed = readVerdict(join(record, "verdict.json"));
  t.match(renderVerdict(failed, SCREEN, { folder }), STRICTER);
  t.match(figuresOf(failed).reasons.at(-1), STRICTER);
  const scope = { profile: "everything", level: 0, commit: "c", first: 1, last: 1 } as const;
  const search = Campaign.open(join(folder, "campaign.json"), scope, false);
  const covered = { marks: {}, us: 0, steps: 0 };
  t.match(search.add(1, { verdict: failed, folder, covered }, 0)?.why.at(-1), STRICTER);
  t.notMatch(renderVerdict({ ...failed, verdict: "pass" }, SCREEN), STRICTER);
});
