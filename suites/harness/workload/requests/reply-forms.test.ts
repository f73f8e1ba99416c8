/** The comparison does not depend on the form in which a reply has its rows, links and secrets. */
import t from "tap";
import { FAST, fileOf, PASSES, withReplies } from "./one-victim.ts";
import { settle } from "./settle.ts";
import { proved, shopWith } from "./shop.ts";

t.setTimeout(300_000);

const ORDER = '{"ref": "{{id}}", "note": "leave at the door", "amount": 100}';
type Show = (order: { ref: string; note: string; amount: number }, isVictim: boolean) => unknown;
const withOrders = (show: Show, body = ORDER, file = fileOf("items/{{id}}", body)) =>
  withReplies(file, (sent, isVictim) => [
    200,
    show(JSON.parse(sent) as Parameters<Show>[0], isVictim),
  ]);

await t.test("numbered copies are copies, and a repeated event needs a line", async (t) => {
  const charges: Show = ({ ref, amount }, isVictim) => ({
    ref,
    charges: (isVictim ? [1, 2] : [1]).map((seq) => ({ seq, amount })),
  });
  const appended: Show = ({ ref }, isVictim) => ({ log: `paid ${ref} `.repeat(isVictim ? 2 : 1) });
  const events: Show = ({ ref, amount }, isVictim) => ({
    ref,
    events: ["new", "begun", ...(isVictim ? ["begun"] : [])].map((type) => ({ type, amount })),
  });
  const log: Show = ({ ref }, isVictim) => ({
    log: `begun ${ref}${isVictim ? ` resumed ${ref}` : ""}`,
  });
  for (const show of [charges, appended])
    t.match(await withOrders(show), { duplicates: /^fail: 1 of 3/ }, show.name);
  for (const show of [events, log])
    t.same(
      await settle(fileOf("items/{{id}}", ORDER), (file) => withOrders(show, ORDER, file)),
      ["duplicates fail", "# @allow duplicates"],
      show.name,
    );
});

