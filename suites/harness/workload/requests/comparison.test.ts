/** Replies are compared with those for writes that no fault has hit. Each case has its control. */
import t from "tap";
import { storyLines } from "../../../../reports/model/stories.ts";
import { sampled } from "../../../support/size.ts";
import { BY_ID, Ledger, ledgerFile, type TABLES } from "./ledger.ts";
import { FAST, fileOf, PASSES, withReplies } from "./one-victim.ts";
import { type Order, Orders, orderFile } from "./orders.ts";
import { settle } from "./settle.ts";
import { NEW_WRITES, proved, type Reply, shopWith } from "./shop.ts";

t.setTimeout(300_000);

async function after(
  crash: (order: Order) => unknown,
  reply: Reply,
  shop = new Orders(),
  file = orderFile(),
) {
  const load = await shop.load(t, file);
  await load.write(2);
  load.pass(60_000);
  shop.next.push([crash, reply]);
  await load.write(1);
  load.fault();
  await load.write(1);
  return { ...(await load.judge()), history: load.history };
}

await t.test("a story shows the difference, and a harmless one needs a line", async (t) => {
  const { stories } = await after((order) => order.lines.splice(0), [201]);
  t.match(stories[0]?.reads[0]?.differences, [
    /^`\$\.lines` has 0 items\. In \d+ other writes it has 2\.$/,
  ]);
  const retried = (file: string) =>
    after((order) => Object.assign(order, { attempts: 2 }), [201], new Orders(), file);
  t.same(await settle(orderFile(), retried), ["durability fail", "# @ignore $.attempts"]);
});

await t.test("a 2xx with the id is not whole for that alone", async (t) => {
  const note = fileOf("items/{{id}}", "note {{id}} {{$guid}} and its text");
  const damages: readonly ((body: string) => Reply)[] = [
    (body) => [200, body.slice(0, 15).padEnd(body.length, "\0")],
    (body) => [200, body.replace(/ \S+-\S+/, " other")],
    (body) => [200, { error: `cannot load ${body}` }],
    (body) => [202, body],
    () => [425, "still being processed"],
  ];
  t.match(await withReplies(note, (body) => [200, body]), PASSES);
  for (const damage of sampled(damages, 2)) {
    const show = (body: string, isVictim: boolean): Reply =>
      isVictim ? damage(body) : [200, body];
    t.match(await withReplies(note, show), { lost: 1, durability: /^fail/ }, String(damage));
    t.match(await withReplies(note, show, null), { atomicity: /^fail/ }, String(damage));
  }
});

await t.test("a read that redirects must lead to what the write has sent", async (t) => {
  const file = fileOf("items/{{id}}", "http://example.com/{{id}}", "# @expect status 302");
  const judged = (target: string) =>
    withReplies(file, (body, isVictim) => [302, "", { location: isVictim ? body + target : body }]);
  t.match(await judged(""), PASSES);
  t.match(await judged("0"), { lost: 1, durability: /^fail: .*`Location`/ });
});

await t.test("a larger number is no copy", async (t) => {
  const file = fileOf("items/{{id}}", "{{id}}", "# @expect $.status == 2\n# @allow duplicates");
  const checks = await withReplies(file, (id, isVictim) => [200, { id, status: isVictim ? 3 : 2 }]);
  t.match(checks, { durability: /^fail: .*breaks @expect/, duplicates: /^pass/ });
});

await t.test("a second row of the write is a copy, whatever differs in it", async (t) => {
  const rows = (id: string, isVictim: boolean) => [
    { id, state: "paid" },
    ...(isVictim ? [{ id, state: "new" }] : []),
  ];
  const file = fileOf("items/{{id}}");
  const keyed = (id: string, isVictim: boolean) =>
    Object.fromEntries(
      rows(id, isVictim).map((row, index) => [`k${Number(id) % 997}-${index}`, row]),
    );
  for (const show of [rows, keyed])
    t.match(await withReplies(file, (id, isVictim) => [200, show(id, isVictim)]), {
      duplicates: /^fail: 1 of 3/,
    });
});

await t.test("a listing with two collections shows a loss in either", async (t) => {
  const shop = new Ledger();
  shop.onRead = () => [200, { orders: shop.rows.orders, cards: shop.rows.ledger }];
  const control = await proved(t, shop, ledgerFile({ read: "/orders" }), FAST);
  await control.write(3);
  t.match(await control.judge(), PASSES);
  const load = await control.nextRun();
  await load.write(3);
  shop.rows.ledger.pop();
  t.match(await load.judge(), { lost: 1, durability: /`\$\.cards` has 0 items/ });
});

