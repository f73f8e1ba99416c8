/**
 * Tests the checkers for transactions: the list-append, set and bank models. Each anomaly has an
 * example history that must fail, and the verdicts on random histories must equal those of a
 * brute-force search.
 */
import fc from "fast-check";
import t from "tap";
import {
  checkHistory,
  type HistoryOptions,
} from "../../../../harness/check/history/check-history.ts";
import { parseHistory } from "../../../../harness/check/history/formats.ts";
import { sized } from "../../../support/size.ts";

type Micro = [string, string, number | number[] | null];
type Call = readonly [f: string, argument: unknown, end: string, result?: unknown];

/** Sequential calls, in Jepsen's JSON. */
function historyOf(calls: readonly Call[], model: HistoryOptions["model"]) {
  const events = calls.flatMap(([f, value, type, result = value], process) => [
    { process, type: "invoke", f, value },
    { process, type, f, value: result },
  ]);
  return parseHistory(JSON.stringify(events), "h", model);
}

function check(calls: readonly Call[], options: Partial<HistoryOptions>) {
  const history = historyOf(calls, options.model);
  return checkHistory(history, { budgetMs: 10_000, ...options }).checks[0];
}

/** `x+1` appends 1 to x, and `x=12` reads x as [1, 2]. A leading `!` fails and a `?` times out. */
function transaction(text: string): Call {
  const micros = [...text.matchAll(/(\w)([+=])(\d*)/g)].map(
    ([, key = "", f, digits = ""]): Micro =>
      f === "+" ? ["append", key, Number(digits)] : ["r", key, Array.from(digits, Number)],
  );
  return ["txn", micros, text.startsWith("!") ? "fail" : text.startsWith("?") ? "info" : "ok"];
}

const isolated = (history: string, options: Partial<HistoryOptions> = {}) =>
  check(history.split(";").map(transaction), { model: "list-append", ...options });

const LEVELS = ["read-committed", "snapshot-isolation", "serializable"] as const;

await t.test("each anomaly fails from the level that forbids it", async (t) => {
  for (const [anomaly, passedLevels, history] of [
    ["G0", 0, "x+1 y+1;x+2 y+2;x=12 y=21"],
    ["G1a", 0, "!x+1;x=1"],
    ["G1b", 0, "x+1 x+2;x=1"],
    ["G1c", 0, "x+1 y=1;y+1 x=1"],
    ["corrupt", 0, "x+1;x+2;x=1;x=2"],
    ["corrupt", 0, "x+1;x=11"],
    ["corrupt", 0, "x=7"],
    ["corrupt", 0, "x+1 x+2;x=2"],
    ["corrupt", 0, "x=1 x+1"],
    ["corrupt", 0, "x+1 x="],
    ["G-single", 1, "x+1 y+1;x=1 y="],
    ["G-single", 1, "?x+1 y+1;x=1 y="],
    ["G-single", 1, "x+1;x=1 x+2;x=1 x+3"],
    ["G-single", 1, "x= x+1 y+1;y= x+2;y=1"],
    ["G-single", 1, "w+1;w=1 x= y+1 z+1;y= x+1 z+2"],
    ["G-nonadjacent", 1, "x+1;y+1;x=1 y=;x= y=1"],
    ["G-nonadjacent", 1, "x+1 z+1;y+1 w+1;z=1 y=;x= w=1"],
    ["G2-item", 2, "x= y+1;y= x+1;x=1 y=1"],
    ["G2-item", 2, "z+1;z=1 x= y+1;y= x+1"],
    ["", 3, "x+1;?x+2;!x+3;x=1 x+4 x=14;x=14"],
  ] as const) {
    for (const [index, isolation] of LEVELS.entries()) {
      const expected =
        index < passedLevels
          ? { verdict: "pass" }
          : { verdict: "fail", why: new RegExp(`^${anomaly} `) };
      t.match(isolated(history, { isolation }), expected, `${history} at ${isolation}`);
    }
  }
});

await t.test("a read may be stale, but the read-back holds every committed append", async (t) => {
  const readBack = (text: string) => {
    const history = historyOf(text.split(";").map(transaction), "list-append");
    const last = history.operations.at(-1);
    const operations = history.operations.map((operation) =>
      operation === last ? { ...operation, role: "readback" as const } : operation,
    );
    return checkHistory({ ...history, operations }, { budgetMs: 10_000, model: "list-append" })
      .checks[0];
  };
  t.match(isolated("x+1;x+2;x=1"), { verdict: "pass" });
  t.match(readBack("x+1;x+2;x=1"), { verdict: "fail", why: /without 2, which .* had committed/ });
  t.match(readBack("x+1;?x+2;!x+3;x=1"), { verdict: "pass" });
  t.match(readBack("x+1;?x+2;x=12;x=1"), { verdict: "fail", why: /^G1a .* with 2, .* read-back/ });
  t.match(readBack("x+1;?x+2;x=12;x=12"), { verdict: "pass" }, "it was read, and stays");
  t.match(readBack("x+1;?x+2;?x=12;x=1"), { verdict: "pass" }, "its reader did not commit");
  t.match(isolated("x+1;?x+2;x=12;x=1"), { verdict: "pass" }, "any other read may be stale");
});

