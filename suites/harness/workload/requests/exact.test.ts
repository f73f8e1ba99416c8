/** Holds the verdict on random schemas, writes and damage against the true state of the store. */
import t, { type Test } from "tap";
import { forkRandom, type Random } from "../../../../harness/workload/random/forked-random.ts";
import { sized } from "../../../support/size.ts";
import { withLinesOf } from "./shop.ts";
import { counting, type Row, Store } from "./store.ts";

/** What one request of a write does to one table. */
interface Part {
  readonly table: string;
  readonly kind: "own" | "plain" | "counter";
  readonly request: number;
  readonly rows: number;
}

const DAMAGES = ["none", "lost", "row", "copy", "value", "cell", "torn", "halves", "seed"] as const;

function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.below(items.length)] as Item;
}

class Application extends Store {
  readonly requests: number;
  readonly parts: readonly Part[];
  /** The rows that each write has added, by its id and the table. */
  readonly made = new Map<string, Row[]>();
  readonly #random: Random;

  constructor(random: Random) {
    super();
    this.#random = forkRandom(random.below(1e9), "values");
    this.requests = 1 + random.below(2);
    this.parts = Array.from({ length: 2 + random.below(3) }, (_, index) => ({
      table: `t${index}`,
      kind: pick(random, ["own", "own", "plain", "counter"] as const),
      request: index < 2 ? 0 : random.below(this.requests),
      rows: 1 + random.below(3),
    }));
    this.write = (id, line) => {
      for (const part of this.partsOf(line)) this.apply(part, id);
      return undefined;
    };
  }

  get file(): string {
    const names = this.requests === 1 ? ["write"] : ["write-first", "write-second"];
    const writes = names.map((name, index) => `### ${name}\nPOST http://cluster/${index}/{{id}}\n`);
    return `${writes.join("")}### read-tables\nCOUNT db\n`;
  }

  partsOf(line: string): readonly Part[] {
    return this.parts.filter(({ request }) => line.startsWith(`POST /${request}/`));
  }

  apply({ table, kind, rows }: Part, id: string): void {
    if (kind === "counter") {
      this.add(table, "balance", rows);
      return;
    }
    const made = Array.from({ length: rows }, (_, place) =>
      this.insert(table, {
        ...(kind === "own" && { ref: `web-${id}` }),
        place,
        state: "paid",
        token: `t${this.#random.below(1e9)}`,
        day: new Date(86_400_000 * Math.floor(this.nowMs() / 4_000)).toISOString().slice(0, 10),
      }),
    );
    this.made.set(`${id} ${table}`, made);
  }

  undo({ table, kind, rows }: Part, id: string): void {
    if (kind === "counter") this.add(table, "balance", -rows);
    else this.remove(table, this.made.get(`${id} ${table}`) ?? []);
  }
}

/** @returns how many acknowledged writes it has lost whole */
function plant(app: Application, damage: (typeof DAMAGES)[number], random: Random): number {
  const part = pick(random, app.parts);
  const [victim = "", other = ""] = app.ids.slice(-8);
  const [row] = app.made.get(`${victim} ${part.table}`) ?? [];
  if (damage === "lost")
    for (const it of app.parts) for (const id of [victim, other]) app.undo(it, id);
  if (damage === "seed") app.rows("users").pop();
  if (damage === "torn" || damage === "halves")
    app.interrupt((id) => app.apply(app.parts[0] as Part, id));
  if (!["row", "copy", "value", "cell"].includes(damage)) return damage === "lost" ? 2 : 0;
  if (row === undefined) app.add(part.table, "balance", damage === "copy" ? part.rows : -1);
  else if (damage === "row") app.remove(part.table, [row]);
  else if (damage === "copy") app.insert(part.table, { ...row, key: 1e6 });
  else if (damage === "value") row["state"] = "failed";
  else row["token"] = null;
  return 0;
}

async function run(t: Test, seed: number, change = (file: string) => file) {
  const random = forkRandom(seed, "exact");
  const app = new Application(random);
  const [first, second] = app.parts.map(({ kind }) => kind === "own");
  const drawn = DAMAGES[seed % DAMAGES.length] ?? "none";
  // An orphan without an id makes up for the missing part of a write that has one.
  const damage = drawn === "halves" && first !== second ? "torn" : drawn;
  const load = await counting(t, app, change(app.file));
  let lost = 0;
  for (let fault = 0; fault < 3; fault += 1) {
    await load.write(10);
    if (fault === 1) lost = plant(app, damage, random);
    if (fault === 2 && damage === "halves")
      app.interrupt((id) => app.apply(app.parts[1] as Part, id));
    // Each crash also interrupts some request, which is stored whole or not at all.
    const isHarmless = app.next.length === 0;
    if (isHarmless && app.requests > 1 && random.below(2) === 0) app.next.push(app.write);
    if (isHarmless) app.interrupt(random.below(2) === 0 ? app.write : undefined);
    await load.crash();
  }
  const result = await load.judge();
  const checks = [result.durability, result.atomicity, result.duplicates];
  const verdict = ["fail", "unknown"].find((it) => checks.some((check) => check?.startsWith(it)));
  const context = { damage, parts: app.parts, checks };
  return { ...result, verdict: verdict ?? "pass", damage, trulyLost: lost, app, context };
}

for (let seed = 0; seed < sized({ small: 18, full: 450 }); seed += 1)
  await t.test(`seed ${seed}: a run fails if and only if the store is damaged`, async (t) => {
    const { verdict, damage, lost, trulyLost, app, stories, context } = await run(t, seed);
    t.equal(verdict, damage === "none" ? "pass" : "fail", "the verdict", context);
    if (damage === "lost" && app.parts.some(({ kind, request }) => kind === "own" && request === 0))
      t.equal(lost, trulyLost, "the lost writes", context);
    if (damage === "none") return;
    const accepted = await run(t, seed, (file) => withLinesOf(stories, file));
    // With a time on the line, a short run holds no write to the promise.
    const isYoung = /none was held to the promise/.test(accepted.durability);
    const lines = withLinesOf(stories, "");
    t.equal(isYoung ? "pass" : accepted.verdict, "pass", "with its lines", {
      ...accepted.context,
      lines,
    });
  });
