/** Replies that a fault has changed in ways that are easy to mistake for something else. */
import t from "tap";
import { proved, type Reply, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const FAST = { drainMs: 5_000, skipsPauses: true };
const WRITE = "### write\nPOST http://cluster/items\n\n{{id}}\n";
const read = (rule?: string): string =>
  `### read\n${rule ? `# @expect ${rule}\n` : ""}GET http://cluster/items/{{id}}\n`;

/** Stores a reply for each id. `damage` gets the ids of the run. */
async function damaged(
  rule: string | undefined,
  usual: (id: string) => Reply,
  damage: (replies: Map<string, Reply>, ids: string[], nowMs: () => number) => void,
  isOpen = false,
  probePeriodMs = 20,
) {
  const replies = new Map<string, Reply>();
  const shop = shopWith(({ line, body }) => {
    if (line.startsWith("GET")) return replies.get(line.split("/")[2] ?? "") ?? [404];
    replies.set(body, usual(body));
    return [201];
  });
  // The proof's writes are then older at its end than a new write at its first reading.
  const extraMs = () => 100 * shop.seen.length;
  const load = await proved(t, shop, WRITE + read(rule), { ...FAST, extraMs, probePeriodMs });
  await load.write(2);
  const { handle } = shop;
  shop.handle = (request, reply) => (handle(request, reply) && isOpen ? null : [201]);
  await load.write(1);
  shop.handle = handle;
  load.fault();
  damage(replies, [...replies.keys()].slice(-3), load.skippedMs);
  return load.judge();
}

await t.test("a broken @expect is a miss, unless @undone describes the reply", async (t) => {
  const done = (id: string): Reply => [200, { id, state: "done", count: 1, step: "sent" }];
  const rules =
    "$.state == done\n# @expect $.count == 1\n# @expect $.step == sent\n# @undone $.count == 0";
  const judged = (changes: (id: string) => object, isOpen = false) =>
    damaged(
      rules,
      done,
      (replies, [, , id = ""]) =>
        replies.set(id, [200, { id, state: "done", count: 1, step: "sent", ...changes(id) }]),
      isOpen,
    );
  t.match(await judged((id) => ({ state: "pending", poll: id })), { lost: 1, duplicates: /^pass/ });
  t.match(await judged(() => ({ count: 2 })), { lost: 1, duplicates: /^pass/ });
  t.match(await judged(() => ({ state: "cancelled", count: 0, step: "void" }), true), {
    atomicity: /^pass/,
  });
  for (const state of ["done", "pending"])
    t.match(
      await judged(() => ({ state, step: "cancelled" }), true),
      { atomicity: /^fail/ },
      state,
    );
});

await t.test("an empty file is no absent one", async (t) => {
  const checks = await damaged(
    undefined,
    (id) => [200, id],
    (replies, [, , id = ""]) => replies.set(id, [200, ""]),
    true,
  );
  t.match(checks, { atomicity: /^fail: .*only partly/ });
});

await t.test("a copy that arrives during the wait for another write is found", async (t) => {
  const checks = await damaged(
    undefined,
    (id) => [200, [id]],
    (replies, [first = "", second = ""], nowMs) => {
      const get = replies.get.bind(replies);
      replies.get = (id): Reply | undefined => {
        if (id === first) return nowMs() < 3_000 ? [404] : get(id);
        return id === second && nowMs() >= 3_000 ? [200, [id, id]] : get(id);
      };
    },
  );
  t.match(checks, { durability: /^pass/, duplicates: /^fail: 1 of 3/ });
});

await t.test("if a fault doubles old and new writes alike, the run does not pass", async (t) => {
  const checks = await damaged(
    undefined,
    (id) => [200, [id]],
    (replies) => {
      replies.get = (id): Reply | undefined => (replies.has(id) ? [200, [id, id]] : undefined);
    },
  );
  t.match(checks, { duplicates: /^fail: (\d+) of \1 writes/ });
});

await t.test("a reply of 10 MB can be quoted", async (t) => {
  const data = "x".repeat(10_000_000);
  const checks = await damaged(
    undefined,
    (id) => [200, { data, id }],
    (replies, [id = ""]) => replies.set(id, [200, { data, id, a: 1 }]),
    false,
    // The proof then sends few writes.
    1_000,
  );
  t.match(checks, { lost: 1, stories: [{ reads: [{ reply: /^200 …x+","id":"\d+","a":1\}$/ }] }] });
});
