/** Each recipe of the manual fails on a mock shop with its bug, and passes without it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { troublesOf } from "./settle.ts";
import { proved, type Reply, Shop } from "./shop.ts";

t.setTimeout(300_000);
const PHOTO = Buffer.from([0x89, 0x50, 0, 0xff]);

class Tables extends Shop {
  /** The rows under each path. */
  readonly rows = new Map<string, unknown[]>();
  readonly keys = new Set<unknown>();
  readonly titles: string[] = [];
  readonly orphans: string[] = [];
  /** The recipe's title, once the shop has crashed. */
  crashedIn = "";
  customers: object[] = [];
  doubled: object[] = [];
  lastId = "";
  dropsReply = false;

  override handle: Shop["handle"] = ({ line, bytes, headers }): Reply => {
    const [method, table, id = ""] = line.split(/ ?\//);
    const path = `${table}/${id}`;
    if (table === "wallet") return [200, { balance: 5 * this.#count("orders") }];
    if (table === "settings" && method === "PATCH") this.titles.push(bytes.toString());
    if (table === "settings") return [200, { title: this.titles.at(-1) }];
    const rows = this.rows.get(path);
    if (method === "GET") return rows ? [200, table === "payments" ? rows : rows[0]] : [404];
    this.lastId = id;
    const key = headers["idempotency-key"];
    if (method === "DELETE") this.rows.delete(path);
    else if (!this.keys.has(key))
      this.rows.set(path, [...(rows ?? []), table === "photos" ? bytes : { id }]);
    if (key !== undefined) this.keys.add(key);
    if (table === "orders") this.rows.set(`ledger/${id}`, [{ id }]);
    if (table === "exports") this.rows.set(`jobs/${this.#count("exports")}`, [{ state: "done" }]);
    const { dropsReply } = this;
    this.dropsReply = false;
    return dropsReply ? null : [200, { job: this.#count("exports") }];
  };

  /** `COUNT db`, `COUNT shop /data/uploads` and the recipe's SQL. */
  readonly services = {
    run: async ({ argv }: { argv: readonly string[] }) => {
      if (argv.join().includes("INSERT INTO customers"))
        this.customers = Array.from({ length: 1_000 }, (_, id) => ({ id }));
      const drift = this.#count("orders") - this.#count("ledger");
      const lines = Object.entries(this.#tables()).flatMap(([name, rows]) => [
        ["db", null, name, 0, {}],
        ...rows.map((row) => ["db", null, name, row]),
      ]);
      const text = lines.map((line) => JSON.stringify(line)).join("\n");
      const stdout = Buffer.from(
        argv.join().includes("NOT IN (SELECT order_id") ? `${drift}` : text,
      );
      return { status: 0, stdout, stderr: "" };
    },
    inspect: async () => {
      const listing = [...this.#ids("photos"), ...this.orphans]
        .map((id) => `${id}\u00001\0x\0`)
        .join("");
      return { kind: "folder", bytes: Buffer.from(listing) } as const;
    },
  };

  #tables(): Record<string, object[]> {
    const orders = this.#ids("orders").map((id) => ({ id }));
    const repeats = Number(this.crashedIn === "A log of attempts");
    return {
      photos: this.#ids("photos").map((id) => ({ id })),
      orders: [...orders, ...this.doubled].map((order) => ({ ...order, tries: 1 + repeats })),
      sessions: orders.slice(this.crashedIn === "Rows that expire" ? 10 : 0),
      attempts: [...orders, ...orders.slice(0, repeats)],
      customers: this.customers,
    };
  }

  #ids(table: string): string[] {
    return [...this.rows.keys()].flatMap((path) => path.split(`${table}/`)[1] ?? []);
  }

  #count(table: string): number {
    return this.#ids(table).length;
  }

  get lastJob(): string {
    return `jobs/${this.#count("exports")}`;
  }
}

/** What the crash does to a shop with the bug, and the check that must then fail. */
const BUGS: Record<string, [string, (shop: Tables, oldId: string) => unknown]> = {
  "Two tables": ["atomicity", (shop) => shop.rows.delete(`ledger/${shop.lastId}`)],
  "An orphaned file": [
    "atomicity",
    (shop) => shop.rows.delete(`photos/${shop.lastId}`) && shop.orphans.push(shop.lastId),
  ],
  "A balance": ["durability", (shop, id) => shop.rows.delete(`orders/${id}`)],
  "A setting": ["durability", (shop) => shop.titles.pop()],
  "An upload": ["durability", (shop, id) => shop.rows.set(`photos/${id}`, [Buffer.alloc(0)])],
  "A background job": ["durability", (shop) => shop.rows.set(shop.lastJob, [{ state: "running" }])],
  "A retry": ["duplicates", (shop) => shop.keys.clear()],
  "A deletion": ["durability", (shop, id) => shop.rows.set(`keys/${id}`, [{ id }])],
  "An invariant": ["consistency", (shop) => shop.rows.delete(`ledger/${shop.lastId}`)],
  "Rows that expire": ["durability", (shop, id) => shop.rows.delete(`orders/${id}`)],
  "A log of attempts": ["duplicates", (shop, id) => shop.doubled.push({ id })],
  "Existing data": ["durability", (shop) => shop.customers.pop()],
  "An accepted loss": ["durability", (shop, id) => shop.rows.delete(`orders/${id}`)],
};

const recipes = [
  ...readFileSync("docs/guides/recipes.md", "utf8").matchAll(
    /^## (.*)\n[\s\S]*?```http\n([^`]*)/gm,
  ),
];
t.same(
  recipes.map(([, title]) => title),
  Object.keys(BUGS),
);

for (const [, title = "", recipe = ""] of recipes) {
  await t.test(title, async (t) => {
    const photo = join(t.testdir({ "photo.png": PHOTO }), "photo.png");
    const file = recipe.replaceAll("//shop/", "//cluster/").replaceAll("./photo.png", photo);
    const [check, bug] = BUGS[title] ?? [];
    for (const hasBug of [false, true]) {
      const shop = new Tables();
      const load = await proved(t, shop, file, {
        skipsPauses: title !== "A retry",
        services: shop.services,
      });
      await load.write(1);
      const oldId = shop.lastId;
      load.skip(60_000);
      shop.dropsReply = ["Two tables", "An orphaned file", "A retry"].includes(title);
      await load.write(1);
      if (title === "An accepted loss") shop.rows.delete(`orders/${shop.lastId}`);
      if (hasBug) bug?.(shop, oldId);
      shop.crashedIn = title;
      load.fault();
      t.same(troublesOf(await load.judge()), hasBug ? [`${check} fail`] : []);
    }
  });
}
