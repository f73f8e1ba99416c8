/** What `COUNT` decides: by the rows that hold each id, and by what whole writes add up to. */
import t, { type Test } from "tap";
import { withLinesOf } from "./shop.ts";
import { COUNTED, counting, Store } from "./store.ts";

t.setTimeout(300_000);
const RETRIED = COUNTED.replace("POST", "# @retry\nPOST");
const FAILS = /^fail/;
type Load = Awaited<ReturnType<typeof counting>>;
type Plot = (store: Store, load: Load) => unknown;

function above(line: string, file = COUNTED): string {
  return file.replace("COUNT", `${line}\nCOUNT`);
}

async function judged(t: Test, store: Store, plot: Plot, file = COUNTED) {
  const load = await counting(t, store, file);
  await plot(store, load);
  await load.crash();
  load.pass(30_000);
  const result = await load.judge();
  const checks = [result.durability, result.atomicity, result.duplicates];
  const verdict = ["fail", "unknown"].find((it) => checks.some((check) => check?.startsWith(it)));
  const lines = withLinesOf(result.stories, "").trim();
  return { ...result, verdict: verdict ?? "pass", lines, purposes: load.purposes };
}

/** An order with its id, and one more part that `rest` adds. */
function ordering(rest: (store: Store, id: string) => unknown): Store {
  return new Store((store, id) => {
    if (store.rowsOf("orders", id).length === 0) store.insert("orders", { ref: id });
    rest(store, id);
  });
}

const charging = () => ordering((store) => store.insert("charges", { cents: 100 }));
const withoutIds = () =>
  new Store((store) => {
    store.insert("orders", { item: "tea" });
    store.insert("cards", { item: "tea" });
  });

await t.test("a pass says what it has covered, and keeps none of the other data", async (t) => {
  const store = new Store();
  const load = await counting(t, store);
  store.interrupt(store.write);
  store.interrupt();
  store.restart = () => store.insert("starts", { host: "secret-host" });
  await load.crash();
  t.same(load.purposes, [
    "read-tables (a.http:5) checks each write's rows in orders; checks what each write adds: lines +2",
  ]);
  t.match(await load.judge(), {
    lost: 0,
    durability:
      /^pass: 25 of 25 .* from orders; none of \d+ acknowledged writes missing from lines$/,
    atomicity: /^pass: 2 unacknowledged writes, .* 1 whole, 1 absent/,
    coverage: {
      write: [{ request: "POST http://cluster/orders/{{id}}", at: "a.http:2" }],
      reads: [
        {
          tableCount: 4,
          tables: [
            { name: "lines", isById: false, columns: ["sku"], varying: ["key", "order"] },
            { name: "orders", isById: true, columns: ["ref", "state"], varying: ["key"] },
          ],
          changed: ["starts"],
        },
      ],
    },
  });
  t.notMatch(JSON.stringify(load.history.lines), /ann|secret-host|paid/);
});

await t.test("a stored write without a reply hides no lost one", async (t) => {
  const result = await judged(t, new Store(), (store) => {
    store.remove("orders", store.rows("orders").slice(-1));
    store.remove("lines", store.rows("lines").slice(-2));
    store.interrupt(store.write);
  });
  t.match(result, { lost: 1, stories: [{ title: /^Write \d+ was acknowledged, and is lost$/ }] });
  t.match(result.stories[0]?.sent, [{ request: /^POST http:\/\/cluster\/orders\/\d+$/ }]);
});

await t.test("lost writes of the proof are lost, and not half done", async (t) => {
  const result = await judged(t, new Store(), (store) => {
    for (const table of ["orders", "lines"]) store.rows(table).splice(0);
    for (let count = 0; count < 100; count += 1) store.interrupt();
  });
  t.match(result, { durability: FAILS, atomicity: /^pass/, duplicates: /^pass/ });
});

await t.test("a copy does not make up for a loss", async (t) => {
  const result = await judged(
    t,
    ordering(() => undefined),
    (store) => {
      const [lost, doubled] = store.rows("orders").slice(-2);
      Object.assign(lost ?? {}, { ref: doubled?.["ref"] });
    },
  );
  t.match(result, { lost: 1, durability: FAILS, duplicates: /^fail: 1 of/ });
});

