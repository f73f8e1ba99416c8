/** An application with tables that `COUNT db` counts, which a test can crash and damage. */
import type { Test } from "tap";
import { proved, type Reply, shopWith } from "./shop.ts";

export const COUNTED =
  "### write\nPOST http://cluster/orders/{{id}}\n\n### read-tables\nCOUNT db\n";

export class Store {
  readonly tables = new Map<string, number>([["users", 3]]);
  readonly ids = new Set<string>();
  nowMs = () => 0;
  /** Rows that a worker adds, each at its time. */
  #jobs: { atMs: number; rows: Record<string, number> }[] = [];
  /** One-time replacements for the next writes. */
  readonly next: ((id: string) => Reply)[] = [];
  write: (id: string) => Reply;
  /** Runs before each count and each write. */
  tick = (): void => undefined;
  /** What a start does. */
  restart = (): void => undefined;
  repeatedFaults = 0;
  /** The default rate gives the proof a large batch, and this one a small one. */
  probePeriodMs = 1_000;

  constructor(rows: Record<string, number> = { orders: 1, lines: 2 }) {
    this.write = (id) => {
      if (!this.ids.has(id)) this.add(rows);
      this.ids.add(id);
      return [201];
    };
  }

  add(rows: Record<string, number>): void {
    for (const [name, count] of Object.entries(rows))
      this.tables.set(name, (this.tables.get(name) ?? 0) + count);
  }

  addAt(atMs: number, rows: Record<string, number>): void {
    this.#jobs.push({ atMs, rows });
  }

  dropJobs(count: number): void {
    this.#jobs.splice(-count);
  }

  /** The next write stores these rows, and gets no reply. */
  interrupt(rows: Record<string, number>, isStored = false): void {
    this.next.push((id) => {
      this.add(rows);
      if (isStored) this.ids.add(id);
      return null;
    });
  }

  work(): void {
    this.tick();
    const due = this.#jobs.filter(({ atMs }) => atMs <= this.nowMs());
    this.#jobs = this.#jobs.filter((job) => !due.includes(job));
    for (const { rows } of due) this.add(rows);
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
    const id = line.split("/").at(-1) ?? "";
    store.work();
    if (line.startsWith("GET")) return store.ids.has(id) ? [200, { id }] : [404];
    return (store.next.shift() ?? store.write)(id);
  });
  const run = async () => {
    store.work();
    const lines = [...store.tables].map(([name, rows]) => JSON.stringify(["db", null, name, rows]));
    return { status: 0, stdout: Buffer.from(lines.join("\n")), stderr: "" };
  };
  const services = { run, inspect: async () => ({ kind: "absent" }) as const };
  const onSkip = (ms: number) => {
    skippedMs += ms;
  };
  const { probePeriodMs } = store;
  const setting = { services, drainMs, skipsPauses: true, onSkip, probePeriodMs };
  const load = await proved(t, shop, text, setting);
  const provedMs = skippedMs;
  const pass = (ms: number) => {
    load.skip(ms);
    onSkip(ms);
  };
  await load.write(20);
  pass(5_000);
  load.load.phase("fault");
  /** Interrupts the writes that the store has been told of, and sends five more. */
  const crash = async () => {
    await load.write(store.next.length);
    load.fault();
    store.restart();
    await load.write(5);
  };
  return { ...load, provedMs, pass, crash };
}
