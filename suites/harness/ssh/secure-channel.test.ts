/** The connections between sites admit only ends that have the run's key, in both directions. */
import { randomBytes } from "node:crypto";
import dns, { type LookupAddress } from "node:dns";
import { once } from "node:events";
import { type AddressInfo, connect, createServer as createPlain, type Server } from "node:net";
import { createServer } from "node:tls";
import { execa } from "execa";
import t, { type Test } from "tap";
import { connectSecurely, listenSecurely } from "../../../harness/bed/ssh/agent/secure-channel.ts";

const KEY = randomBytes(32);
const ANY_PORT = { address: "127.0.0.1", port: 0 };
const REFUSED = /does not have this run's key|ECONNRESET/;

function endpointOf(t: Test, server: Server): typeof ANY_PORT {
  t.teardown(() => void server.close());
  return { ...ANY_PORT, port: (server.address() as AddressInfo).port };
}

await t.test("only the key and a known channel open a connection", async (t) => {
  let admitted = 0;
  const server = await listenSecurely(ANY_PORT, KEY, (identity) =>
    identity === "known"
      ? (socket) => {
          admitted += 1;
          socket.end("welcome");
        }
      : undefined,
  );
  const endpoint = endpointOf(t, server);
  await t.rejects(connectSecurely(endpoint, randomBytes(32), "known"), REFUSED);
  await t.rejects(connectSecurely(endpoint, KEY, "unknown"), REFUSED);
  const plain = connect(endpoint.port, endpoint.address).on("error", () => undefined);
  await new Promise((resolve) => plain.end("GET / HTTP/1.1\r\n\r\n").resume().on("close", resolve));
  t.equal(admitted, 0);
  t.equal((await (await connectSecurely(endpoint, KEY, "known")).toArray()).join(""), "welcome");
});

await t.test("what crosses the network is not readable", async (t) => {
  const endpoint = endpointOf(
    t,
    await listenSecurely(ANY_PORT, KEY, () => (socket) => socket.pipe(socket)),
  );
  const seen: Buffer[] = [];
  const tap = createPlain((near) => {
    const far = connect(endpoint.port, endpoint.address);
    for (const socket of [near, far])
      socket.on("data", (bytes: Buffer) => seen.push(bytes)).on("error", () => undefined);
    near.pipe(far).pipe(near);
  });
  await once(tap.listen(0, ANY_PORT.address), "listening");
  const socket = await connectSecurely(endpointOf(t, tap), KEY, "channel");
  socket.write("the run's secret");
  t.equal(String(await once(socket, "data")), "the run's secret");
  socket.destroy();
  t.ok(Buffer.concat(seen).includes("channel"), "control: the tap sees the identity");
  t.notOk(Buffer.concat(seen).includes("secret"));
});

await t.test("a server that shows a certificate in place of the key is refused", async (t) => {
  const words = "req -x509 -newkey ed25519 -nodes -subj /CN=127.0.0.1 -keyout -".split(" ");
  const { stdout: pem, failed } = await execa("openssl", words, { reject: false });
  if (failed) return void t.pass("a certificate", { skip: "needs openssl" });
  const server = createServer({ key: pem, cert: pem }, (socket) => socket.destroy());
  await once(server.listen(0, ANY_PORT.address), "listening");
  await t.rejects(
    connectSecurely(endpointOf(t, server), KEY, "known"),
    /does not have this run's key/,
  );
});

await t.test("a closed port on a host with two addresses is not a wrong key", async (t) => {
  const server = await listenSecurely(ANY_PORT, KEY, () => undefined);
  const { port } = endpointOf(t, server);
  await once(server.close(), "close");
  const addresses = [
    { address: "127.0.0.1", family: 4 },
    { address: "::1", family: 6 },
  ];
  const lookup = (
    _name: string,
    _options: object,
    done: (error: null, all: LookupAddress[]) => void,
  ) => setImmediate(() => done(null, addresses));
  t.capture(dns, "lookup", lookup);
  await t.rejects(
    connectSecurely({ address: "localhost", port }, KEY, "known"),
    /ECONNREFUSED 127.* ::1/,
  );
});
