/** A live cluster's lost writes equal those that SQL shows. */
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { GameDay } from "../../support/game-day.ts";

const OPTIONS = { skip, timeout: 1_200_000 };
const WHOLE = "--guest ./compose.yml";
const DATABASE = "--guest ./compose.yml#db";
const CASES = [
  { flags: DATABASE, fsync: "off", isLost: true },
  { flags: WHOLE, fsync: "off", isLost: true },
  { flags: WHOLE, fsync: "on", isLost: false },
  { flags: `${DATABASE} --level 3`, fsync: "off", isLost: false },
];

t.setTimeout(1_800_000);

for (const { flags, fsync, isLost } of CASES)
  await t.test(`${flags} with FSYNC=${fsync}`, { ...OPTIONS }, (t) =>
    GameDay.run(t, { flags, fsync }, async (day) => {
      const host = await day.stack.redundant();
      await day.stack.compose(`kill host-${host}`);
      const { writes } = await day.checked(`exit of ${host}`);
      const lost = await day.lostBySql();
      t.comment(await day.stack.faultline("status"));
      t.equal(lost.length > 0, isLost);
      t.has(writes, { lost: lost.length, halfDone: 0, reads: ["cards", "entries"] });
      t.ok(writes?.lostIds.every((id) => lost.includes(id)));
    }),
  );

await t.test("the waits of a game day are named", { ...OPTIONS }, (t) =>
  GameDay.run(t, { flags: DATABASE }, async (day) => {
    const { stack } = day;
    const waited = (reason: string) =>
      day.until(({ incidents }) => incidents?.at(-1)?.waits?.some((wait) => wait.for === reason));
    await stack.faultline("fault cut-site-power --on site-a");
    await waited("site");
    t.match(await stack.faultline("status"), /it\s+is\s+at\s+the\s+lost\s+site\s+a/);
    await stack.faultline("heal");
    await day.checked("cut-site-power of a");
    await day.until(({ incidents }) => incidents?.at(-1)?.state === "over");
    await stack.compose("kill quorum");
    const elected = await day.until(({ hosts }) => hosts.find(({ right }) => right === "elected"));
    await stack.faultline(`fault kill-host --on ${elected.host}`);
    await waited("quorum");
    await stack.compose("start quorum");
    await stack.faultline("heal");
    t.has(await day.checked(`kill-host of ${elected.host}`), { writes: { lost: 0 } });
    const text = await stack.faultline("status");
    t.comment(text);
    t.notMatch(text, "unexplained");
    t.same(await day.lostBySql(), []);
  }),
);
