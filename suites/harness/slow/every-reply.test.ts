/**
 * Enumerates what a crash can do to the reply for one write, among replies that develop and vary
 * without a fault. Each verdict is held against what was done to the write.
 */
import t from "tap";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { sampled } from "../../support/size.ts";
import { type Order, Orders, orderFile } from "../workload/requests/orders.ts";
import type { Reply } from "../workload/requests/shop.ts";

t.setTimeout(HUNG_AFTER_MS);

const CRASHES: Record<string, readonly ["whole" | "part" | "copy", (order: Order) => unknown]> = {
  nothing: ["whole", () => undefined],
  "a second attempt": ["part", (it) => Object.assign(it, { attempts: 2 })],
  "a new event": ["copy", (it) => it.events.push("recovered")],
  "a repeated event": ["copy", (it) => it.events.push("queued")],
  "no lines": ["part", (it) => it.lines.splice(0)],
  "one line less": ["part", (it) => it.lines.pop()],
  "an emptied note": ["part", (it) => Object.assign(it, { note: "" })],
  "a cut note": ["part", (it) => Object.assign(it, { note: "leave at" })],
  "another article": ["part", (it) => Object.assign(it.lines[1] ?? {}, { sku: "cup" })],
  "a stage that lasts": ["part", (it) => Object.assign(it, { stuckAt: 1 })],
  "all lines twice": ["copy", (it) => it.lines.push(...it.lines)],
  "one line twice": ["copy", (it) => it.lines.push(...it.lines.slice(1))],
};
const ENDINGS: readonly Reply[] = [[201], null, [400]];

const styles = [false, true].flatMap((isHtml) =>
  [0, 3_000].flatMap((stageMs) => [false, true].map((varies) => ({ isHtml, stageMs, varies }))),
);

for (const style of sampled(styles, 1)) {
  await t.test(JSON.stringify(style), async (t) => {
    // Slow work may not take the id from a reply, as it does with this link.
    const link = style.isHtml ? "/div/x-cancel" : "$.cancel";
    const file = orderFile(style.stageMs > 0 ? `# @ignore ${link}` : "");
    const wrong: string[] = [];
    for (const [index, [name, [truth, crash]]] of Object.entries(CRASHES).entries()) {
      for (const ending of sampled(
        [...ENDINGS.slice(index % 3), ...ENDINGS.slice(0, index % 3)],
        1,
      )) {
        const shop = Object.assign(new Orders(), style);
        const load = await shop.load(t, file, 8_000);
        load.pass(4_000);
        await load.write(style.varies ? 11 : 2);
        // An order without a note cannot lose it.
        while (shop.stored.size % 11 === 10) await load.write(1);
        shop.next.push([crash, ending]);
        await load.write(1);
        load.fault();
        load.pass(3_000);
        await load.write(2);
        const { durability, atomicity, duplicates, reads } = await load.judge();
        load.close();
        const found = Object.entries({ durability, atomicity, duplicates, reads })
          .filter(([, text = "pass"]) => !text.startsWith("pass"))
          .map(([check, text = ""]) => (text.startsWith("fail") ? check : text));
        const ofPart = ending?.[0] === 201 ? "durability" : "atomicity";
        const expected = { whole: "", part: ofPart, copy: "duplicates" }[truth];
        if (found.join() !== expected)
          wrong.push(
            `${name}, ${ending?.[0]}: ${found.join() || "nothing"} in place of ${expected}`,
          );
      }
    }
    t.same(wrong, []);
  });
}