await t.test("a cycle names its steps; nothing to check is unknown", async (t) => {
  t.match(
    isolated("x= y+1;y= x+1")?.cycle?.toSorted((a, b) => a.name.localeCompare(b.name)),
    [
      {
        detail: 'read("x") = [], append("y", 1)',
        edge: "rw",
        why: 'T0 missed T2\'s append of 1 to key "x"',
      },
      {
        detail: 'read("y") = [], append("x", 1)',
        edge: "rw",
        why: 'T2 missed T0\'s append of 1 to key "y"',
      },
    ],
  );
  t.match(isolated("x+1;y="), { verdict: "unknown" });
  t.match(isolated("x+1;x+1;x=11"), { verdict: "unknown", why: "unique" });
  t.match(check([["txn", [["w", "x", 1]], "ok"]], { model: "list-append" }), {
    verdict: "unknown",
  });
  const late = { isolation: "snapshot-isolation", budgetMs: 0 } as const;
  t.match(isolated("x= y+1;y= x+1;x=1 y=1", late), { verdict: "unknown", why: "longer than" });
});

await t.test("a long fork is not write skew, and a long cycle is reported briefly", async (t) => {
  t.notMatch(isolated("x+1;y+1;x=1 y=;x= y=1")?.why, /G2-item/);
  const ring = Array.from({ length: 1_000 }, (_, key): Call => {
    const micros = [
      ["append", key, 1],
      ["r", (key + 1) % 1_000, []],
    ];
    return ["txn", micros, "ok"];
  });
  t.match(check(ring, { model: "list-append" }), {
    why: "992 more steps",
    cycle: { length: 1_000 },
  });
});

