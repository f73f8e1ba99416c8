/** Unmodified programs at Level 1 and with a recovery site. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { ackedAt, isUpdate } from "../../../harness/check/dr/cut.ts";
import { faultsOf } from "../../../harness/check/shared/events.ts";
import { allOperationsOf } from "../../../harness/check/shared/operations.ts";
import { transfersChecker } from "../../../harness/check/transactions/transfers.ts";
import type { HistoryLine, RunEvent, VerdictDocument } from "../../../harness/record/types.ts";
import { needsMount } from "../../support/native.ts";
import { needs, problemsOf, runIn, userProject } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";

t.setTimeout(600_000);

/** The WAN returns too thin for the backlog, so the disaster falls into the catch-up. */
const CATCH_UP = `topology: { dr: 80ms, failureTimeout: 2s }
steps:
  - { atMs: 0, fault: refuse-link, on: dr, channels: [wan], forMs: 3s }
  - { atMs: 2900, fault: delay-link, on: dr, channels: [wan], latencyMs: 0, rateKBps: 80 }
  - { atMs: 7s, fault: lose-site, on: primary }
  - { when: { after: injected }, operator: dr-failover, on: dr, force: true }
converge: service`;

const THERE_AND_BACK = `topology: { dr: 80ms, failureTimeout: 2s }
steps:
  - { atMs: 0, operator: dr-failover, on: dr }
  - { when: { after: redundant, plusMs: 1000 }, operator: dr-failback, on: active }
converge: duplex`;

/** The program runs on while its host hangs, and its last write arrives after the restart. */
const FENCED = `level: 1
topology: { failureTimeout: 1500 }
steps:
  - { atMs: 0, fault: jam-link, on: active, channels: [storage], way: out, forMs: 5s }
  - { when: { after: injected, plusMs: 300 }, fault: pause-host, on: active, forMs: 4500 }
converge: redundant`;

const needsGuest = (system: string) => (needsMount().skip === false ? needs(system) : needsMount());
const whyOf = ({ checks }: VerdictDocument, name: string) =>
  checks.find((check) => check.name === name && check.verdict === "pass")?.why;

async function run(t: Test, scenario: string, flags: string) {
  const cwd = userProject(t);
  writeFileSync(join(cwd, "own.yaml"), `workload: short\ndeadlineMs: 60s\n${scenario}`);
  const verdict = await runIn(cwd, `own.yaml ${flags}`);
  t.same(problemsOf(verdict), []);
  const runs = join(cwd, ".faultline/runs");
  const linesOf = <Line>(file: string): readonly Line[] =>
    readFileSync(join(runs, readdirSync(runs)[0] ?? "", file), "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as Line);
  const operations = allOperationsOf(linesOf<HistoryLine>("history.ndjson"));
  return { verdict, events: linesOf<RunEvent>("events.ndjson"), operations };
}

/** Compares the verdict's loss with the client's history, without the check that found it. */
function compareLoss(t: Test, { verdict, events, operations }: Awaited<ReturnType<typeof run>>) {
  const [promotion] = verdict.dr?.promotions ?? [];
  t.has(promotion, { site: "recovery", isForced: true, rpoWrites: verdict.lost.acknowledged });
  const { rpoWrites = 0, rpoMs = 0 } = promotion ?? {};
  const outageAt = faultsOf(events).find(({ fault }) => fault === "refuse-link")?.at ?? 0;
  const noticedAt = events.find(
    (event) => event.what === "dr-lag" && event.link === "disconnected" && event.at > outageAt,
  )?.at;
  const promotedAt = events.find((event) => event.what === "dr-role" && event.epoch === 2)?.at ?? 0;
  const commits = operations.filter((one) => isUpdate(one) && ackedAt(one) < promotedAt);
  const recoveryPoint = Math.max(...commits.map(ackedAt)) - Math.round(1_000 * rpoMs);
  const unshipped = commits.filter(({ invokedAt }) => invokedAt > (noticedAt ?? promotedAt));
  const latest = commits.filter((commit) => ackedAt(commit) > recoveryPoint);
  const older = commits.filter((commit) => ackedAt(commit) <= recoveryPoint);
  t.ok(
    unshipped.some(({ f }) => f === "transfer"),
    "transfers were committed in the outage",
  );
  t.ok(
    older.some(({ f }) => f === "transfer"),
    "and before the recovery point",
  );
  t.ok(rpoWrites >= unshipped.length, `${rpoWrites} lost include ${unshipped.length} unshipped`);
  t.ok(rpoWrites <= latest.length, `${rpoWrites} lost are among the latest ${latest.length}`);
  t.equal(
    transfersChecker.check({ operations, events, options: {} }).verdict,
    "fail",
    "with the lost transfers, the final balances would not follow",
  );
}

await t.test(
  "a disaster in a catch-up costs only the latest commits",
  needsGuest("postgres"),
  async (t) => {
    const result = await run(t, CATCH_UP, "--guest postgres --workload bank");
    const { verdict, events } = result;
    const links = events
      .filter((event) => event.what === "dr-lag" && event.epoch === 1)
      .map(({ link }) => link);
    t.equal(
      links.findLast((link) => link !== "disconnected"),
      "catching-up",
    );
    for (const name of ["bank", "transfers", "consistent-prefix"]) t.ok(whyOf(verdict, name), name);
    t.match(whyOf(verdict, "bank"), /showed the total 800,/);
    t.match(whyOf(verdict, "file-system"), /^host dr: clean/);
    t.ok(verdict.lost.acknowledged > 0);
    t.equal(verdict.lost.acknowledged, verdict.lost.givenUp);
    compareLoss(t, result);
  },
);

await fullSizeTest(
  "planned moves lose nothing, even without fsync",
  needsGuest("redis-sentinel"),
  async (t) => {
    const { verdict } = await run(t, THERE_AND_BACK, "--guest redis --option appendfsync=everysec");
    t.equal(verdict.dr?.promotions.length, 2);
    t.equal(verdict.lost.acknowledged, 0);
  },
);

await t.test(
  "a fenced host's program neither writes nor replies",
  needsGuest("redis-sentinel"),
  async (t) => {
    const { verdict } = await run(t, FENCED, "--guest redis");
    t.match(whyOf(verdict, "fencing"), /no stale token wrote/);
    t.match(whyOf(verdict, "one-instance"), /never two/);
    t.match(whyOf(verdict, "file-system"), /^host storage: clean/);
    t.equal(verdict.lost.acknowledged, 0);
  },
);
