/** A history gets the same verdict in every format, and never passes when it is truncated. */
import t from "tap";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import { checkHistory } from "../../../../harness/check/history/check-history.ts";
import { parseHistory } from "../../../../harness/check/history/formats.ts";
import { isObservation } from "../../../../harness/check/history/hints.ts";
import { judgeLinearizability } from "../../../../harness/check/linearizability/linearizability.ts";
import { type Operation, operationsOf } from "../../../../harness/check/shared/operations.ts";
import { fullSizeTest } from "../../../support/size.ts";
import { drawsFrom } from "./generated-history.ts";
import { toJepsen } from "./jepsen-writer.ts";
import { nearlyRightHistory } from "./small-history.ts";

const check = (text: string) => checkHistory(parseHistory(text, "h"), { budgetMs: 10_000 });

function spellings(seed: number): readonly string[] {
  const lines = nearlyRightHistory(seed);
  const edn = toJepsen(lines, "edn");
  return [
    lines.map((line) => `\r\n${JSON.stringify(line)}\r\n`).join(""),
    JSON.stringify(lines, null, 2),
    edn,
    `; comment\n[${edn.replaceAll(", :", "\n :")}] ; end`,
    `({:process :nemesis, :type :info, :f :start, :value #{"n1"}} ${edn.replaceAll("\n", " ")})`,
    edn.replaceAll("{", "#jepsen.history.Op{"),
    `INFO jepsen.core - Running test\n${toJepsen(lines, "log")}`,
    toJepsen(lines, "log").replaceAll("INFO  jepsen.util - ", ""),
    toJepsen(lines, "log").replaceAll(
      " jepsen.util -",
      "[2020-01-01 10:00:00,000] worker 0 - jepsen.util",
    ),
  ];
}

await fullSizeTest("all formats agree, whole and truncated", (t) => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 150; seed += 1) {
    const lines = nearlyRightHistory(seed);
    const found = judgeLinearizability(operationsOf(lines)).check.verdict;
    const verdict = operationsOf(lines).some(isObservation) ? found : "unknown";
    seen.add(verdict);
    const wrong = spellings(seed).filter((text) => {
      const cut = check(text.slice(0, -4 - (seed % 8) - (text.endsWith("end") ? 6 : 0))).verdict;
      return (
        check(text).verdict !== verdict || cut === "pass" || (cut === "fail" && verdict !== cut)
      );
    });
    if (wrong.length > 0) t.fail(`seed ${seed}`, { wrong });
  }
  t.same([...seen].sort(), ["fail", "pass", "unknown"]);
  t.end();
});

await t.test("a violation before the cut fails, and is located by line", (t) => {
  const stale = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil\n1 :inv";
  t.match(check(stale), { verdict: "fail", checks: [{ why: /read on line 3 .* on line 1/ }] });
  t.end();
});

await t.test("put and append work on one key, which starts as the empty string", (t) => {
  const call = (f: string, value: string): string =>
    ["invoke", "ok"]
      .map((type) => `{:process 0 :type :${type} :f :${f} :key 7 :value "${value}"}\n`)
      .join("");
  const start = call("get", "") + call("append", "a") + call("put", "b") + call("append", "c");
  t.equal(check(start + call("get", "bc")).verdict, "pass");
  t.equal(check(start + call("get", "abc")).verdict, "fail");
  t.end();
});

await t.test("invalid histories are refused with the line and the cause", (t) => {
  const cases = {
    "0 :invoke :txn [[:r 1 nil]]\n": /h:1: :txn is not supported/,
    "0 :ok :read 1\n": /h:1: .* did not invoke/,
    "0 :invoke :read nil\n0 :invoke :read nil\n": /h:2: .* has not completed/,
    "0 :invoke :read nil\n0 :okay :read 1\n": /h:2: .* got :okay/,
    "0 :invoke :cas 1\n": /\[old new\]/,
    "0 :invoke :cas [1\n": /EDN value/,
    "0 :invoke :txn [[:w 1 5]]\n": /rw-register/,
    " \n": /is empty/,
    "{:type :invoke :f :read}\n": /:process/,
    "{:process 0 :type :invoke :f :read}\n]\n": /h:2: invalid EDN/,
    "[{}]": /element 1/,
    "hello\n": /expected NDJSON/,
  };
  for (const [text, message] of Object.entries(cases)) {
    t.throws(() => check(text), { code: "BAD_RECORD", message });
  }
  t.end();
});

/** One finished operation in EDN. */
const call = (f: string, invoked: string, completed = invoked, type = "ok"): string =>
  `{:process 0 :type :invoke :f :${f} :value ${invoked}}\n` +
  `{:process 0 :type :${type} :f :${f} :value ${completed}}\n`;
const why = (text: string): string => check(text).checks[0]?.why ?? "";

await t.test("a history in which nothing succeeded is unknown", async (t) => {
  const refused = call("write", "1", "1", "fail") + call("read", "nil", "nil", "info");
  t.match(check(refused), { verdict: "unknown", checks: [{ why: /no read succeeded/ }] });
  t.equal(check(refused + call("read", "nil")).verdict, "pass");
});

