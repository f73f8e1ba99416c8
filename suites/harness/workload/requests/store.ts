/** An application with tables that `COUNT db` sees, which a test can crash and damage. */
import type { Test } from "tap";
import { proved, type Reply, shopWith } from "./shop.ts";

export const COUNTED =
  "### write\nPOST http://cluster/orders/{{id}}\n\n### read-tables\nCOUNT db\n";

export type Row = Record<string, unknown>;
/** @param line such as `POST /orders/1234567890` */
type Write = (id: string, line: string) => Reply | undefined;

export class Store {
  readonly tables: Record<string, Row[]> = { users: [{ name: "ann" }, { name: "bob" }] };
  /** The ids of all writes that have arrived, in order. */
  readonly ids: string[] = [];
  /** One-time replacements for the next requests of writes. Without a reply they get a 201. */
  readonly next: Write[] = [];
  write: Write = (id) => {
    const order = this.insert("orders", { ref: `web-${id}`, state: "paid" });
    for (const sku of ["tea", "mug"]) this.insert("lines", { order: order["key"], sku });
    return undefined;
  };
  read = (id: string, _line: string): Reply =>
    this.rowsOf("orders", id).length > 0 ? [200, { id }] : [404];
  /** Runs before each count and each request. */
  tick = (): void => undefined;
  /** What a start does. */
  restart = (): void => undefined;
  nowMs = () => 0;
  isDown = false;
  #jobs: { atMs: number; run: () => void }[] = [];
  readonly #keys = new Map<string, number>();

  constructor(write?: (store: Store, id: string, line: string) => unknown) {
    if (write !== undefined)
      this.write = (id, line) => {
        write(this, id, line);
        return undefined;
      };
  }

  /** The row gets a serial key. */
  insert(table: string, cells: Row): Row {
    const key = (this.#keys.get(table) ?? 0) + 1;
    const row = { key, ...cells };
    this.#keys.set(table, key);
    this.rows(table).push(row);
    return row;
  }

  rows(table: string): Row[] {
    this.tables[table] ??= [];
    return this.tables[table];
  }

  rowsOf(table: string, id: string | undefined): Row[] {
    return this.rows(table).filter((row) => JSON.stringify(row).includes(`${id}`));
  }

  remove(table: string, rows: readonly Row[]): void {
    this.tables[table] = this.rows(table).filter((row) => !rows.includes(row));
  }

  /** Adds to a column of the table's first row. */
  add(table: string, column: string, amount: number): void {
    const [row = this.insert(table, {})] = this.rows(table);
    row[column] = Number(row[column] ?? 0) + amount;
  }

  /** A worker's job. */
  after(delayMs: number, run: () => void): void {
    this.#jobs.push({ atMs: this.nowMs() + delayMs, run });
  }

  dropJobs(count: number): void {
    this.#jobs.splice(-count);
  }

  /** The next request does only this, and gets no reply. */
  interrupt(part: (id: string, line: string) => unknown = () => undefined): void {
    this.next.push((id, line) => {
      part(id, line);
      return null;
    });
  }

  work(): void {
    this.tick();
    const due = this.#jobs.filter(({ atMs }) => atMs <= this.nowMs());
    this.#jobs = this.#jobs.filter((job) => !due.includes(job));
    for (const { run } of due) run();
  }
}

/** The load after its proof and 20 writes, with the faults begun. */
export async function counting(
  t: Test,
  store: Store,
  text = COUNTED,
  drainMs: number | null = null,
) {
  let skippedMs = 0;
  store.nowMs = () => skippedMs;
  const shop = shopWith(({ line }) => {
    const id = /\d{10}/.exec(line)?.[0] ?? "";
    store.work();
    if (line.startsWith("GET") || id === "") return store.read(id, line);
    if (!store.ids.includes(id)) store.ids.push(id);
    const reply = (store.next.shift() ?? store.write)(id, line);
    return reply === undefined ? [201] : reply;
  });
  const run = async () => {
    if (store.isDown) return { error: "db does not run" };
    store.work();
    const lines = Object.entries(store.tables).flatMap(([name, rows]) => [
      ["db", null, name, 0, {}],
      ...rows.map((row) => ["db", null, name, row]),
    ]);
    const text = lines.map((line) => JSON.stringify(line)).join("\n");
    return { status: 0, stdout: Buffer.from(text), stderr: "" };
  };
  const services = { run, inspect: async () => ({ kind: "absent" }) as const };
  const onSkip = (ms: number) => {
    skippedMs += ms;
  };
  const load = await proved(t, shop, text, { services, drainMs, skipsPauses: true, onSkip });
  const provedMs = skippedMs;
  const pass = (ms: number) => {
    load.skip(ms);
    onSkip(ms);
  };
  await load.write(20);
  pass(5_000);
  load.load.phase("fault");
  /** Interrupts the requests that the store has been told of, and sends five more writes. */
  const crash = async () => {
    while (store.next.length > 0) await load.write(1);
    load.fault();
    store.restart();
    await load.write(5);
  };
  return { ...load, provedMs, pass, crash };
}
