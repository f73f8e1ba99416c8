/**
 * Tests that `faultline limits --ping` uses the order of the pings. It measures the link's worst
 * stretch (the sustained period with the most delay and loss) separately, and replays its outages.
 */
import t from "tap";
import { withLink } from "../../../../../chaos/uses/distance/question/ping/link.ts";
import { parsePing } from "../../../../../chaos/uses/distance/question/ping/output.ts";
import { timelineOf } from "../../../../../chaos/uses/distance/question/ping/timeline.ts";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";
import { ask, askAgain, pingFile } from "./support.ts";

const within = (index: number, from: number, count: number): boolean =>
  index >= from && index < from + count;
const timeline = (text: string) =>
  timelineOf(
    parsePing(text, (why) => {
      throw new Error(why);
    }),
  );
const REROUTED = pingFile(3_000, (index) => (within(index, 1_200, 300) ? 24 : 4));
const OUTAGE = pingFile(3_000, (index) => (within(index, 1_500, 3) ? null : 4));

await t.test("the worst stretch is found, and its time is given", async (t) => {
  t.equal(timeline(REROUTED).stretch?.when, "from 20m00s to 25m00s");
  const two = (index: number) => (within(index, 100, 600) ? 7 : within(index, 2_000, 60) ? 30 : 4);
  t.equal(timeline(pingFile(3_000, two)).stretch?.when, "from 33m20s to 34m20s", "not the longest");
  t.equal(timeline(pingFile(3_000, two, 200)).stretch?.when, "from 6m40s to 6m52s");
  const lossy = pingFile(3_000, (index) =>
    within(index, 600, 300) && index % 10 === 0 ? null : 4,
  );
  t.match(timeline(lossy).stretch?.when, /^from 10m\d\ds to 14m\d\ds$/);
  const stamped = REROUTED.replace(
    /^64.*seq=(\d+)/gm,
    (line, at) => `[${1_799_999_999 + Number(at)}.0] ${line}`,
  );
  t.equal(timeline(stamped).stretch?.when, "from 08:20:00 UTC to 08:25:00 UTC");
});

await t.test("randomly late and lost pings seldom count as a stretch or outage", async (t) => {
  const random = forkRandom(1, "pings");
  const draw = (): number | null => {
    const perMille = random.below(1_000);
    return perMille < 10 ? null : perMille < 60 ? 30 : 4;
  };
  const found = Array.from({ length: 30 }, () => timeline(pingFile(1_000, draw)));
  t.ok(found.filter(({ stretch, interruptions }) => stretch ?? interruptions[0]).length <= 2);
});

await t.test("outages and stalls are found in every format that lists each ping", async (t) => {
  const outage = { kind: "outage", forMs: 3_000, when: "at 25m00s" };
  const lines = (reply: string, lost: string): string[] =>
    Array.from({ length: 3_000 }, (_, index) => (within(index, 1_500, 3) ? lost : reply));
  const windows = lines("Reply from 192.0.2.7: bytes=32 time=4ms TTL=57", "Request timed out.");
  const fping = `b : ${lines("4.0", "-").join(" ")}`;
  for (const text of [OUTAGE, windows.join("\r\n"), fping])
    t.match(timeline(text).interruptions, [outage]);
  const atEnd = pingFile(3_000, (index) => (index < 2_940 ? 4 : null));
  t.match(timeline(atEnd).interruptions, [{ forMs: 60_000, when: "at 49m00s" }]);
  const stalled = pingFile(3_000, (index) => ({ 60: 1_504, 61: 504 })[index] ?? 4);
  t.match(timeline(stalled).interruptions, [{ kind: "stall", forMs: 1_500, when: "at 1m00s" }]);
  const dir = t.testdir({ outage: OUTAGE });
  t.equal(withLink({ ping: "outage" }, dir).flags.loss, "0%", "an outage is not spread as loss");
});

await t.test("a link that is too slow for five minutes of fifty gets a no", async (t) => {
  const dir = t.testdir({ "ping.txt": REROUTED });
  const flags = "--ping ping.txt --request 10writes --samples 60 --objective";
  const slow = await ask(dir, flags, "request p90 < 200ms");
  t.equal(slow.answer, "4 ms round trip: no");
  t.match(
    slow.reasons[0],
    /worst stretch, from 20m00s to 25m00s, request p90 is an estimated 2[456]\d ms/,
  );
  t.equal(
    (await askAgain(dir, "--objective", "request p90 < 400ms")).answer,
    "4 ms round trip: yes",
  );
});

await t.test("an outage beyond the failure timeout gets a no, with its cost", async (t) => {
  const dir = t.testdir({ "ping.txt": OUTAGE });
  const flags = "--ping ping.txt --samples 350 --failure-timeout";
  const hasty = await ask(dir, `${flags} 1s`);
  t.equal(hasty.answer, "4 ms round trip: no");
  t.match(hasty.reasons[0], /outage of 3 s at 25m00s; writes stalled .* --failure-timeout 5s/);
  t.notMatch(hasty.warnings.join(), /samples/);
  const [lost] = hasty.point?.replays ?? [];
  t.ok(lost && lost.stalledMs > 900 && lost.unprotectedMs > 2_900, JSON.stringify(lost));
  t.notOk(lost?.didNotAct, "the cut took effect");
  const patient = await ask(dir, `${flags} 5s`);
  t.equal(patient.answer, "4 ms round trip: yes");
  const [held] = patient.point?.replays ?? [];
  t.ok(held?.unprotectedMs === 0 && Math.abs(held.stalledMs - 3_000) < 300, JSON.stringify(held));
});

await t.test("outages that are waited out still count against a percentile", async (t) => {
  const dir = t.testdir({ "ping.txt": pingFile(600, (index) => (index % 200 >= 194 ? null : 4)) });
  const { answer, reasons } = await ask(dir, "--ping ping.txt --samples 100 --failure-timeout 10s");
  t.equal(answer, "4 ms round trip: no");
  t.match(reasons[0], /hold up 3\.0 % of the requests/);
});

await t.test("mtr's rounded loss gets a caution where it can hide a lost ping", async (t) => {
  const report = (sent: number): string =>
    `HOST: a  Loss% Snt Last Avg Best Wrst StDev\n 1.|-- b 0.0% ${sent} 5.1 5.1 5.0 5.6 0.1`;
  const dir = t.testdir({ many: report(10_000), few: report(2_000) });
  t.match(withLink({ ping: "many" }, dir).cautions[0], /can hide 4 lost pings of 10000/);
  t.notMatch(withLink({ ping: "few" }, dir).cautions.join(), /rounds its loss/);
});