await t.test("a value that the server computes is checked, and a line accepts it", async (t) => {
  const plot: Plot = (store) => Object.assign(store.rows("orders").at(-1) ?? {}, { state: "new" });
  const result = await judged(t, new Store(), plot);
  t.match(result, { durability: /`orders.state` is "new", while .* it is "paid"/ });
  t.equal(result.lines, "# @ignore orders.state");
  t.match(await judged(t, new Store(), plot, above(result.lines)), { verdict: "pass" });
  await t.rejects(counting(t, new Store(), above("# @ignore orders.status")), {
    message: /read-tables has no table or column named orders.status/,
  });
});

await t.test("a date need only be filled", async (t) => {
  let day = "2027-01-08";
  const dated = () => ordering((store, id) => store.insert("log", { id, day, text: `on ${day}` }));
  const nextDay = await judged(t, dated(), () => {
    day = "2027-01-09";
  });
  t.match(nextDay, { verdict: "pass" });
  const emptied = await judged(t, dated(), (store) => {
    Object.assign(store.rows("log").at(-1) ?? {}, { day: null });
  });
  t.match(emptied, { durability: /^fail: .*`log.day` is empty/ });
});

await t.test("an update in place is a total, also between two rows", async (t) => {
  const paying = () => ordering((store) => store.add("accounts", "credits", 10));
  t.match(await judged(t, paying(), () => undefined), { verdict: "pass" });
  t.match(await judged(t, paying(), (store) => store.add("accounts", "credits", -20)), {
    lost: 2,
    durability: /accounts.credits has moved by \+\d+, but whole writes add up to/,
  });
  t.match(await judged(t, paying(), (store) => store.add("accounts", "credits", -400)), {
    lost: 40,
    durability: /: all \d+ acknowledged writes missing, and \d+ earlier ones: accounts.credits/,
  });
  const transfer = (store: Store, amount: number) => {
    for (const [index, row] of store.rows("users").entries())
      row["balance"] = Number(row["balance"] ?? 0) + (index === 0 ? -amount : amount);
  };
  const moving = () => ordering((store) => transfer(store, 5));
  t.match(await judged(t, moving(), () => undefined), { verdict: "pass" });
  t.match(await judged(t, moving(), (store) => transfer(store, -5)), { verdict: "fail" });
});

await t.test("a position in a sequence may skip with its key", async (t) => {
  const streaming = () =>
    ordering((store) => {
      store.tables["stream"] = [{ name: "s", position: store.rows("orders").at(-1)?.["key"] }];
    });
  const skipped = await judged(t, streaming(), (store) => {
    store.remove("orders", [store.insert("orders", {})]);
  });
  t.match(skipped, { verdict: "pass" });
});

await t.test("no table loses rows, whatever its size per write", async (t) => {
  const seed = await judged(t, new Store(), (store) => store.rows("users").pop());
  t.match(seed, {
    durability: /^fail: users has lost 1 of its 2 rows/,
    lines: "# @allow loss users",
  });
  let count = 0;
  const uneven = () =>
    ordering((store) => {
      count += 1;
      for (let line = 0; line <= count % 4; line += 1) store.insert("lines", {});
    });
  t.match(await judged(t, uneven(), () => undefined), { verdict: "pass" });
  const emptied = await judged(t, uneven(), (store) => store.rows("lines").splice(0));
  t.match(emptied, { durability: /^fail: lines has/ });
  const outage =
    (damage: (store: Store) => unknown): Plot =>
    async (store, load) => {
      damage(store);
      store.interrupt();
      for (const count of [1, 1, 150]) await load.write(count);
    };
  t.match(
    await judged(
      t,
      uneven(),
      outage(() => undefined),
    ),
    { verdict: "pass" },
  );
  const refilled = await judged(
    t,
    uneven(),
    outage((store) => store.rows("lines").splice(0)),
  );
  t.match(refilled, { durability: /^fail: lines has lost at least \d+ rows during the run/ });
});

