/**
 * Limits the PostgreSQL connections that timed-out writes leave behind. postgres.ts wraps each
 * client with `Backlog.limit`.
 */

import type { Pool } from "pg";
import type { NodeClient } from "../../adapter/adapter.ts";

/** Half of `max_connections`. */
const ABANDONED_MAX = 100;

const WRITES = ["write", "cas", "append", "sql", "transaction"] as const;

type Connections = Pick<Pool, "totalCount">;

export class NotSent extends Error {}

/**
 * A commit that waits for its standby holds a connection even after its client has timed out.
 * Without a limit these fill the server and lock out readers and the failover manager. Cancelling
 * them would not do, because that makes unreplicated commits visible.
 */
export class Backlog {
  /** By node: the pools of closed clients. They keep only their busy connections. */
  readonly #closed = new Map<string, readonly Connections[]>();

  /** The returned client refuses writes while its node has too many abandoned connections. */
  limit(client: NodeClient, node: string, pool: Connections): NodeClient {
    const busy = (): readonly Connections[] =>
      (this.#closed.get(node) ?? []).filter(({ totalCount }) => totalCount > 0);
    const isFull = (): boolean =>
      busy().reduce((sum, { totalCount }) => sum + totalCount, 0) >= ABANDONED_MAX;
    const limited = WRITES.map((name) => [
      name,
      (...args: readonly unknown[]): unknown =>
        isFull()
          ? Promise.reject(new NotSent("not sent: too many earlier writes are still blocked"))
          : Reflect.apply(client[name] as () => unknown, client, args),
    ]);
    return {
      ...client,
      ...(Object.fromEntries(limited) as object),
      close: () => {
        this.#closed.set(node, [...busy(), pool]);
        return client.close();
      },
    };
  }
}