await t.test("a write is read back whatever its reply", async (t) => {
  for (const status of sampled([400, 408, 422, 499], 1)) {
    const shop = new Ledger();
    const load = await proved(t, shop, ledgerFile(BY_ID), FAST);
    shop.next.push([["orders"], [status]], [[], [status]]);
    await load.write(3);
    t.match(await load.judge(), { atomicity: /^fail: 1 of 2/ }, `${status}`);
  }
});

await t.test("a part that refusals leave without a fault needs a line", async (t) => {
  const judged = (part: readonly (typeof TABLES)[number][]) => async (file: string) => {
    const shop = new Ledger();
    const load = await proved(t, shop, file, FAST);
    shop.next.push([["orders"], [409]], [["orders"], [409]], [part, null]);
    await load.write(4);
    load.fault();
    return load.judge();
  };
  const file = ledgerFile(BY_ID);
  t.same(await settle(file, judged(["orders"])), ["atomicity fail", "# @allow partial"]);
  t.match(await judged(["ledger"])(file), { atomicity: /^fail: 3 of 3/ });
});

const RULES = '# @expect $.state == "done"\n# @expect $.charged == 100';

await t.test("a failure prints the lines that accept its reply, and all must hold", async (t) => {
  const judged = (charged: number, lines: string, reply: Reply = null) =>
    withReplies(
      fileOf("items/{{id}}", "{{id}}", `${RULES}\n${lines}`),
      (id, isVictim) => [
        200,
        isVictim ? { id, state: "timed_out", charged } : { id, state: "done", charged: 100 },
      ],
      reply,
    );
  const { atomicity, stories } = await judged(0, "");
  const lines = ['# @undone $.state == "timed_out"', "# @undone $.charged == 0"];
  t.match(atomicity, /^fail/);
  t.match(stories[0]?.undone, [{ lines, above: /^read \(/ }]);
  t.match(await judged(0, lines.join("\n")), { atomicity: /^pass: .*1 undone by the application/ });
  t.match(await judged(100, lines.join("\n")), { atomicity: /^fail/ }, "failed, but charged");
  const misspelt = `${lines[0]}\n# @undone $.chargd != 100`;
  t.match(await judged(100, misspelt), { atomicity: /^fail/ }, "a path that matches nothing");
  t.match(await judged(0, lines.join("\n"), [202]), { lost: 1, durability: /^fail: .*it undone$/ });
  const [story] = (await judged(0, "", [202])).stories;
  const text = (story ? storyLines(story) : []).map((line) => line.text).join("\n");
  t.match(
    text,
    /# @undone \$\.charged == 0\n.*also put this line above the write:\n# @allow loss 40s$/,
  );
});

await t.test("an acknowledged write that is undone needs @allow loss too", async (t) => {
  const file = orderFile(
    '# @expect $.state == "done"\n# @undone $.state == "queued"',
    "# @allow loss 30s",
  );
  const { durability } = await after(
    (order) => Object.assign(order, { stuckAt: 0 }),
    [201],
    new Orders(),
    file,
  );
  t.match(durability, /^pass: @allow accepts 1 lost write/);
});

await t.test("a rule whose path matches nothing in a read is refused", async (t) => {
  const shop = new Orders();
  await t.rejects(shop.load(t, orderFile('# @expect $.stat != "draft"')), {
    code: "BAD_REQUESTS",
    message: /^a\.http:7: a path in .* matches nothing/,
  });
  await t.resolves(shop.load(t, orderFile("# @expect $.error == null")));
});

await t.test("new writes whose work has stopped are no references", async (t) => {
  const shop = Object.assign(new Orders(), { stageMs: 100 });
  const load = await shop.load(t);
  await load.write(2);
  load.load.phase("fault");
  load.fault();
  const { handle } = shop;
  shop.handle = (request, usual) => {
    if (request.line.startsWith("POST"))
      shop.next.push([(it) => Object.assign(it, { stuckAt: 0 }), [201]]);
    return handle(request, usual);
  };
  await load.write(3);
  t.match(await load.judge(), { lost: 3 + NEW_WRITES, code: "writes-stalled" });
});

await t.test("a part that only young writes have needs a line", async (t) => {
  const judged = (isOld: (order: Order, shop: Orders) => boolean) => async (file: string) => {
    const shop = new Orders();
    const show = shop.show.bind(shop);
    shop.show = (order) => ({ ...show(order), ...(!isOld(order, shop) && { badge: "new" }) });
    const load = await shop.load(t, file);
    await load.write(10);
    load.pass(21_000);
    load.fault();
    await load.write(2);
    return load.judge();
  };
  const byAge = judged(({ createdMs }, { nowMs }) => nowMs - createdMs > 20_000);
  const byCount = judged(({ number }, { stored }) => number < stored.size - 60);
  for (const run of [byAge, byCount])
    t.same(await settle(orderFile(), run), ["durability fail", "# @ignore $.badge"]);
});

/** A job's invoice comes after `workMs`. That of the last write comes again after `copyMs`. */
async function withLateCopy(workMs: number, copyMs: number, drainMs: number | null, rule = "") {
  const dueMs = new Map<string, number[]>();
  let nowMs = 0;
  const shop = shopWith(({ line, body }) => {
    const id = line.split("/")[2] ?? "";
    const rows = (dueMs.get(id) ?? []).filter((at) => at <= nowMs).map(() => ({ id }));
    if (line.startsWith("GET")) return [200, rule === "" ? rows : { charges: rows.length }];
    dueMs.set(body, [nowMs + workMs]);
    return [201];
  });
  const onSkip = (ms: number) => {
    nowMs += ms;
  };
  const load = await proved(t, shop, fileOf("items/{{id}}", "{{id}}", rule), {
    drainMs,
    skipsPauses: true,
    onSkip,
  });
  await load.write(2);
  [...dueMs.values()].at(-1)?.push(nowMs + copyMs);
  load.fault();
  return { ...(await load.judge()), waitedMs: load.skippedMs() };
}

await t.test("a run watches for late copies", async (t) => {
  const never = Number.POSITIVE_INFINITY;
  t.match(await withLateCopy(40, 60_000, null), { duplicates: /^fail: 1 of 2/ });
  t.match(await withLateCopy(40, never, null), {
    duplicates: /^pass: .*watched for 70 s after the last fault$/,
  });
  t.match(await withLateCopy(0, 4_000, 5_000), { duplicates: /^fail: 1 of 2/ }, "a given time");
  const rule = "# @expect $.charges == 1";
  t.match(await withLateCopy(0, 4_000, 5_000, rule), { durability: /^fail/ }, "in a number");
  t.match(
    await withLateCopy(0, 69_000, 70_000),
    { duplicates: /^fail: 1 of 2/ },
    "even the default",
  );
  t.match(
    await withLateCopy(0, never, null),
    { duplicates: /^pass/, waitedMs: 0 },
    "no later work",
  );
});

await t.test("a given drainMs of 70 s is also the proof's time", async (t) => {
  t.match(await withLateCopy(30_000, Number.POSITIVE_INFINITY, 70_000), PASSES);
});

await t.test("the record grows by little more than an index for each write", async (t) => {
  const sizeAfter = async (writes: number) => {
    const shop = new Orders();
    const show = shop.show.bind(shop);
    shop.show = (order) => ({
      ...show(order),
      key: `key-${order.number}`,
      token: `t0ken-${order.number}`,
    });
    const load = await shop.load(t);
    await load.write(writes);
    await load.judge();
    const text = JSON.stringify(load.history.lines.at(-1));
    t.notMatch(text, /t0ken/);
    return text.length;
  };
  const [few, many] = [await sizeAfter(20), await sizeAfter(120)];
  t.ok(many - few < 100 * 20, `${few} and ${many} characters`);
});

await t.test("the record keeps a reply's keys only where they show a difference", async (t) => {
  const shop = new Orders();
  const show = shop.show.bind(shop);
  shop.show = (order) => ({ ...show(order), staff: { ann: 1, "bob@example.com": { on: true } } });
  const { history, stories } = await after((order) => order.lines.splice(0), [201], shop);
  const values = history.lines.map((line) => "details" in line && line.details.readBack?.values);
  t.match(JSON.stringify(values), /"\$\.lines"/);
  t.notMatch(JSON.stringify(values), /staff|ann|bob@/);
  t.match(stories[0]?.reads[0]?.differences, [/^`\$\.lines` has 0 items/]);
});

await t.test("a read that has lost what it once showed names its service", async (t) => {
  const shop = new Ledger();
  const load = await proved(t, shop, ledgerFile(BY_ID).replace("cluster/ledger", "mail/ledger"), {
    ...FAST,
    hasServices: true,
  });
  await load.write(2);
  shop.rows.ledger = [];
  load.fault();
  const [story] = (await load.judge()).stories;
  t.match(
    story?.remedy,
    /^Before the faults, "read-ledger" showed .* so mail or its store has lost them/,
  );
});