await t.test("a running balance is no key", async (t) => {
  const crediting = () =>
    new Store((store, id) => {
      store.add("accounts", "balance", 1);
      store.insert("ledger", { id, after: store.rows("accounts")[0]?.["balance"] });
    });
  t.match(await judged(t, crediting(), () => undefined), { verdict: "pass" });
  const torn = await judged(t, crediting(), (store) =>
    store.interrupt(() => store.add("accounts", "balance", 1)),
  );
  t.match(torn, { atomicity: /^fail: .*accounts.balance/ });
});

await t.test("a constant value is checked beside one that varies", async (t) => {
  const describing = () =>
    ordering((store, id) => {
      for (const value of ["paid", `r${store.ids.length}`]) store.insert("meta", { id, value });
    });
  t.match(await judged(t, describing(), () => undefined), { verdict: "pass" });
  const changed = await judged(t, describing(), (store) =>
    Object.assign(store.rows("meta").at(-2) ?? {}, { value: "cancelled" }),
  );
  t.match(changed, { lost: 1, lines: "# @ignore meta.value" });
});

await t.test("a further row leaves the sum of a shared row exact", async (t) => {
  const paying = () =>
    new Store((store, id) => {
      store.add("users", "balance", -7);
      store.insert("users", { name: id, balance: 7 });
    });
  const further = (store: Store) => store.insert("users", { name: "suspense", balance: 0 });
  t.match(await judged(t, paying(), further), { verdict: "pass" });
  const torn = await judged(t, paying(), (store) => {
    further(store);
    store.interrupt(() => store.add("users", "balance", -7));
  });
  t.match(torn, { atomicity: /^fail: .*users.balance has moved by -7/ });
});

await t.test("a sum may go on in the row of a new day", async (t) => {
  const selling = () => ordering((store) => store.add("daily", "revenue", 5));
  const midnight = (store: Store) => store.rows("daily").unshift({ key: 2, revenue: 0 });
  t.match(await judged(t, selling(), midnight), { verdict: "pass" });
  const torn = await judged(t, selling(), (store) => {
    store.add("daily", "revenue", -5);
    midnight(store);
  });
  t.match(torn, { verdict: "fail" });
});

await t.test("a time with fractions is no amount", async (t) => {
  let day = 2_461_414.5;
  const stamping = new Store((store, id) => {
    day += 1e-6;
    store.insert("orders", { id, created: day });
  });
  const result = await judged(t, stamping, () => {
    day += 1e-2;
  });
  t.match(result, { verdict: "pass" });
});

await t.test("nothing after the first fault excuses damage", async (t) => {
  const everyFiveSeconds = (store: Store, work: () => unknown) =>
    store.after(5_000, () => {
      work();
      everyFiveSeconds(store, work);
    });
  const cleaned = await judged(t, charging(), (store) => {
    store.rows("charges").splice(-10);
    everyFiveSeconds(store, () => store.rows("charges").shift());
  });
  t.match(cleaned, { durability: FAILS, lines: "# @allow loss charges" }, "a cleanup");
  t.match(cleaned.stories[0]?.remedy, /oldest rows/);
  const forEver = await judged(t, charging(), (store) =>
    everyFiveSeconds(store, () => store.insert("charges", { cents: 100 })),
  );
  t.match(forEver, { duplicates: FAILS, lines: "# @allow duplicates charges" }, "a timer");
  const replayed = await judged(t, charging(), (store) => {
    store.restart = () => store.insert("charges", { cents: 100 });
  });
  t.match(replayed, { duplicates: FAILS }, "a start");
});

await t.test(
  "the proof stops at a retry with a second effect, and at vanishing rows",
  async (t) => {
    await t.rejects(counting(t, charging(), RETRIED), {
      message: /a retry of this request has a second effect in charges/,
      hint: /# @allow duplicates charges/,
    });
    const logged = above("# @allow duplicates charges", RETRIED);
    const result = await judged(t, charging(), (store) => store.interrupt(store.write), logged);
    t.match(result, { verdict: "pass" });
    const trimmed = () =>
      ordering((store, id) => {
        store.insert("feed", { id });
        store.tables["feed"] = store.rows("feed").slice(-5);
      });
    await t.rejects(counting(t, trimmed()), {
      message: /lose their part of feed/,
      hint: /# @ignore feed/,
    });
    t.match(await judged(t, trimmed(), () => undefined, above("# @ignore feed")), {
      verdict: "pass",
    });
  },
);

