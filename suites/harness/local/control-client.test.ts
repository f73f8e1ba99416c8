/**
 * The harness has a control connection to each process that it starts. If that connection drops
 * before the handshake because either side was slow, the harness redials. It does not wait for a
 * process that is gone. A test proxy drops the first connections, and forwards the rest to a server
 * in this process.
 */
import { connect, createServer } from "node:net";
import t, { type Test } from "tap";
import { attachControl, type ControlClient } from "../../../harness/vm/real/control-client.ts";
import { listenWithHandshake } from "../../../node/io/shared/net/handshake-server.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { freeEndpoint } from "../../e2e/node/small-cluster.ts";

const RUN = { cluster: "c-1", secret: "00112233445566778899aabbccddeeff" };

async function control(t: Test): Promise<Endpoint> {
  const endpoint = await freeEndpoint();
  const server = await listenWithHandshake({
    endpoint,
    self: { ...RUN, role: "host", name: "a" },
    kind: "text",
    frameBytesMax: 4_096,
    admit: () => ({ ok: true, value: null }),
    connected: (_hello, openLink) =>
      void openLink({ message: () => undefined, closed: () => undefined }),
    refused: () => undefined,
  });
  t.teardown(() => server.close());
  return endpoint;
}

/**
 * Starts the test proxy, which drops its first `dropped` connections and stops listening after
 * `closesAfter`. `came` returns the number of connections so far.
 */
async function door(
  t: Test,
  to: Endpoint,
  of: { readonly dropped: number; readonly closesAfter?: number },
): Promise<{ readonly endpoint: Endpoint; readonly came: () => number }> {
  const endpoint = await freeEndpoint();
  let came = 0;
  const server = createServer((socket) => {
    came += 1;
    socket.on("error", () => undefined);
    if (came === of.closesAfter) server.close();
    if (came <= of.dropped) {
      socket.destroy();
      return;
    }
    const inner = connect(to.port, to.address);
    inner.on("error", () => undefined);
    inner.pipe(socket).pipe(inner);
    t.teardown(() => socket.destroy());
  });
  await new Promise<void>((resolve) => server.listen(endpoint.port, endpoint.address, resolve));
  t.teardown(() => server.close());
  return { endpoint, came: () => came };
}

function attach(endpoint: Endpoint): Promise<ControlClient> {
  const heard = { onEvent: () => undefined, onLost: () => undefined };
  return attachControl({ ...RUN, process: "a", endpoint, ...heard });
}

await t.test("the harness redials after two dropped connections", async (t) => {
  const { endpoint, came } = await door(t, await control(t), { dropped: 2 });
  const client = await attach(endpoint);
  t.equal(came(), 3);
  client.close();
});

await t.test("a process that ended meanwhile is not waited for", async (t) => {
  const { endpoint, came } = await door(t, await control(t), { dropped: 1, closesAfter: 1 });
  await t.rejects(attach(endpoint), { code: "CONTROL_LOST", message: /ECONNREFUSED/ });
  t.equal(came(), 1);
});