await t.test("only strict serializability checks real time, and the others say so", async (t) => {
  for (const [history, why] of [
    ["x+1;x=1;x=", /^G-single-realtime .*T4 missed T0's .*; T\d ended before T4 began$/],
    ["x+1;x+2;x+3;x=13", /^G-single-realtime /],
    ["x+1;x+2;x=21", /^G0-realtime /],
    ["x=1;x+1", /^G1c-realtime /],
  ] as const) {
    t.match(isolated(history), { verdict: "pass", why: "real-time order is not checked" });
    t.match(isolated(history, { isolation: "strict-serializable" }), { verdict: "fail", why });
  }
  t.match(isolated("?x+1;x=;!x+2;x=1", { isolation: "strict-serializable" }), {
    why: /holds; none read before it appended, so no update could be lost$/,
  });
  t.match(isolated("x=,x+1;x=1", { isolation: "strict-serializable" }), { why: /holds$/ });
});

type State = Readonly<Record<string, readonly number[]>>;

/**
 * The state after a transaction that ran on `snapshot`, or null if it cannot commit on `latest`.
 */
function commit(micros: readonly Micro[], snapshot: State, latest: State): State | null {
  const own: Record<string, readonly number[]> = {};
  for (const [f, key, value] of micros) {
    const list = own[key] ?? snapshot[key] ?? [];
    if (f === "r" ? String(list) !== String(value) : snapshot[key] !== latest[key]) return null;
    if (f === "append") own[key] = [...list, Number(value)];
  }
  return { ...latest, ...own };
}

/** Tries every order of the commits and, if they may be stale, every earlier snapshot for each. */
function isPossible(rest: readonly Micro[][], mayBeStale: boolean, past: State[] = [{}]): boolean {
  const [latest = {}] = past;
  const fitsNext = (micros: Micro[]): boolean => {
    const snapshots = mayBeStale ? past : [latest];
    const next = snapshots.map((it) => commit(micros, it, latest)).find((it) => it !== null);
    const others = rest.filter((other) => other !== micros);
    return next !== undefined && isPossible(others, mayBeStale, [next, ...past]);
  };
  return rest.length === 0 || rest.some(fitsNext);
}

for (const isolation of ["serializable", "snapshot-isolation"] as const) {
  await t.test(`the verdict for ${isolation} equals that of brute force`, async (t) => {
    const step = fc.record({
      by: fc.nat(4),
      key: fc.constantFrom("x", "y"),
      isRead: fc.boolean(),
      stale: fc.constantFrom(0, 0, 0, 1, 2),
    });
    const mayBeStale = isolation === "snapshot-isolation";
    const seen = { pass: 0, fail: 0 };
    const property = fc.property(fc.array(step, { minLength: 3, maxLength: 11 }), (steps) => {
      // The steps run interleaved and without locks, and some reads are stale.
      const lists = { x: [] as number[], y: [] as number[] };
      const all: Micro[][] = [[], [], [], [], []];
      for (const [element, { by, key, isRead, stale }] of steps.entries()) {
        if (!isRead) lists[key].push(element);
        const read = lists[key].slice(0, Math.max(0, lists[key].length - stale));
        all[by]?.push(isRead ? ["r", key, read] : ["append", key, element]);
      }
      // Some violations of snapshot isolation show only once the order of the appends is known.
      if (mayBeStale) all.push(Object.entries(lists).map(([key, list]) => ["r", key, list]));
      const found = check(
        all.map((micros): Call => ["txn", micros, "ok"]),
        { model: "list-append", isolation },
      );
      const hasFailed = found?.verdict === "fail";
      seen[hasFailed ? "fail" : "pass"] += 1;
      return hasFailed !== isPossible(all, mayBeStale);
    });
    const numRuns = sized({ small: 300, full: 3_000 });
    fc.assert(property, { seed: 1, numRuns });
    t.ok(seen.pass > numRuns / 6 && seen.fail > numRuns / 6, JSON.stringify(seen));
  });
}

await t.test("the verdict for strict-serializable equals that of brute force", async (t) => {
  const timed = fc.record({
    from: fc.nat(8),
    span: fc.nat(3),
    steps: fc.array(fc.tuple(fc.constantFrom("x", "y"), fc.boolean()), { maxLength: 3 }),
  });
  const seen = { pass: 0, fail: 0 };
  const property = fc.property(fc.array(timed, { minLength: 2, maxLength: 5 }), (drawn) => {
    // The transactions run one after another, whatever their time stamps say.
    const lists = { x: [] as number[], y: [] as number[] };
    const all = drawn.map(({ from, span, steps }, op) => {
      const value = steps.map(([key, isRead]): Micro => {
        return isRead
          ? ["r", key, [...lists[key]]]
          : ["append", key, lists[key].push(lists[key].length + 1)];
      });
      return { op, from, to: from + span, value };
    });
    const hasOrder = (rest: typeof all, state: State): boolean =>
      rest.length === 0 ||
      rest.some((it) => {
        const next = rest.some(({ to }) => to < it.from) ? null : commit(it.value, state, state);
        return (
          next !== null &&
          hasOrder(
            rest.filter((other) => other !== it),
            next,
          )
        );
      });
    const events = all.flatMap(({ op, from, to, value }) => [
      { type: "invoke", at: from, process: op, op, f: "txn", value },
      { type: "ok", at: to, process: op, op, value },
    ]);
    const history = parseHistory(JSON.stringify(events), "h", "list-append");
    const options = {
      model: "list-append",
      isolation: "strict-serializable",
      budgetMs: 1e4,
    } as const;
    const hasFailed = checkHistory(history, options).verdict === "fail";
    seen[hasFailed ? "fail" : "pass"] += 1;
    return hasFailed !== hasOrder(all, {});
  });
  fc.assert(property, { seed: 1, numRuns: sized({ small: 150, full: 1_500 }) });
  const common = sized({ small: 20, full: 200 });
  t.ok(seen.pass > common && seen.fail > common, JSON.stringify(seen));
});

await t.test("a set keeps what was acknowledged, and only what may have been added", async (t) => {
  const adds: Call[] = [
    ["add", 1, "ok"],
    ["add", 2, "info"],
    ["add", 3, "fail"],
  ];
  const after = (read: number[]) => check([...adds, ["read", null, "ok", read]], { model: "set" });
  t.equal(after([1])?.verdict, "pass");
  t.equal(after([2, 1])?.verdict, "pass");
  t.match(after([2]), { verdict: "fail", why: "missing from the last read: 1" });
  t.match(after([1, 3]), { verdict: "fail", why: "never sent: 3" });
  t.equal(check([["read", null, "ok", []], ...adds], { model: "set" })?.verdict, "unknown");
  t.throws(() => check([["read", ["key", null], "ok"]], { model: "set" }), /takes no keys/);
  t.throws(() => check(adds, {}), /try --model set/);
});

await t.test("a bank keeps its total", async (t) => {
  const read = (a: number, b: number): Call => ["read", null, "ok", { a, b }];
  const transfer: Call = ["transfer", { from: "a", to: "b", amount: 1 }, "ok"];
  t.equal(check([read(5, 5), transfer, read(4, 6)], { model: "bank" })?.verdict, "pass");
  t.equal(check([read(5, 5), transfer, read(4, 5)], { model: "bank" })?.verdict, "fail");
  t.equal(check([transfer, read(4, 5)], { model: "bank", initial: "10" })?.verdict, "fail");
  t.equal(check([read(5, 5), transfer], { model: "bank" })?.verdict, "unknown");
});

await t.test("EDN transactions need no :f, and JSON may hold a register", async (t) => {
  const edn = ["[:append :x 1N]", "[:r :x [0x1]]"]
    .flatMap((micro) =>
      ["invoke", "ok"].map((type) => `{:process 0 :type :${type} :value [${micro}]}`),
    )
    .join("\n");
  const options = { model: "list-append", budgetMs: 1_000 } as const;
  t.equal(checkHistory(parseHistory(edn, "h", options.model), options).verdict, "pass");
  t.equal(
    check(
      [
        ["write", 1, "ok"],
        ["read", null, "ok", 1],
      ],
      {},
    )?.verdict,
    "pass",
  );
  t.equal(
    check(
      [
        ["write", 1, "ok"],
        ["read", null, "ok", 2],
      ],
      {},
    )?.verdict,
    "fail",
  );
});
