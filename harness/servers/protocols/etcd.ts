/** The client of etcd. With the setting `reads: "serializable"`, a member reads its own copy. */
import type { Etcd3, ICallable, IHashKVResponse, IOptions } from "etcd3";
import type { Address } from "../../rig/connection.ts";
import type { NodeClient, Protocol } from "./contract.ts";

/** Replaces the library's retry and circuit-breaker policies, of which it uses only `execute`. */
const ONCE = { execute: (call: () => unknown) => call() };
const CLIENT_OPTIONS = {
  faultHandling: { global: ONCE, host: () => ONCE },
  grpcOptions: {
    "grpc.enable_retries": 0,
    "grpc.enable_http_proxy": 0,
    "grpc.max_receive_message_length": -1,
    // Otherwise a new client inherits the reconnect back-off of the others.
    "grpc.use_local_subchannel_pool": 1,
  },
} as unknown as IOptions;

/** Half of what etcd allows in a transaction by default. */
const TXN_READS = 64;

const load = () => import("#etcd3");

/** No error is a refusal: a proposal that timed out or lost its leader may still be committed. */
export const etcd = {
  name: "etcd",
  port: 2_379,
  operations: ["cas"],
  servedBy: "any",
  load,
  connect: async (at, { reads } = {}) => clientOf(await dial(at), reads === "serializable"),
  async promote(members) {
    const clients = await Promise.all(members.map(dial));
    try {
      const states = await Promise.all(clients.map(({ maintenance }) => maintenance.status()));
      const leading =
        clients[states.findIndex(({ leader, header }) => leader === header.member_id)];
      if (leading === undefined) throw new Error("there is no leader");
      await leading.maintenance.moveLeader({ targetID: states[0]?.header.member_id ?? "" });
    } finally {
      for (const client of clients) client.close();
    }
  },
} satisfies Protocol;

async function dial({ address, port }: Address): Promise<Etcd3> {
  return new (await load()).Etcd3({ ...CLIENT_OPTIONS, hosts: `${address}:${port}` });
}

function clientOf(client: Etcd3, serializable: boolean): NodeClient {
  return {
    async role() {
      const { leader, header } = await client.maintenance.status();
      if (leader === "0") return "waiting";
      return leader === header.member_id ? "primary" : "standby";
    },
    async read(key) {
      const { kvs } = await client.kv.range({ key: Buffer.from(key), serializable });
      return kvs[0]?.value.toString() ?? null;
    },
    // A member serves a transaction of serializable reads by itself.
    async readCopy(keys) {
      const values: (string | null)[] = [];
      while (values.length < keys.length) {
        const success = keys
          .slice(values.length, values.length + TXN_READS)
          .map((key) => ({ request_range: { key: Buffer.from(key), serializable: true } }));
        const { responses } = await client.kv.txn({ success });
        values.push(
          ...success.map((_, at) => responses[at]?.response_range.kvs[0]?.value.toString() ?? null),
        );
      }
      return values;
    },
    // By revision, a member that has applied an entry twice would only seem to be ahead.
    async digest() {
      const { raftAppliedIndex } = await client.maintenance.status();
      // The library's own `hashKV` misspells the name of the call.
      const pool = Reflect.get(client.maintenance, "client") as ICallable<unknown>;
      const { header, hash } = await pool.exec<IHashKVResponse>("Maintenance", "HashKV", {});
      const position = Number(raftAppliedIndex);
      return { position, hash: `revision ${header.revision}, hash ${hash}` };
    },
    write: (key, value) => client.kv.put({ key: Buffer.from(key), value: Buffer.from(value) }),
    async cas(name, expected, value) {
      const key = Buffer.from(name);
      const condition =
        expected === null
          ? ({ target: "Version", version: 0 } as const)
          : ({ target: "Value", value: Buffer.from(expected) } as const);
      const { succeeded } = await client.kv.txn({
        compare: [{ key, result: "Equal", ...condition }],
        success: [{ request_put: { key, value: Buffer.from(value) } }],
      });
      return succeeded;
    },
    close: () => client.close(),
  };
}
