/** A history gets the same verdict in every format, and never passes when it is truncated. */
import t from "tap";
import { checkHistory } from "../../../harness/check/history/check-history.ts";
import { parseHistory } from "../../../harness/check/history/formats.ts";
import {
  checkLinearizability,
  judgeLinearizability,
} from "../../../harness/check/linearizability/linearizability.ts";
import type { Operation } from "../../../harness/check/operations.ts";
import { drawsFrom } from "./generated-history.ts";
import { toJepsen } from "./jepsen-writer.ts";
import { nearlyRightHistory } from "./small-history.ts";

const check = (text: string) => checkHistory(parseHistory(text, "h"), 10_000);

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

await t.test("all formats agree, whole and truncated", (t) => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 150; seed += 1) {
    const { verdict } = checkLinearizability(nearlyRightHistory(seed)).check;
    seen.add(verdict);
    const wrong = spellings(seed).filter((text) => {
      const cut = check(text.slice(0, -4 - (seed % 8) - (text.endsWith("end") ? 6 : 0))).verdict;
      return (
        check(text).verdict !== verdict || cut === "pass" || (cut === "fail" && verdict !== cut)
      );
    });
    if (wrong.length > 0) t.fail(`seed ${seed}`, { wrong });
  }
  t.same([...seen].sort(), ["fail", "pass"]);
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
    "0 :invoke :write 9007199254740993\n": /suffix N/,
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

await t.test("the string model agrees with an exhaustive search", (t) => {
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
