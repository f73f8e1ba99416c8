/** A guest's ping tells a server that serves from one that does not, and leaves no trace in it. */
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { execa } from "execa";
import t, { type Test } from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { pingOfProgram } from "../../../harness/guests/native/host-file.ts";
import { readinessOf } from "../../../harness/guests/native/url-client.ts";
import type { PingSession } from "../../../node/native/ping/contract.ts";
import { openPing } from "../../../node/native/ping/ping.ts";
import { untilReady } from "../../../node/native/readiness.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { waitFor } from "../../support/command.ts";
import { withPlainMariadb } from "../../support/plain-mariadb.ts";
import { withPlainPostgres } from "../../support/plain-postgres.ts";
import { needs } from "../../support/servers.ts";

async function listening(t: Test, server: Server): Promise<Endpoint> {
  server.on("connection", (socket) => socket.unref());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => void server.close());
  return server.address() as AddressInfo;
}

/** Pings ten times, and returns what each ping cost. */
async function costOf(
  scheme: string,
  { address: host, port }: Endpoint,
  { user, localAddress = "127.0.0.1" }: { user?: string; localAddress?: string } = {},
): Promise<PingSession["cost"]> {
  const definition = pingOfProgram(readinessOf({ scheme, user }));
  const session = await openPing(definition, () => connect({ host, port, localAddress }).unref());
  for (let count = 0; count < 10; count += 1) await session.ping();
  session.close?.();
  return session.cost;
}

async function isImageReady(scheme: string, listen: Endpoint, withinMs: number): Promise<boolean> {
  const definition = pingOfProgram(readinessOf({ scheme, user: undefined }));
  const signal = AbortSignal.timeout(withinMs);
  await untilReady({ ...definition, listen, imageBytes: 1 }, signal);
  return !signal.aborted;
}

await t.test("tcp:// needs a connection that the program itself accepts", async (t) => {
  const mute = createServer((socket) => socket.on("data", () => t.fail("it got a request")));
  const serving = await listening(t, mute);
  t.ok(await isImageReady("tcp", serving, 20_000));
  t.equal(await costOf("tcp", serving), "connection");
  const emulator = createServer((socket) => socket.end());
  t.notOk(await isImageReady("tcp", await listening(t, emulator), 500), "QEMU's refusal");
  const hung = await listening(t, createServer({ pauseOnConnect: true }));
  t.equal(await Promise.race([costOf("tcp", hung), pause(300)]), undefined);
});

await t.test("http:// sends one request, and 503 is not ready", async (t) => {
  const methods: unknown[] = [];
  let status = 404;
  const server = createHttpServer(({ method }, response) => {
    methods.push(method);
    response.writeHead(status).end();
  });
  const at = await listening(t, server);
  await costOf("http", at);
  t.same(methods, ["OPTIONS"]);
  status = 503;
  await t.rejects(costOf("http", at));
  await t.rejects(costOf("https", at), "plain HTTP is no TLS server");
});

await t.test("https:// completes a TLS handshake", async (t) => {
  const words = "req -x509 -newkey ed25519 -nodes -subj /CN=vm -keyout -".split(" ");
  const { stdout: pem, failed } = await execa("openssl", words, { reject: false });
  if (failed) return void t.pass("a certificate", { skip: "needs openssl" });
  const server = createTlsServer({ key: pem, cert: pem });
  server.on("tlsClientError", (error) => t.error(error));
  const at = await listening(t, server);
  t.ok(await isImageReady("https", at, 20_000));
  t.equal(await costOf("https", at), "connection");
  const strict = createTlsServer({ key: pem, cert: pem, requestCert: true, maxVersion: "TLSv1.2" });
  await t.resolves(costOf("https", await listening(t, strict)), "it wants a client certificate");
});

await t.test("Redis is ready without a password, but not while it loads", async (t) => {
  let reply = "-NOAUTH Authentication required.\r\n";
  const server = createServer((socket) => socket.on("data", () => socket.write(reply)));
  const at = await listening(t, server);
  t.equal(await costOf("redis", at), "message");
  reply = "-LOADING Redis is loading the dataset in memory\r\n";
  await t.rejects(costOf("redis", at));
});

await t.test("PostgreSQL replies whether or not it admits the user", needs("postgres"), (t) =>
  withPlainPostgres(async (at) => {
    t.equal(await costOf("postgres", at), "message");
    t.equal(await costOf("postgres", at, { user: "stranger" }), "connection");
  }),
);

await t.test("MariaDB gets no unfinished login that it would count", needs("galera"), (t) =>
  withPlainMariadb(async (at, log) => {
    const sql = (text: string) =>
      execa("mariadb", ["--no-defaults", `-h${at.address}`, `-P${at.port}`, "-uroot", "-e", text]);
    await sql("CREATE USER app@'%' IDENTIFIED BY 'secret'");
    log.length = 0;
    t.equal(await costOf("mysql", at), "message");
    t.equal(await costOf("mysql", at, { user: "app" }), "connection");
    await sql("CREATE USER faultline_probe@'%'");
    t.equal(log.length, 2, "from 127.0.0.1, only the first two denials are logged", { log });
    t.equal(await costOf("mysql", at, { user: "app" }), "message");
    await sql("DROP USER faultline_probe@'%'");

    t.equal(await costOf("mysql", at, { user: "app", localAddress: "127.251.0.3" }), "log-line");
    const remote = (): string[] => log.filter((line) => line.includes("127.251.0.3"));
    await waitFor(() => remote().length >= 12);
    t.match(
      remote(),
      new Array(12).fill("Access denied"),
      "from elsewhere, each login is finished",
    );
  }),
);
