/**
 * A fault on a compose service proves something only if the clients' requests depended on that
 * service. Otherwise the service was "not exercised", and the run's verdict is unknown. The tests
 * cover how dependence is inferred from each link's traffic, idle and under load. The last one
 * covers the check for services that keep crashing.
 */
import t from "tap";
import { checkStability } from "../../../../harness/check/services/stability.ts";
import type { Flow } from "../../../../harness/record/traffic.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";
import { callsOf, exerciseOf } from "../../../../harness/systems/stack/exercised.ts";
import { composeMs } from "../../../../harness/systems/stack/stability.ts";

const REQUESTS = 250;
const flow = (link: string, exchanges: number, bytesEach = 100): Flow => {
  const [from = "", to = ""] = link.split(">");
  const counts = { connections: 0, calls: exchanges, replies: exchanges };
  return { from, to, ...counts, bytes: exchanges * bytesEach };
};
const FRONT = flow("clients-a>app", REQUESTS);
const WINDOW = { idleUs: 1_500_000, fromUs: 0, toUs: 2_500_000 };

function usedLinks(idle: readonly Flow[], loaded: readonly Flow[]): readonly string[] {
  return callsOf({ ...WINDOW, idle, loaded: [FRONT, ...loaded] }, REQUESTS).flatMap((it) =>
    it.isExercised && it.from !== FRONT.from ? `${it.from}>${it.to} ${it.roundTrips}` : [],
  );
}

await t.test("traffic that grows with the load is dependence", async (t) => {
  const db = flow("app>db", 3 * REQUESTS);
  t.same(usedLinks([], [db]), ["app>db 3"]);
  t.same(usedLinks([flow("app>db", 15)], [flow("app>db", 25 + REQUESTS)]), ["app>db 1"]);
  t.match(usedLinks([], [db, flow("worker>db", REQUESTS)]), { 1: "worker>db 1" }, "a worker");
  const stream = { ...flow("replica>db", 2), replies: REQUESTS };
  t.match(usedLinks([flow("replica>db", 1)], [db, stream]), { 1: /^replica>db 0$/ }, "a replica");
  const polls = [flow("worker>db", 2, 20)];
  t.match(usedLinks(polls, [db, flow("worker>db", 3, 2_000)]), { 1: /^worker>db/ }, "a poller");
  t.same(usedLinks([], [flow("app>db", 1, 5_000)]), ["app>db 0"], "writes in batches");
});

await t.test("background traffic is not", async (t) => {
  t.same(usedLinks([flow("check>app", 12)], [flow("check>app", 26)]), [], "health checks");
  t.same(usedLinks([flow("app>db", 1_500)], [flow("app>db", 2_700)]), [], "a fast keep-alive");
  t.same(usedLinks([], [flow("app>db", 1)]), [], "a slow keep-alive");
  t.same(
    usedLinks([], [flow("metrics>app", 2, 100_000)]),
    [],
    "a scrape that the idle time missed",
  );
  t.same(usedLinks([flow("metrics>app", 1, 9e4)], [flow("metrics>app", 3, 1e5)]), []);
  t.same(usedLinks([], [flow("cron>other", 500)]), [], "a burst that no request leads to");
});

function findings(hit: readonly string[][], errors: readonly (readonly [number, string])[] = []) {
  const head = { at: 0, source: "harness" } as const;
  const loaded = [flow("clients-a>app", 1), flow("app>db", 100), flow("cron>db", 1)];
  const events: RunEvent[] = [
    { ...head, what: "traffic", ...WINDOW, idle: [], loaded },
    ...hit.map((ends, index): RunEvent => {
      const fault = { fault: "fault", target: ends.join(">"), atInjectUs: 3e6 + index };
      return { ...head, what: "fault", state: "injected", ...fault };
    }),
    { ...head, what: "stack", hits: hit.map((it, index) => ({ at: 3e6 + index, parts: [it] })) },
  ];
  const lines = errors.flatMap(([at, error], op): HistoryLine[] => [
    { type: "invoke", at, op, process: op, f: "ping", key: "", value: null, role: "probe" },
    { type: "fail", at, op, process: op, error },
  ]);
  return exerciseOf({ events, lines });
}

await t.test("a run in which nothing was exercised does not pass", async (t) => {
  t.match(findings([["db"]]).checks, [{ verdict: "pass" }]);
  t.match(findings([["db", "app"]]).checks, [{ verdict: "pass" }]);
  t.match(findings([["cron"]]).checks, [{ verdict: "unknown", why: /^not exercised.* of cron$/ }]);
  t.match(findings([["cron", "db"]]).checks, [{ verdict: "unknown" }], "an idle link of db");
  t.match(findings([["db"], ["cron"]], [[4e6, "TIMEOUT"]]), {
    checks: [{ verdict: "pass" }],
    notExercised: ["fault of cron"],
  });
  t.same(exerciseOf({ events: [], lines: [] }).checks, [], "a record of an earlier release");
});

await t.test("failed requests are counted by status, and prove a dependence", async (t) => {
  const errors = ["TIMEOUT", "status 502, expected 200", "status 502", "ABORTED: no", "odd"];
  const during = errors.map((error) => [4e6, error] as const);
  const { checks, failures } = findings([["cron"]], during);
  t.match(checks, [{ verdict: "pass" }]);
  t.same(failures, [
    { status: "502", count: 2 },
    { status: "timeout", count: 1 },
    { status: "other", count: 1 },
  ]);
  t.match(findings([["cron"]], during.slice(0, 1)).checks, [{ verdict: "unknown" }], "but not one");
  const flaky = findings([["cron"]], [[1e6, "status 502"], ...during]);
  t.match(flaky.checks, [{ verdict: "unknown" }], "unless they also failed before the fault");
});

await t.test("a crash loop fails, and an unfinished watch proves nothing", async (t) => {
  const event = { at: 0, source: "harness", what: "stability", restarted: ["worker"] } as const;
  const crashing = [{ service: "worker", crashes: 3, status: 1 }];
  t.match(checkStability([event]), [{ verdict: "pass" }]);
  t.match(checkStability([{ ...event, crashing }]), [{ verdict: "fail", why: /^worker keeps/ }]);
  t.match(checkStability([{ ...event, isCutShort: true }]), [{ verdict: "unknown" }]);
  t.same(["1m30s", "500ms", "1.5s", undefined].map(composeMs), [90_000, 500, 1_500, undefined]);
});
