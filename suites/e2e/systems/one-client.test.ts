/**
 * The protocol client and the workload of docs/guides/extending.md work unchanged with all three
 * ways to run a server: an adapter module, a native guest (a program on the mirrored disk) and a
 * compose file.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker } from "../../support/docker.ts";
import { exampleIn } from "../../support/guide.ts";
import { needsMount } from "../../support/native.ts";
import { BIN, needs, nodeIn, runIn, userProject } from "../../support/servers.ts";
import { firstOrAll } from "../../support/size.ts";
import { checksOf } from "../../support/stacks.ts";

t.setTimeout(900_000);

const IMPORT = 'import store from "./store.mjs";';
const COMMAND = `({ address }) => ["redis-server", "--bind", address, "--port", "7500"]`;
// The pause makes the pair fail over, which boots the guest again. It keeps only what it synced.
const GUEST_COMMAND = COMMAND.replace("]", ', "--appendonly", "yes", "--appendfsync", "always"]');
const FILES = {
  // A deliberate bug: the client drops some writes of the probe, which measures downtime, and none
  // of the workload's.
  "store.mjs": exampleIn("extending", 'name: "store"').replace(
    "write: (key, value) => redis",
    'write: async (key, value) => key.endsWith("7") || redis',
  ),
  "counter.mjs": exampleIn("extending", 'name: "counter"'),
  "adapter.mjs": `${IMPORT}
    const { name, port, operations, isRefusal } = store;
    const connect = (node, address) => store.connect({ address, port });
    export default { name, operations, nodes: ["a"], ports: [port], ping: "PING\\r\\n",
      clientProxies: true, open: () => ({ command: ${COMMAND}, connect, isRefusal }) };`,
  "guest.mjs": `${IMPORT} export default { ...store, command: ${GUEST_COMMAND} };`,
  "compose.yml": `services:
    db: { image: "redis:7.2-alpine", command: redis-server --port 7500 --protected-mode no }`,
  "pause.yaml": "deadlineMs: 60s\nsteps: [{ atMs: 0, fault: pause-host, on: active, forMs: 400 }]",
};

const redis = needs("redis-sentinel");
for (const [kind, flags, skip] of firstOrAll([
  ["an adapter", "--system ./adapter.mjs", redis.skip],
  ["a native guest", "--guest ./guest.mjs", needsMount().skip || redis.skip],
  [
    "a compose file",
    "--system ./compose.yml,./store.mjs --option client=store://db",
    skipWithoutDocker,
  ],
] as const)) {
  await t.test(`one client and its checks serve ${kind}`, { ...redis, skip }, async (t) => {
    const cwd = userProject(t);
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
    const verdict = await runIn(cwd, `pause.yaml --workload ./counter.mjs ${flags}`);
    t.equal(verdict.broken, null);
    t.match(checksOf(verdict), { counter: /^pass/, durability: /^fail/ });
    const checked = await nodeIn(cwd, BIN, "check", ".faultline/runs/latest");
    t.match(checked, /^FAIL/, "the record can be checked without the client");
  });
}
