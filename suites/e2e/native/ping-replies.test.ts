/** The pings of servers that reset, want a password or log a login. The servers are mocks. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import t, { type Test } from "tap";
import { within } from "../../../harness/bed/process/deadline.ts";
import { httpEndpoint } from "../../../harness/workload/clients/http.ts";
import type { Dial, PingDefinition } from "../../../node/native/ping/contract.ts";
import { openPing } from "../../../node/native/ping/ping.ts";
import { waitFor } from "../../support/command.ts";

const BARE: PingDefinition = { ping: "", ready: null };
const QUIET = "caching_sha2_password";

async function serve(t: Test, handle: (socket: Socket) => void): Promise<Dial> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    handle(socket.unref().on("error", () => undefined));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return () => connect(port, "127.0.0.1").unref();
}

await t.test("a reset is a reply only if it answers the FIN", async (t) => {
  let isServing = true;
  const dial = await serve(t, (socket) => {
    if (isServing) socket.resume().on("end", () => socket.resetAndDestroy());
    // As a switch on a long link does for a closed port.
    else setTimeout(() => socket.resetAndDestroy(), 100);
  });
  const session = await openPing(BARE, dial);
  await t.resolves(session.ping());
  isServing = false;
  await t.rejects(session.ping());
  await t.rejects(openPing(BARE, dial));
  isServing = true;
  await t.resolves(session.ping());
});

await t.test("a failure that resets every connection is no reply", async (t) => {
  const sockets: Socket[] = [];
  const dial = await serve(t, (socket) => {
    sockets.push(socket);
    socket.resume().on("end", () => {
      for (const open of sockets.splice(0).reverse()) open.resetAndDestroy();
    });
  });
  await t.rejects(openPing(BARE, dial));
});

for (const ending of ["end", "resetAndDestroy"] as const) {
  await t.test(`a server for one connection at a time stays free: ${ending}`, async (t) => {
    let resetsLeft = 0;
    let turn: Promise<unknown> = Promise.resolve();
    const dial = await serve(t, (socket) => {
      const closed = new Promise((resolve) => socket.on("close", resolve));
      const left = new Promise((resolve) => socket.resume().on("end", resolve));
      const how = resetsLeft > 0 ? "resetAndDestroy" : ending;
      resetsLeft -= 1;
      turn = turn.then(() => Promise.race([closed, left.then(() => socket[how]())]));
    });
    // A failover resets the first pings.
    for (const resets of [0, 1, 2]) {
      resetsLeft = resets;
      const pinged = openPing(BARE, dial)
        .then((session) => session.ping())
        .then(() => turn);
      await t.resolves(within(pinged, 20_000, () => new Error("the ping blocks the server")));
    }
  });
}

await t.test("a witness that overtakes its ping does not block such a server", async (t) => {
  const waiting: Socket[] = [];
  let served = 0;
  let isOvertaken = false;
  const serveNext = (): void => {
    const [socket] = waiting;
    const leave = (): void => {
      socket?.resetAndDestroy();
      served += 1;
      waiting.shift();
      serveNext();
    };
    if (socket?.readableEnded === true) leave();
    else socket?.resume().on("end", leave);
  };
  const enter = (socket: Socket): void => {
    if (waiting.push(socket) === 1) serveNext();
  };
  const dial = await serve(t, (socket) => {
    if (isOvertaken) setTimeout(enter, 100, socket);
    else enter(socket);
    isOvertaken = false;
  });
  const blocks = (): Error => new Error("the ping blocks the server");
  const session = await within(openPing(BARE, dial), 20_000, blocks);
  await waitFor(() => waiting.length === 0);
  const before = served;
  isOvertaken = true;
  await t.resolves(within(session.ping(), 20_000, blocks));
  t.ok(served - before > 2, "the ping was repeated, since its witness had left");
  await t.resolves(waitFor(() => waiting.length === 0));
});

await t.test("a reset is a reply on a link that is longer than a witness's patience", async (t) => {
  const dial = await serve(t, (socket) => {
    socket.resume().on("end", () => setTimeout(() => socket.resetAndDestroy(), 300));
  });
  await t.resolves(within(openPing(BARE, dial), 20_000, () => new Error("it has no reply")));
});

await t.test("a watching client leaves no HTTP connection open", async (t) => {
  const closings: Promise<unknown>[] = [];
  const dial = await serve(t, (socket) => {
    closings.push(once(socket, "end"));
    socket.on("data", () => socket.write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"));
  });
  const get = { method: "GET", body: "", status: 200 };
  const endpoint = httpEndpoint(new URL("http://localhost/"), get, { tunnel: dial } as never);
  const session = endpoint.dial({ keepAlive: false, timeoutMs: 20_000 });
  t.has(await new Promise((done) => session.invoke("ping", [], done)), { kind: "ok" });
  await t.resolves(within(Promise.all(closings), 20_000, () => new Error("it is still open")));
});

await t.test("Redis with a password is ready only once it has loaded its data", async (t) => {
  const password = "pä ss\r\nword";
  let isLoading = true;
  const dial = await serve(t, (socket) => {
    let isAdmitted = false;
    socket.on("data", (bytes) => {
      const request = bytes.toString();
      if (request.includes("AUTH")) {
        isAdmitted = request === `*2\r\n$4\r\nAUTH\r\n$12\r\n${password}\r\n`;
        socket.write(isAdmitted ? "+OK\r\n" : "-WRONGPASS\r\n");
      } else if (!isAdmitted) socket.write("-NOAUTH\r\n");
      else socket.write(isLoading ? "-LOADING\r\n" : "+PONG\r\n");
    });
  });
  const folder = t.testdir({
    right: JSON.stringify({ redisPassword: password }),
    wrong: JSON.stringify({ redisPassword: "other" }),
    none: "{}",
  });
  const open = (name: string) =>
    openPing({ ...BARE, handshake: { protocol: "redis" }, loginFile: join(folder, name) }, dial);
  await t.rejects(open("right"), /LOADING/);
  for (const name of ["wrong", "none", "missing"])
    t.has(await open(name), { needsLogin: true }, `a login file that is ${name} proves nothing`);
  isLoading = false;
  t.has(await open("right"), { needsLogin: false });
});

/** Denies every login, after a switch to the user's plugin. Returns the cost and the logged logins. */
async function pingMysql(t: Test, version: string, pluginOf: (user: string) => string) {
  let logged = 0;
  const dial = await serve(t, (socket) => {
    const send = (sequence: number, payload: string): void =>
      void socket.write(String.fromCharCode(payload.length, 0, 0, sequence) + payload, "latin1");
    send(0, `\n${version}\0`);
    socket.once("data", (bytes) => {
      const plugin = pluginOf(bytes.toString("latin1", 36).split("\0")[0] ?? "");
      if (plugin !== QUIET) logged += 1;
      send(2, `\xfe${plugin}\0`);
      socket.once("data", () => send(4, "\xffAccess denied"));
    });
  });
  const session = await openPing({ ...BARE, handshake: { protocol: "mysql" } }, dial);
  const pings = session.cost === "connection" ? 20 : 0;
  for (let count = 0; count < pings; count += 1) await session.ping();
  return { cost: session.cost, logged };
}

await t.test("MySQL is pinged often only as a user whose login it does not log", async (t) => {
  const third = (user: string): string =>
    ["root", "faultline_probe3"].includes(user) ? QUIET : "sha256_password";
  t.same(await pingMysql(t, "9.6.0", third), { cost: "connection", logged: 2 });
  t.same(await pingMysql(t, "9.6.0", () => "sha256_password"), { cost: "log-line", logged: 25 });
  t.same(await pingMysql(t, "5.7.44", () => "sha256_password"), { cost: "log-line", logged: 2 });
});
