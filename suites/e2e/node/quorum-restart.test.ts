/**
 * The quorum service grants each generation of the pair to one host only, which may then serve
 * standalone. It must remember its grants across SIGKILL. The test plays both hosts.
 */
import { once } from "node:events";
import t from "tap";
import { WebSocket } from "ws";
import type { Generation } from "../../../node/core/identity.ts";
import type { QuorumRequest } from "../../../node/core/quorum/messages.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { encodeHello } from "../../../node/wire/hello.ts";
import { encodeQuorumRequest, parseQuorumAnswer } from "../../../node/wire/quorum.ts";
import { CLUSTER, SECRET, smallCluster, within } from "./small-cluster.ts";

const JOINT: Generation = { n: 1, id: "1".repeat(32), kind: "joint", by: "a" };

async function request({ address, port }: Endpoint, host: string, body: QuorumRequest) {
  const socket = new WebSocket(`ws://${address}:${port}/`);
  const next = (event: string) => within(once(socket, event), event);
  await next("open");
  const cluster = CLUSTER;
  socket.send(encodeHello({ cluster, role: "host", name: host, path: null, secret: SECRET }));
  await next("message");
  socket.send(encodeQuorumRequest({ cluster, vm: "vm1", host, request: 1, body }));
  const [bytes] = (await next("message")) as [Buffer];
  socket.terminate();
  const answer = parseQuorumAnswer(bytes);
  return answer.ok ? answer.value.body : answer;
}

await t.test("a generation that was granted before a crash is not granted again", async (t) => {
  const { files, start } = await smallCluster(t);
  const { listen } = files.q1;
  const claim = (by: string) => {
    const gen: Generation = { n: 2, id: by.repeat(32), kind: "alone", by };
    return request(listen, by, { kind: "claim", from: JOINT, gen, seen: null });
  };
  const { child, exited } = await start(files.q1);
  await request(listen, "a", { kind: "register", gen: JOINT, counter: 0 });
  t.match(await claim("a"), { kind: "grant" });
  child.kill("SIGKILL");
  await exited;
  await start(files.q1);
  t.match(await claim("b"), { kind: "refused", record: { holder: "a", counter: 2 } });
  t.match(await claim("a"), { kind: "grant" }, "the holder can repeat its claim");
});
