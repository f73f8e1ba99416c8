/** Clients that write to a live cluster and keep their own times. They share no code with its probe. */
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import pg from "pg";

interface Address {
  readonly address: string;
  readonly port: number;
}

export type Connect = (at: Address) => {
  /** Resolves at the server's reply, if the protocol has a login. */
  readonly login?: Promise<unknown>;
  write(): Promise<unknown>;
  close(): void;
};

export interface Span {
  readonly from: number;
  readonly to: number;
}

const PAUSE_MS = 10;
const UNDEFINED_TABLE = "42P01";

export const toPostgres: Connect = ({ address: host, port }) => {
  const client = new pg.Client({ host, port, user: "postgres" }).on("error", () => undefined);
  // Not on each connection, where reading the cold catalog would count as downtime.
  const createTable = (error: pg.DatabaseError): Promise<unknown> =>
    error.code === UNDEFINED_TABLE ? client.query("CREATE TABLE t (n int)") : Promise.reject(error);
  return {
    login: client.connect(),
    write: () => client.query("INSERT INTO t VALUES (1)").catch(createTable),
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

/** For an application in front of the guest. */
export function toHttp(url: string): Connect {
  const write = async (): Promise<void> => {
    const reply = await fetch(url, { method: "POST" });
    await reply.text();
    if (!reply.ok) throw new Error(`status ${reply.status}`);
  };
  return () => ({ write, close: () => undefined });
}

/** Writes one value after another, and connects again after an error. */
export class OutsideClient {
  readonly #acknowledgedAt: number[] = [];
  /** Logins and acknowledgements. */
  readonly #repliedAt: number[] = [];
  #connectedAt = 0;
  #connection: ReturnType<Connect> | undefined;
  #isStopped = false;

  constructor(open: () => ReturnType<Connect>) {
    void this.#run(open);
  }

  writesSince(time: number): number {
    return this.#acknowledgedAt.filter((at) => at > time).length;
  }

  /** The downtime: between two acknowledged writes. */
  longestGapSince(time: number): Span {
    return longestBetween(this.#acknowledgedAt, time);
  }

  /** Between two replies of any kind. */
  longestSilenceSince(time: number): Span {
    return longestBetween(this.#repliedAt, time);
  }

  /**
   * When the guest had surely served again after this gap. On a connection that outlived the gap,
   * the first reply may be an old one that a cut link has held, so it takes the second.
   */
  surelyServedAfter({ from, to }: Span): number {
    if (this.#connectedAt > from) return to;
    return this.#repliedAt.find((at) => at > to) ?? to;
  }

  stop(): void {
    this.#isStopped = true;
    this.#connection?.close();
  }

  async #run(open: () => ReturnType<Connect>): Promise<void> {
    while (!this.#isStopped) {
      const isNew = this.#connection === undefined;
      const connection = this.#connection ?? open();
      this.#connection = connection;
      if (isNew) this.#connectedAt = performance.now();
      try {
        if (isNew) await connection.login?.then(() => this.#repliedAt.push(performance.now()));
        await connection.write();
        this.#acknowledgedAt.push(performance.now());
        this.#repliedAt.push(performance.now());
      } catch {
        connection.close();
        this.#connection = undefined;
      }
      await setTimeout(PAUSE_MS);
    }
  }
}

function longestBetween(times: readonly number[], since: number): Span {
  return times
    .map((to, index) => ({ from: times[index - 1] ?? to, to }))
    .filter(({ to }) => to > since)
    .reduce((longest, gap) => (gap.to - gap.from > longest.to - longest.from ? gap : longest));
}