await t.test("a row that names only the last write is shared", async (t) => {
  const grouping = () =>
    ordering((store, id) => {
      store.add("issues", "events", 1);
      Object.assign(store.rows("issues")[0] ?? {}, { last: id });
    });
  t.match(await judged(t, grouping(), () => undefined), { verdict: "pass" });
  t.match(await judged(t, grouping(), (store) => store.add("issues", "events", -1)), { lost: 1 });
});

for (const delayMs of [300, 3_000, 20_000])
  await t.test(`work that takes ${delayMs} ms is checked`, async (t) => {
    const jobs: Record<string, (store: Store, id: string) => unknown> = {
      "a row with the id": (store, id) => store.insert("mails", { id }),
      "a row without it": (store) => store.insert("mails", { to: "ann" }),
      "a state": (store, id) =>
        Object.assign(store.rowsOf("orders", id)[0] ?? {}, { state: "sent" }),
    };
    for (const [name, job] of Object.entries(jobs)) {
      const slow = () =>
        new Store((store, id) => {
          store.insert("orders", { ref: id, state: "new" });
          store.after(delayMs, () => job(store, id));
        });
      t.match(await judged(t, slow(), () => undefined), { verdict: "pass" }, name);
      const dropped = await judged(t, slow(), async (store, load) => {
        await load.write(2);
        store.dropJobs(2);
      });
      t.match(dropped, { verdict: "fail", lost: 2 }, `${name}, dropped`);
    }
  });

await t.test("logins and reads count like writes", async (t) => {
  const file = `### setup\nPOST http://cluster/login\n\npassword=x1y2z3\n${COUNTED}### read\nGET http://cluster/orders/{{id}}\n`;
  const audited = () => {
    const store = ordering((it) => it.insert("audit", { what: "order" }));
    const { read } = store;
    store.read = (id, line) => {
      const reply = id === "" ? ([200] as const) : read(id, line);
      if (reply?.[0] === 200) store.insert("audit", { what: id === "" ? "login" : "view" });
      return reply;
    };
    return store;
  };
  t.match(await judged(t, audited(), () => undefined, file), { verdict: "pass" });
  const short = await judged(t, audited(), (store) => store.rows("audit").splice(-5), file);
  t.match(short, { verdict: "fail" });
});

await t.test("without ids, the totals are read after each outage", async (t) => {
  const stored = await judged(t, withoutIds(), async (store, load) => {
    store.interrupt(store.write);
    await load.crash();
    store.interrupt();
  });
  t.match(stored, { verdict: "pass", purposes: [/writes go one at a time/] });
  const hidden = await judged(t, withoutIds(), async (store, load) => {
    store.interrupt(store.write);
    await load.crash();
    for (const table of ["orders", "cards"]) store.rows(table).pop();
    store.interrupt();
  });
  t.match(hidden, { durability: FAILS, lost: 1 }, "an earlier stored write hides no loss");
  const halves = await judged(t, withoutIds(), async (store, load) => {
    store.interrupt(() => store.insert("orders", { item: "tea" }));
    await load.crash();
    store.interrupt(() => store.insert("cards", { item: "tea" }));
  });
  t.match(halves, { atomicity: FAILS }, "opposite halves");
  const unsettled = await judged(t, withoutIds(), (store) => {
    store.interrupt(() => ["orders", "cards"].map((table) => store.rows(table).pop()));
    store.interrupt(store.write);
  });
  t.match(unsettled, { durability: /^unknown: the totals do not settle 2/ }, "or a late repair");
});

await t.test("a count that fails at the end is no pass", async (t) => {
  const result = await judged(t, new Store(), (store) => {
    store.isDown = true;
  });
  t.match(result, { durability: /^unknown: .*db does not run/ });
});