await t.test("an initial value is honoured, suggested and not overstretched", async (t) => {
  const from = (initial: string, text: string): string =>
    checkHistory(parseHistory(text, "h"), { budgetMs: 10_000, initial }).verdict;
  const history = call("read", "nil", "7") + call("cas", "[7 8]") + call("write", "7");
  t.match(check(history), { verdict: "fail", checks: [{ why: /pass --initial 7$/ }] });
  t.same([from("7", history), from("0", history)], ["pass", "fail"]);
  const stale = call("write", "1") + call("read", "nil", "7");
  t.equal(from("7", stale), "fail");
  t.notMatch(why(stale), /--initial/);
  t.equal(
    from("7", call("read", "[:x nil]", "[:x 7]") + call("read", "[:y nil]", "[:y 7]")),
    "pass",
  );
  t.equal(from("7", call("write", "1", "1", "info")), "unknown");
  t.throws(() => from("7", call("append", "1") + call("read", "nil", "[1]")), /has lists/);
});

await t.test("durability says why some writes cannot be checked", async (t) => {
  const writes = call("write", "[:x 1]") + call("write", "[:x 2]");
  const kept = ["[:y 1]", "[:z 1]"].map((it) => call("write", it) + call("read", it)).join("");
  const { operations } = parseHistory(writes + kept, "h");
  const read = operations.map((it) => (it.f === "read" ? { ...it, role: "readback" } : it));
  t.match(checkDurability(read as Operation[], []).check, {
    verdict: "pass",
    why: /^2 acknowledged writes read back intact; 2 others cannot be checked: overwritten/,
  });
});

await t.test("a failed write that was read is named", async (t) => {
  const seen = call("write", "1") + call("write", "2", "2", "fail") + call("read", "nil", "2");
  t.equal(check(seen).verdict, "fail");
  t.match(why(seen), /only the write on line 3 wrote 2, and it is recorded as failed; .* :info/);
  t.match(why(call("write", "2") + seen), /overwritten .*; if the write on line 5 timed out/);
  const list = call("append", "1", "1", "fail") + call("read", "nil", "[1]");
  t.match(why(list), /only the append on line 1 wrote 1.* :info/);
  t.notMatch(why(call("write", "1") + call("read", "nil", "2")), /:info/);
});

await t.test("a history of another model is refused, never failed", async (t) => {
  for (const [text, message] of [
    [call("write", "[[:w 4 1] [:w 5 1]]"), /h:1: .*micro-operations/],
    [call("read", "[9 [[:r 4 nil]]]"), /h:1: .*micro-operations/],
    [
      call("write", "[4 [nil 2]]", "[4 [1 2]]") + call("read", "[4 nil]", "[4 [1 2]]"),
      /h:2: .*another value/,
    ],
    [call("write", "2") + call("read", "nil", "{:value 2 :version 1}"), /h:4: .*a collection/],
    [call("append", "2") + call("read", "nil", "#{2}"), /h:4: .*a collection/],
    [call("cas", "[1 2]", "false"), /h:2: .*another value/],
  ] as const) {
    t.throws(() => check(text), { code: "BAD_RECORD", message });
  }
  const pairs = call("write", "{:a 1}") + call("write", "{:a 2}");
  t.equal(check(pairs + call("read", "nil", "{:a 2}")).verdict, "pass");
  t.equal(check(pairs + call("read", "nil", "{:a 1}")).verdict, "fail", "collections are values");
});

await t.test("Clojure's printed literals do not stop the parser", async (t) => {
  const literals = String.raw`[#"n\d+\"]" ##NaN ##-Inf #'a/b #object[a.B 0x1f "x"] 1/2]`;
  const nemesis = `{:process :nemesis :type :info :f :kill :value ${literals}}\n`;
  const history = (read: string): string =>
    call("write", '"#"') + nemesis + call("read", "nil", read);
  t.equal(check(history('"#"')).verdict, "pass");
  t.equal(check(history('"##NaN"')).verdict, "fail");
});

/** Tries every order of the operations on one string. */
function hasOrder(left: readonly Operation[], state: string): boolean {
  if (left.every(({ end }) => end.kind === "info")) return true;
  return left.some((next) => {
    const { f, value, expected, end, invokedAt } = next;
    if (left.some((other) => other.end.kind === "ok" && other.end.at < invokedAt)) return false;
    if (f === "read" && end.kind === "ok" && end.value !== state) return false;
    if (f === "cas" && expected !== state) return false;
    const kept = f === "read" || f === "append" ? state : "";
    return hasOrder(
      left.filter((other) => other !== next),
      kept + (value ?? ""),
    );
  });
}

await fullSizeTest("the string model agrees with an exhaustive search", (t) => {
  const draw = drawsFrom(1);
  const below = (count: number): number => Math.floor(draw() * count);
  const text = (): string => ["", "a", "b", "a", "ab", "ba", "aab"][below(7)] ?? "";
  const functions = ["append", "read", "append", "read", "write", "cas", "delete"] as const;
  const counts = { pass: 0, fail: 0, unknown: 0 };
  for (let round = 0; round < 5_000; round += 1) {
    const operations = Array.from({ length: 3 + below(5) }, (_, op): Operation => {
      const f = functions[op < 2 ? op : below(7)] ?? "read";
      const invokedAt = below(15);
      const ok = { kind: "ok", at: invokedAt + below(10), value: text() } as const;
      const common = { op, process: op, key: "k", role: "load", site: null } as const;
      const value = f === "read" || f === "delete" ? null : text();
      return {
        ...common,
        f,
        value,
        expected: text(),
        invokedAt,
        end: draw() < 0.25 ? { kind: "info" } : ok,
      };
    });
    const { verdict } = judgeLinearizability(operations, { appendsToStrings: true }).check;
    counts[verdict] += 1;
    if (verdict !== (hasOrder(operations, "") ? "pass" : "fail"))
      t.fail(JSON.stringify(operations));
  }
  t.ok(counts.pass > 1_000 && counts.fail > 1_000, JSON.stringify(counts));
  t.end();
});
