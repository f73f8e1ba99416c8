/** An annotation keeps its advice within the length at which GitHub's runner cuts it. */
import t from "tap";
import type { Story } from "../../harness/record/story.ts";
import { renderAnnotations } from "../../reports/ci/annotations.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import { RELEASED } from "./sample-runs.ts";

function messageFor(readCount: number, text: string): string {
  const exchange = { name: "write", at: "a.http:1", request: text, reply: text };
  const story: Story = {
    check: "durability",
    title: "Write 7 is lost",
    at: "a.http:1",
    sent: [exchange],
    reads: Array.from({ length: readCount }, (_, index) => ({
      ...exchange,
      name: `read-${index}`,
      finding: "absent",
      isWhole: false,
    })),
    remedy: "Sync the file.",
    allow: { line: "# @allow loss 5s", above: ["the write"] },
    otherCount: 0,
    others: [],
    log: [],
  };
  const verdict = { ...RELEASED.verdict, stories: [story] };
  const runs = [{ ...RELEASED, verdict, record: "", title: "", tookMs: 1 }];
  const line = renderAnnotations(summarizeResults({ command: "run", commit: "", runs }), "/");
  return decodeURIComponent(line.split("::")[2] ?? "").trimEnd();
}

await t.test("long exchanges are shortened, and the advice is whole", async (t) => {
  for (const readCount of [4, 30, 2_000]) {
    const message = messageFor(readCount, "50% ".repeat(100));
    t.ok(message.length <= 4_096, `${readCount} reads take ${message.length} characters`);
    t.match(message, /\nSync the file\.\nIf you accept that.*\n# @allow loss 5s$/);
    if (readCount < 100) t.match(message, `read-${readCount - 1}: absent`);
  }
  t.notMatch(messageFor(1, "x".repeat(400)), "…", "a story that fits is not cut");
});
