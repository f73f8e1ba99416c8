/** Reads that need an `@expect`, and replies that vary without a fault. Each has its control. */
import t from "tap";
import { checkHistory } from "../../../../harness/check/history/check-history.ts";
import { allOperationsOf, operationsOf } from "../../../../harness/check/shared/operations.ts";
import { readsOf } from "../../../../harness/check/writes/writes.ts";
import { proved, type Reply, shopWith } from "./shop.ts";

t.setTimeout(300_000);
const FAST = { drainMs: 5_000, skipsPauses: true };
const WRITE = "### write\nPOST http://cluster/items\n\n{{id}}\n";
const read = (name: string, path: string, rule?: string): string =>
  `### ${name}\n${rule ? `# @expect ${rule}\n` : ""}GET http://cluster/${path}\n`;

/** Keeps a value for each id, and renders them as a test says. `next` breaks the next write. */
function store<Value>(usual: () => Value, show: (path: string, key: string) => Reply) {
  const items = new Map<string, Value>();
  const next: { value: Value; reply: Reply }[] = [];
  const shop = shopWith(({ line, body }) => {
    const [method, path = "", key = ""] = line.split(/ ?\//);
    if (method === "GET") return show(path, key);
    const { value, reply } = next.shift() ?? {
      value: usual(),
      reply: [201, { number: items.size }] as const,
    };
    items.set(body, value);
    return reply;
  });
  return { items, next, shop, last: () => [...items.keys()].at(-1) ?? "" };
}

await t.test("a job that stays pending is half done, with one read", async (t) => {
  const jobs = store(
    () => "done",
    (_, id): Reply => (jobs.items.has(id) ? [200, { id, state: jobs.items.get(id) }] : [404]),
  );
  const file = WRITE + read("read", "jobs/{{id}}", '$.state == "done"');
  const control = await proved(t, jobs.shop, file, FAST);
  t.same(control.purposes, [
    'read (a.http:7) checks for lost, half-done and doubled writes, by $.state == "done"',
  ]);
  jobs.next.push({ value: "done", reply: null });
  await control.write(2);
  t.match(await control.judge(), { durability: /^pass/, atomicity: /^pass: .*1 whole/ });

  const load = await control.nextRun();
  jobs.next.push({ value: "pending", reply: null });
  await load.write(2);
  const atomicity = /^fail: 1 of 1 .*is in "read", but breaks @expect \$\.state == "done"$/;
  t.match(await load.judge(), { durability: /^pass/, atomicity });
  const history = {
    format: "ndjson",
    operations: allOperationsOf(load.history.lines),
    truncated: null,
  } as const;
  t.has(checkHistory(history, { budgetMs: 1_000 }), { verdict: "fail" }, "from the history alone");
});

await t.test("an interrupted write may be cancelled, but only in every read", async (t) => {
  const orders = store(
    () => ["paid", "captured"],
    (path, id): Reply => {
      const state = orders.items.get(id)?.[Number(path === "payments")];
      return state === undefined ? [404] : [200, { id, state }];
    },
  );
  const file =
    WRITE +
    read("read", "orders/{{id}}", "$.state == paid\n# @undone $.state == cancelled") +
    read("read-payment", "payments/{{id}}", "$.state == captured\n# @undone $.state == refunded");
  const { nextRun } = await proved(t, orders.shop, file, FAST);
  const judged = async (value: string[], reply: Reply) => {
    const load = await nextRun();
    orders.next.push({ value, reply });
    await load.write(2);
    return load.judge();
  };
  const atomicity = /^pass: .*1 absent \(1 undone by the application\)$/;
  t.match(await judged(["cancelled", "refunded"], null), { atomicity });
  t.match(await judged(["cancelled", "captured"], null), { atomicity: /^fail/ });
  t.match(await judged(["cancelled", "authorized"], null), { atomicity: /^fail/ });
  t.match(await judged(["cancelled", "refunded"], [201]), { durability: /^fail/ });
});

await t.test("a reply without the id counts while that for an unknown key differs", async (t) => {
  let page: string | undefined;
  const counters = store(
    () => "12 views",
    (_, number): Reply => {
      const body = page ?? [...counters.items.values()][Number(number)];
      return body === undefined ? [404] : [200, body];
    },
  );
  const file = WRITE + read("read", "views/{{write.response.body.$.number}}");
  const { nextRun } = await proved(t, counters.shop, file, FAST);
  const judged = async (damage: () => unknown) => {
    const load = await nextRun();
    await load.write(2);
    damage();
    return (await load.judge()).durability;
  };
  t.match(await judged(() => undefined), /^pass: 2 of 2/);
  t.match(await judged(() => counters.items.set(counters.last(), "\0\0")), /^fail: .*only a part/);
  const toLoginPage = () => {
    page = "Please log in";
  };
  t.match(await judged(toLoginPage), /^unknown: .*replies the same/);
});

await t.test("a task's page needs no id", async (t) => {
  const tasks = store(
    () => "done",
    (_, number): Reply => [200, { state: [...tasks.items.values()][Number(number)] }],
  );
  const path = "tasks/{{write.response.body.$.number}}";
  const control = await proved(t, tasks.shop, WRITE + read("read", path, "$.state == done"), FAST);
  await control.write(2);
  t.match(await control.judge(), { durability: /^pass: 2 of 2/ });

  const stuck = await control.nextRun();
  await stuck.write(2);
  tasks.items.set(tasks.last(), "running");
  t.match(await stuck.judge(), { lost: 1, durability: /breaks @expect \$\.state == done/ });

  const reused = await control.nextRun();
  await reused.write(1);
  tasks.items.delete(tasks.last());
  t.match(await reused.judge(), { durability: /^unknown: .*got the same address/ });
  await t.rejects(proved(t, tasks.shop, WRITE + read("read", path), FAST), {
    code: "BAD_REQUESTS",
    hint: /an @expect/,
  });
});

await t.test("a search that repeats its query needs no rule", async (t) => {
  const notes = store(
    () => true,
    (_, query): Reply => [200, { query, hits: notes.items.get(query) ? [query] : [] }],
  );
  const load = await proved(t, notes.shop, WRITE + read("read", "search/{{id}}"), FAST);
  await load.write(3);
  notes.items.set(notes.last(), false);
  t.match(await load.judge(), { lost: 1, durability: /^fail: 3 of 3/ });
});

await t.test("an index that the first write creates does not hide that echo", async (t) => {
  let searches = 0;
  const notes = store(
    () => true,
    (_, query): Reply => {
      searches += 1;
      return searches < 3
        ? [404, "no such index"]
        : [200, { query, hits: notes.items.get(query) ? [query] : [] }];
    },
  );
  const load = await proved(t, notes.shop, WRITE + read("read", "search/{{id}}"), FAST);
  notes.next.push({ value: false, reply: null });
  await load.write(2);
  const { atomicity, durability } = await load.judge();
  t.match([atomicity, durability], [/^pass/, /^pass/]);
  const described = readsOf(operationsOf(load.history.lines));
  t.match(described, [{ proof: { stages: [[{ status: 200 }, { status: 200 }]] } }]);
});

await t.test("a deletion must last, and a write that was cut before it is no fault", async (t) => {
  const keys = new Set<string>();
  const dropped: string[] = [];
  const shop = shopWith(({ line }) => {
    const [method = "", , id = ""] = line.split(/ ?\//);
    if (method === "GET") return keys.has(id) ? [200, { id }] : [404, `no key ${id}`];
    if (method === "PUT") keys.add(id);
    if (dropped[0] === method) return dropped.shift() ? null : [500];
    if (method === "DELETE") keys.delete(id);
    return [200];
  });
  const check = read("read", "keys/{{id}}", "status 404");
  const deletion = "DELETE http://cluster/keys/{{id}}\n";
  const file = `### write-a\nPUT http://cluster/keys/{{id}}\n### write-b\n${deletion}${check}`;
  const control = await proved(t, shop, file, FAST);
  t.same(control.purposes, ["read (a.http:7) checks for undone writes, by status 404"]);
  dropped.push("PUT", "DELETE");
  await control.write(4);
  t.match(await control.judge(), { durability: /^pass: 2 of 2/, atomicity: /^pass/ });

  const undone = await control.nextRun();
  await undone.write(2);
  keys.add(shop.seen.at(-1)?.line.split("/")[2] ?? "");
  t.match(await undone.judge(), { lost: 1, durability: /found it undone$/ });

  const wiped = await control.nextRun();
  await wiped.write(2);
  keys.clear();
  t.match(await wiped.judge(), { durability: /^unknown: .*replies the same/ });

  for (const wrong of [
    `### write\n${deletion}${check}`,
    file.replace("GET http://cluster/keys/", "$&x"),
  ])
    await t.rejects(proved(t, shop, wrong, FAST), {
      code: "BAD_REQUESTS",
      hint: /To test a deletion/,
    });
});

await t.test("the number of what was deleted may go to another write", async (t) => {
  const rows: string[] = [];
  let dropsDelete = false;
  const shop = shopWith(({ line, body }) => {
    const [method, , number] = line.split(/ ?\//);
    if (method === "POST") return [201, { number: rows.push(body) - 1 }];
    if (method === "GET") return rows[Number(number)] ? [200, rows[Number(number)]] : [404];
    return dropsDelete ? null : [200, rows.pop()];
  });
  const url = "items/{{write-a.response.body.$.number}}";
  const file = `${WRITE.replace("write", "write-a")}### write-b\nDELETE http://cluster/${url}\n${read("read", url, "status 404")}`;
  const load = await proved(t, shop, file, FAST);
  await load.write(2);
  dropsDelete = true;
  await load.write(1);
  dropsDelete = false;
  t.match(await load.judge(), { durability: /^pass: 2 of 2/, atomicity: /^pass/ });
});

await t.test("an invariant must hold in the proof, and at rest", async (t) => {
  let audit = (): Reply => [200, { drift: 0 }];
  const ledger = store(
    () => 1,
    (path, id): Reply => (path === "audit" ? audit() : ledger.items.has(id) ? [200, id] : [404]),
  );
  const invariant = read("read-audit", "audit", "$.drift == 0");
  const file = WRITE + read("read", "items/{{id}}") + invariant;
  const control = await proved(t, ledger.shop, file, FAST);
  t.equal(control.purposes[1], "read-audit (a.http:9) checks the invariant $.drift == 0");
  const judged = async (replyAt: (waitedMs: number) => Reply) => {
    const load = await control.nextRun();
    await load.write(2);
    audit = () => replyAt(load.skippedMs());
    return load.judge();
  };
  const healing = await judged((waitedMs) => [200, { drift: waitedMs < 3_000 ? 10 : 0 }]);
  t.match(healing, {
    consistency: 'pass: $.drift == 0 holds in "read-audit"',
    durability: /one read "read"$/,
  });
  t.match(await judged(() => [401]), { consistency: /^unknown: .*could not be read/ });
  t.match(await judged(() => [500]), {
    consistency: /^fail: .*could not be read/,
    stories: { length: 0 },
  });
  t.match(await judged(() => [409, { drift: 5 }]), { consistency: /^fail: .*no longer holds/ });
  const consistency = /^fail: the invariant \$\.drift == 0 of "read-audit" .*\{"drift":10\}$/;
  t.match(await judged(() => [200, { drift: 10 }]), { consistency, durability: /^pass/ });
  const refusal = { message: /^a\.http:9: the invariant .*\n> GET \S+\n< 200\n< \{"drift":10\}$/ };
  await t.rejects(proved(t, ledger.shop, file, FAST), refusal);

  audit = () => [200, { drift: 0, recent: [...ledger.items.keys()].slice(-3) }];
  t.match((await proved(t, ledger.shop, file, FAST)).purposes[1], "invariant", "it lists a few");
  audit = () => [200, { drift: 0, all: [...ledger.items.keys()] }];
  t.match((await proved(t, ledger.shop, file, FAST)).purposes[1], "lost", "it lists them all");
  audit = () => [200, { drift: 0 }];
  const alone = await proved(t, ledger.shop, WRITE.replace("{{id}}", "x") + invariant, FAST);
  await alone.write(2);
  audit = () => [200, { drift: 1 }];
  t.match(await alone.judge(), { consistency: /^fail/ }, "without another read");
});

await t.test("a value that each write overwrites is refused if it is read by id", async (t) => {
  const motto = store(
    () => 1,
    (_, id): Reply => (id === motto.last() ? [200, motto.last()] : [404]),
  );
  await t.rejects(proved(t, motto.shop, WRITE + read("read", "motto/{{id}}"), FAST), {
    message: /each write replaces the one before/,
    hint: /use neither \{\{id\}\}/,
  });
});

for (const path of ["items", "items/{{id}}"]) {
  await t.test(
    `a page at /${path} may repeat its five newest entries, and a random one`,
    async (t) => {
      let views = 0;
      const page = store(
        () => 1,
        (_, id): Reply => {
          const all = [...page.items].flatMap(([key, copies]) => Array<string>(copies).fill(key));
          const own = all.filter((key) => id === "" || key === id);
          views += 1;
          const aside = [...all.slice(-5), all[(views * 37) % all.length]];
          return [own.length > 0 ? 200 : 404, `<p>${own.join(" ")}<nav>${aside.join(" ")}`];
        },
      );
      const control = await proved(t, page.shop, WRITE + read("read", path), FAST);
      await control.write(8);
      t.match(await control.judge(), { durability: /^pass: 8 of 8/, duplicates: /^pass: 8/ });
      const load = await control.nextRun();
      await load.write(8);
      page.items.set(page.last(), 2);
      t.match(await load.judge(), { durability: /^pass/, duplicates: /^fail: 1 of 8/ });
    },
  );
}

await t.test("a count that varies without a fault is not blamed on one", async (t) => {
  const judged = async (rowsOf: (nth: number) => number) => {
    const rows = store(
      (): number => rowsOf(rows.items.size),
      (_, id): Reply => [200, Array<string>(rows.items.get(id) ?? 0).fill(id)],
    );
    const load = await proved(t, rows.shop, WRITE + read("read", "rows/{{id}}"), FAST);
    await load.write(20);
    return load.judge();
  };
  t.match(await judged((nth) => 1 + (nth % 2)), { durability: /^pass/, duplicates: /^pass/ });
  const rarely = await judged((nth) => (nth % 7 === 6 ? 2 : 1));
  t.match(rarely, { durability: /^pass/, duplicates: /^pass/ });
  t.match(await judged((nth) => (nth < 65 ? 1 : 2)), { duplicates: /^fail/ }, "from then on");
});

await t.test(
  "a reply that grows with each read shows only whether the write is there",
  async (t) => {
    const log = store(
      () => 0,
      (_, id): Reply => {
        if (!log.items.has(id)) return [404];
        log.items.set(id, (log.items.get(id) ?? 0) + 1);
        return [200, Array<string>(log.items.get(id) ?? 0).fill(`viewed ${id}`)];
      },
    );
    const load = await proved(t, log.shop, WRITE + read("read", "items/{{id}}"), FAST);
    t.same(load.purposes, ["read (a.http:6) checks for lost writes"]);
    await load.write(3);
    log.items.delete(log.last());
    t.match(await load.judge(), { lost: 1, duplicates: /^pass: only a read/ });
  },
);
