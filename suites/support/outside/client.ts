/** Clients that write to a live cluster and keep their own times. They share no code with its probe. */
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import pg from "pg";

interface Address {
  readonly address: string;
  readonly port: number;
}

export type Connect = (at: Address) => { write(): Promise<unknown>; close(): void };

export interface Span {
  readonly from: number;
  readonly to: number;
}

const PAUSE_MS = 10;
const UNDEFINED_TABLE = "42P01";

export const toPostgres: Connect = ({ address: host, port }) => {
  const client = new pg.Client({ host, port, user: "postgres" }).on("error", () => undefined);
  const ready = client.connect();
  // Not on each connection, where reading the cold catalog would count as downtime.
  const createTable = (error: pg.DatabaseError): Promise<unknown> =>
    error.code === UNDEFINED_TABLE ? client.query("CREATE TABLE t (n int)") : Promise.reject(error);
  return {
    write: () => ready.then(() => client.query("INSERT INTO t VALUES (1)").catch(createTable)),
    close: () => void client.end(),
  };
};

/** For Redis, and any server that replies to a line with a number as Redis does. */
export const toCounter: Connect = ({ address: host, port }) => {
  const socket = connect({ host, port, noDelay: true }).on("error", () => undefined);
  const reader = createInterface(socket).on("error", () => undefined);
  const lines = reader[Symbol.asyncIterator]();
  socket.on("close", () => reader.close());
  return {
    async write() {
      socket.write("INCR count\r\n");
      const reply = String((await lines.next()).value);
      if (!reply.startsWith(":")) throw new Error(reply);
    },
    close: () => socket.destroy(),
  };
};

/** Writes one value after another, and connects again after an error. */
export class OutsideClient {
  readonly #acknowledgedAt: number[] = [];
  /** How long each write took, with its login, by the time of its reply. */
  readonly writeMs = new Map<number, number>();
  #connection: ReturnType<Connect> | undefined;
  #isStopped = false;

  constructor(open: () => ReturnType<Connect>) {
    void this.#run(open);
  }

  writesSince(time: number): number {
    return this.#acknowledgedAt.filter((at) => at > time).length;
  }

  /** Between two acknowledged writes. */
  longestGapSince(time: number): Span {
    const times = this.#acknowledgedAt;
    return times
      .map((to, index) => ({ from: times[index - 1] ?? to, to }))
      .filter(({ to }) => to > time)
      .reduce((longest, gap) => (gap.to - gap.from > longest.to - longest.from ? gap : longest));
  }

  stop(): void {
    this.#isStopped = true;
    this.#connection?.close();
  }

  async #run(open: () => ReturnType<Connect>): Promise<void> {
    while (!this.#isStopped) {
      const connection = this.#connection ?? open();
      this.#connection = connection;
      try {
        const sentAt = performance.now();
        await connection.write();
        const repliedAt = performance.now();
        this.#acknowledgedAt.push(repliedAt);
        this.writeMs.set(repliedAt, Math.round(repliedAt - sentAt));
      } catch {
        connection.close();
        this.#connection = undefined;
      }
      await setTimeout(PAUSE_MS);
    }
  }
}
