/**
 * A minimal failover manager, since PostgreSQL has none. It checks the primary over the standby's
 * own link, so it sees partitions as the standby does. It never fences: a synchronous primary
 * cannot commit without its standby, and an asynchronous one loses what it commits alone.
 * postgres.ts calls `step` repeatedly.
 */
import type { Pool } from "pg";
import { within } from "../../../bed/process/deadline.ts";
import type { AdapterCluster, AdapterNode } from "../../adapter/adapter.ts";
import { CREATE_TABLES, KV } from "../../protocols/postgres.ts";

const QUERY_MAX_MS = 3_000;

type Dial = (host: string, timeoutMs: number) => Pool;

export class Failover {
  primary: AdapterNode;
  /** The standby has caught up and may be promoted. */
  isArmed = false;
  #standby: AdapterNode;
  /** The standby is a deposed primary, whose data must be replaced. */
  #isStale = false;
  /** A promotion that was sent may take effect, so it is never called off. */
  #isPromoting = false;
  #heardAt = 0;
  readonly #cluster: AdapterCluster;
  readonly #dial: Dial;
  readonly #pools = new Map<string, Pool>();

  constructor(cluster: AdapterCluster, dial: Dial) {
    this.#cluster = cluster;
    this.#dial = dial;
    this.primary = cluster.node("a");
    this.#standby = cluster.node("b");
  }

  /**
   * Whether the node must be cloned from the primary again. Returns true only once for each need.
   */
  takeStale(node: AdapterNode): boolean {
    if (node !== this.#standby || !this.#isStale) return false;
    this.#isStale = false;
    return true;
  }

  /** The node that may act as the primary. It changes before a promotion is sent. */
  get chosen(): AdapterNode {
    return this.#isPromoting ? this.#standby : this.primary;
  }

  step(): Promise<void> {
    if (this.#isPromoting) return this.#promote();
    if (this.#isStale) return this.#rejoin();
    return this.isArmed ? this.#watch() : this.#arm();
  }

  close(): void {
    for (const pool of this.#pools.values()) void pool.end();
  }

  async #arm(): Promise<void> {
    const ask = (sql: string): Promise<boolean> => this.#hasRows(this.primary.address, sql);
    const streaming =
      "SELECT FROM pg_stat_replication WHERE application_name = 'walreceiver' AND state = 'streaming'";
    if (!(await ask(streaming))) return;
    await ask(CREATE_TABLES);
    if (this.#cluster.options["replication"] === "sync") {
      await ask("ALTER SYSTEM SET synchronous_standby_names = 'walreceiver'");
      await ask("SELECT pg_reload_conf()");
      if (!(await ask(`${streaming} AND sync_state = 'sync'`))) return;
      // Once this commit returns, the standby has every earlier one.
      await ask(`INSERT INTO ${KV} VALUES ('', '') ON CONFLICT (k) DO UPDATE SET v = ''`);
    }
    await this.#hasRows(this.#standby.address, `SELECT FROM ${KV} LIMIT 1`);
    await this.#reachPrimary();
    this.isArmed = true;
  }

  async #watch(): Promise<void> {
    const limitMs = Number(this.#cluster.options["promoteAfterMs"]);
    const leftMs = (): number => this.#heardAt + limitMs - performance.now();
    if (leftMs() > 0)
      return within(this.#reachPrimary(), leftMs(), () => new Error("the primary is silent"));
    // If the standby is down too, the wait starts again.
    this.#heardAt = performance.now();
    this.#isPromoting = await this.#hasRows(this.#standby.address, "SELECT");
    await this.#promote();
  }

  async #promote(): Promise<void> {
    const { address } = this.#standby;
    await this.#hasRows(address, "SELECT pg_promote(false) WHERE pg_is_in_recovery()");
    if (await this.#hasRows(address, "SELECT WHERE pg_is_in_recovery()")) return;
    [this.primary, this.#standby] = [this.#standby, this.primary];
    this.isArmed = false;
    this.#isPromoting = false;
    this.#isStale = true;
  }

  /** A deposed primary that still runs is restarted once it can reach its successor. */
  async #rejoin(): Promise<void> {
    await this.#reachPrimary();
    if (this.#isStale) await this.#cluster.restart(this.#standby.name);
  }

  async #reachPrimary(): Promise<void> {
    await this.#hasRows(this.#standby.linkTo(this.primary.name), "SELECT");
    this.#heardAt = performance.now();
  }

  async #hasRows(host: string, sql: string): Promise<boolean> {
    const pool = this.#pools.get(host) ?? this.#dial(host, QUERY_MAX_MS);
    this.#pools.set(host, pool);
    return (await pool.query(sql)).rows.length > 0;
  }
}
