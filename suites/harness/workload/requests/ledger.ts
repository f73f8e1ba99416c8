/** A shop (shop.ts) that keeps each order in two tables, and whose next write a test can break. */
import { type Reply, Shop } from "./shop.ts";

export const TABLES = ["orders", "ledger"] as const;
type Table = (typeof TABLES)[number];

/** The tables that a write reaches, and its reply. Null drops the connection. */
export type Outcome = readonly [tables: readonly Table[], reply: Reply];

export class Ledger extends Shop {
  readonly rows: Record<Table, string[]> = { orders: [], ledger: [] };
  /** For the next writes, in order. Any other is stored whole, and acknowledged. */
  readonly next: Outcome[] = [];
  /** A write that is already among the orders stores nothing. */
  isIdempotent = true;
  /** Replaces the reply to a read, unless it returns undefined. */
  onRead = (_line: string, _found: readonly string[]): Reply | undefined => undefined;

  override handle: Shop["handle"] = ({ line, body }) => {
    const [method, table, key = ""] = line.split(/ ?\//) as [string, Table, string?];
    if (method === "GET") {
      if (!TABLES.includes(table)) return [404];
      const found = this.rows[table].filter((row) => row.includes(key));
      return this.onRead(line, found) ?? [found.length > 0 ? 200 : 404, found];
    }
    const [tables, reply] = this.next.shift() ?? [TABLES, [201, { key: body }]];
    const isKnown = this.isIdempotent && this.rows.orders.includes(body);
    for (const reached of isKnown ? [] : tables) this.rows[reached].push(body);
    return reply;
  };
}

/** @param reads the path of each, by its name */
export function ledgerFile(reads: Readonly<Record<string, string>>, directive = ""): string {
  const write = `# @name write\n${directive}\nPOST http://cluster/orders\n\n{{id}}-{{$guid}}\n`;
  const blocks = Object.entries(reads).map(
    ([name, path]) => `# @name ${name}\nGET http://cluster${path}\n`,
  );
  return [write, ...blocks].join("###\n");
}

export const BY_ID = { read: "/orders/{{id}}", "read-ledger": "/ledger/{{id}}" };