await t.test("XML keeps its empty elements and all of its attributes", async (t) => {
  const judged = (isDeclared: boolean, damage: (xml: string) => string) =>
    withReplies(fileOf("items/{{id}}", ORDER), (sent, isVictim) => {
      const { ref, note } = JSON.parse(sent) as Parameters<Show>[0];
      const xml = `<order note="${note}"><warning/><ref>${ref}</ref><state>paid</state></order>`;
      const body = isVictim ? damage(xml) : xml;
      return isDeclared
        ? [200, `<?xml version="1.0"?>${body}`]
        : [200, body, { "content-type": "application/xml" }];
    });
  for (const isDeclared of [false, true]) {
    const spelledOut = (xml: string) => xml.replace("<warning/>", "<warning></warning>");
    t.match(await judged(isDeclared, spelledOut), PASSES);
    t.match(await judged(isDeclared, (xml) => xml.replace(/note="[^"]*"/, 'note=""')), {
      lost: 1,
      durability: /`\/order\/@note` is empty/,
    });
  }
  const warned = (xml: string) => xml.replace("<warning/>", "<warning>retried</warning>");
  t.match((await judged(true, warned)).stories, [
    { ignore: [{ lines: [/^# @ignore \/order\/warning\/text\(\)$/] }] },
  ]);
});

await t.test("a value that the write sent is compared wherever it stands", async (t) => {
  const filler = Array.from({ length: 25 }, (_, index) => `<p>Field ${index}</p>`).join("");
  const places: Record<string, (ref: string, note: string) => unknown> = {
    "below a session": (ref, note) => ({ session: { ref, note } }),
    "in an input": (ref, note) => `<h1>${ref}</h1><input value="${note}">`,
    "after many others": (ref, note) => `<h1>${ref}</h1>${filler}<p>Note: ${note}</p>`,
    "beside a link": (ref, note) =>
      `<h1>${ref}</h1><main><p>${note}</p><a href="/${Number(ref) - 1}">previous</a></main>`,
  };
  for (const [name, place] of Object.entries(places)) {
    t.match(await withOrders(({ ref, note }) => place(ref, note)), PASSES, name);
    const damaged: Show = ({ ref, note }, isVictim) => place(ref, isVictim ? "lea" : note);
    t.match(await withOrders(damaged), { lost: 1 }, name);
  }
  const drawn = '{"ref": "{{id}}", "amount": {{$randomInt 1 1000}}}';
  t.match(await withOrders((order) => order, drawn), PASSES);
  const zeroed: Show = (order, isVictim) => (isVictim ? { ...order, amount: 0 } : order);
  t.match(await withOrders(zeroed, drawn), { lost: 1 }, "a short random value");
});

await t.test("a row that links to its neighbour keeps its fields", async (t) => {
  const judged = async (note: string | null) => {
    const rows: { previous: string | undefined; ref: string; note: string | null }[] = [];
    const shop = shopWith(({ line, body }) => {
      if (line.startsWith("GET")) return [200, rows];
      rows.push({ previous: rows.at(-1)?.ref, ...(JSON.parse(body) as Parameters<Show>[0]) });
      return [201];
    });
    const load = await proved(t, shop, fileOf("items", ORDER), FAST);
    await load.write(3);
    Object.assign(rows.at(-2) ?? {}, { note });
    load.fault();
    return load.judge();
  };
  t.match(await judged("leave at the door"), PASSES);
  t.match(await judged(null), { lost: 1 });
});

await t.test("rows in a list that is otherwise empty show the write", async (t) => {
  const judged = async (mails: number, isOwn = true) => {
    const counts = new Map<string, number>();
    const shop = shopWith(({ line, body }) => {
      const address = line.split("/")[2] ?? "";
      const length = isOwn ? (counts.get(address) ?? 0) : Math.min(counts.size, 1);
      if (line.startsWith("GET"))
        return [200, { address, mails: Array.from({ length }, () => ({ subject: "Welcome" })) }];
      counts.set(body, 1);
      return [201];
    });
    const load = await proved(t, shop, fileOf("items/{{id}}"), FAST);
    await load.write(2);
    counts.set([...counts.keys()].at(-1) ?? "", mails);
    load.fault();
    return load.judge();
  };
  t.match(await judged(1), PASSES);
  t.match(await judged(0), { lost: 1 });
  t.match(await judged(2), { duplicates: /^fail/ });
  await t.rejects(judged(1, false), /replies the same for an id that was never written/);
});

await t.test("no password in a reply reaches the record", async (t) => {
  const secret = "Hunter2xyz";
  const replies = (id: string) => [
    `<order><ref>${id}</ref><password>${secret}</password></order>`,
    `ref: ${id}\npassword: ${secret}\nAuthorization: Bearer ${secret}\n`,
    { id, password: { value: secret }, password_hash: secret, session: { id: secret } },
    { id, db: `postgres://app:${secret}@db/x`, env: [{ name: "API_TOKEN", value: secret }] },
  ];
  for (const index of replies("").keys()) {
    const ids = new Set<string>();
    const shop = shopWith(({ line, body }) => {
      const id = line.split("/")[2] ?? "";
      if (line.startsWith("GET")) return ids.has(id) ? [200, replies(id)[index]] : [404];
      ids.add(body);
      return [201];
    });
    const load = await proved(t, shop, fileOf("items/{{id}}"), FAST);
    await load.write(2);
    t.match(await load.judge(), PASSES);
    t.notMatch(JSON.stringify(load.history.lines), secret, `reply ${index}`);
  }
});

await t.test("a refusal that also comes without a fault fails no retry", async (t) => {
  const judged = async (later: string) => {
    const ids = new Set<string>();
    const refusals = new Map<string, string>();
    const next: string[] = [];
    const shop = shopWith(({ line, body }) => {
      const id = line.split("/")[2] ?? "";
      if (line.startsWith("GET")) return ids.has(id) ? [200, { id }] : [404];
      for (const error of refusals.has(body) ? [] : next.splice(0)) refusals.set(body, error);
      if (refusals.has(body)) return [409, { error: refusals.get(body), id: body }];
      ids.add(body);
      return [201];
    });
    const file = fileOf("items/{{id}}").replace("POST", "# @retry\nPOST");
    const load = await proved(t, shop, file, FAST);
    next.push("sold out");
    await load.write(2);
    load.load.phase("fault");
    load.fault();
    next.push(later);
    await load.write(2);
    return load.judge();
  };
  t.notOk((await judged("sold out")).retries);
  t.match(await judged("locked"), { retries: /^fail/ });
});
