/** A value that each write overwrites, and a read that uses an earlier read's reply. */
import t from "tap";
import { proved, type Reply, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const FILE =
  "### write\nPATCH http://cluster/settings\n\ntitle-{{id}}\n\n### read\nGET http://cluster/settings\n";

async function settings(t: Parameters<typeof proved>[0], text = FILE) {
  const state = {
    titles: ["Untitled"],
    owner: "ann" as string | null,
    next: [] as ((body: string) => Reply)[],
  };
  const down = { reads: 0, status: 503 };
  const shop = shopWith(({ line, body }) => {
    if (line.startsWith("GET"))
      return down.reads-- > 0
        ? [down.status]
        : [200, { title: state.titles.at(-1), owner: state.owner }];
    return (state.next.shift() ?? ((title) => (state.titles.push(title), [200])))(body);
  });
  const load = await proved(t, shop, text, { skipsPauses: true });
  await load.write(4);
  load.load.phase("fault");
  await load.write(1);
  if (!text.includes("@allow")) load.fault();
  return { state, down, load, shop };
}

await t.test(
  "the last acknowledged value passes, and so does one of unknown outcome",
  async (t) => {
    const { state, down, load } = await settings(t);
    t.match(load.purposes[0], "writes go one at a time");
    state.next = [() => null, (title) => (state.titles.push(title), null)];
    await load.write(2);
    down.reads = 2;
    const endings = await load.write(4);
    t.same(
      endings.map(({ kind }) => kind),
      ["fail", "fail", "ok", "ok"],
      "no write goes before the read",
    );
    t.match((await load.judge()).durability, /^pass: 7 of 7 acknowledged writes read back/);
  },
);

await t.test("a 404 that ends, as that of a proxy during a start, shows no loss", async (t) => {
  const { down, load } = await settings(t);
  Object.assign(down, { reads: 2, status: 404 });
  await load.write(4);
  t.match(await load.judge(), { lost: 0, durability: /^pass/ });
});

await t.test("a value that goes back fails, although later writes replace it", async (t) => {
  for (const isNoticed of [true, false]) {
    const { state, load } = await settings(t);
    state.next = isNoticed ? [() => null] : [];
    await load.write(state.next.length);
    state.titles.pop();
    const before = load.skippedMs();
    await load.write(3);
    if (isNoticed) t.equal(load.skippedMs(), before, "the wrong reply holds up no write");
    const { durability, stories } = await load.judge();
    t.match(durability, /^fail: .* 1 lost/);
    t.match(stories[0]?.reads[0]?.reply, state.titles.at(-6)?.slice(0, 10));
  }
});

await t.test("a value of unknown outcome that was seen and replaced must not return", async (t) => {
  const { state, load } = await settings(t);
  state.next = [(title) => (state.titles.push(title), null)];
  await load.write(2);
  state.titles.pop();
  t.match((await load.judge()).durability, /^fail: .* 1 lost/);
});

await t.test("an allowed loss covers a value that goes back a little, and no reset", async (t) => {
  const text = FILE.replace("GET", "# @allow loss 40s\nGET");
  for (const [kept, verdict] of [
    [-2, /^pass: @allow accepts 2 lost/],
    [1, /^fail/],
  ] as const) {
    const { state, load } = await settings(t, text);
    load.skip(60_000);
    await load.write(2);
    load.fault();
    state.titles = state.titles.slice(0, kept);
    await load.write(1);
    const { durability, stories } = await load.judge();
    t.match(durability, verdict);
    t.equal(stories[0]?.allow, undefined);
  }
});

await t.test("a retry that is answered from its key may leave the later value", async (t) => {
  const { state, load } = await settings(t, FILE.replace("PATCH", "# @retry\nPATCH"));
  const stored = (title: string): Reply => (state.titles.push(title), [200]);
  state.next = [(title) => (stored(title), [409]), stored, () => [200]];
  await Promise.all([load.write(1), load.write(1)]);
  t.match((await load.judge()).durability, /^pass/);
  t.same(state.next, []);
});

await t.test("two reads must show the same write", async (t) => {
  for (const isTorn of [false, true]) {
    const values = { a: "", b: "", isCrashing: false };
    const shop = shopWith(({ line, body }) => {
      if (line.startsWith("GET")) return [200, line.endsWith("a") ? values.a : values.b];
      values.a = body;
      if (!(values.isCrashing && isTorn)) values.b = body;
      return values.isCrashing ? null : [200];
    });
    const text = `${FILE.replace("GET http://cluster/settings", "GET http://cluster/a")}\n### read-b\nGET http://cluster/b\n`;
    const load = await proved(t, shop, text, { skipsPauses: true });
    for (values.isCrashing of [false, true, false]) await load.write(1);
    t.same(
      (await load.judge()).stories.map(({ check }) => check),
      isTorn ? ["atomicity"] : [],
    );
  }
});

await t.test("the rest of the reply must be whole", async (t) => {
  for (const text of [FILE, FILE.replace("GET", '# @expect $.owner == "ann"\nGET')]) {
    const { state, load } = await settings(t, text);
    state.owner = null;
    await load.write(2);
    t.match((await load.judge()).durability, /^fail: .*\$\.owner/);
  }
});

await t.test("writes that are sent together take turns", async (t) => {
  const { load, shop } = await settings(t);
  const from = shop.seen.length;
  await Promise.all([load.write(1), load.write(1), load.write(1)]);
  t.equal(
    shop.seen
      .slice(from)
      .map(({ line }) => line[0])
      .join(""),
    "GPGPGP",
  );
  t.match((await load.judge()).durability, /^pass/);
});

await t.test("a read follows the name that an earlier read returns", async (t) => {
  const text = [
    "### write\nPOST http://cluster/photos\n\n{{id}}",
    "### read-row\nGET http://cluster/rows/{{id}}",
    "### read\nGET http://cluster/files/{{read-row.response.body.$.file}}",
  ].join("\n\n");
  for (const isLost of [false, true]) {
    const rows = new Map<string, string>();
    const files = new Map<string, string>();
    let isDown = false;
    const shop = shopWith(({ line, body }) => {
      const key = line.split("/").at(-1) ?? "";
      if (line.startsWith("GET /rows"))
        return rows.has(key) ? [200, { id: key, file: rows.get(key) }] : [404];
      if (line.startsWith("GET")) return files.has(key) ? [200, files.get(key)] : [404];
      if (isDown) return null;
      rows.set(body, `f${files.size}x${rows.size}`);
      files.set(rows.get(body) ?? "", "a picture");
      return [201];
    });
    const load = await proved(t, shop, text, { skipsPauses: true });
    await load.write(3);
    if (isLost) files.delete([...files.keys()].at(-1) ?? "");
    isDown = true;
    await load.write(1);
    isDown = false;
    const { durability, atomicity } = await load.judge();
    t.match(durability, isLost ? /^fail: .* 1 lost.* in "read"/ : /^pass/);
    t.match(atomicity, /^pass: .* 1 absent/);
  }
  await t.rejects(
    proved(
      t,
      shopWith(() => null),
      text.replace("rows/{{id}}", "{{read.response.body.$.a}}"),
    ),
    /not sent before this one/,
  );
});
