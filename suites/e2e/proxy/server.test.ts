/** The Toxiproxy server is found, installed and started, and its errors are reported. */
import { once } from "node:events";
import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import t from "tap";
import { downloadProxy } from "../../../harness/bed/proxy/download-proxy.ts";
import { findProxy } from "../../../harness/bed/proxy/find-proxy.ts";
import { createProxyLinks } from "../../../harness/bed/proxy/proxy-links.ts";
import { eventually } from "../local/echo.ts";
import { echoes, REAL, setUp } from "./proxied-link.ts";

/** A download URL that refuses connections. */
const releases = "http://127.0.0.1:9/none";

await t.test("two servers side by side do not interfere", async (t) => {
  const one = await setUp(t, REAL, 141);
  const two = await setUp(t, REAL, 141);
  t.not(one.number.plan.number, two.number.plan.number);
  await one.links.cut(one.name, "refuse", "both");
  t.equal((await one.open()).state(), "ECONNREFUSED");
  t.ok(await echoes(await two.open(), "untouched"), "the other's link is whole");
  t.equal(await two.proxy.ready(), "toxiproxy 2.12.0");
});

await t.test("a failed call reports the server's or the system's error", async (t) => {
  const { links, name, link, upstream } = await setUp(t, REAL, 161);
  const again = links.create([{ name: `${name}-2`, listen: link, upstream, delayMs: 0 }]);
  await t.rejects(again, { code: "PROXY_FAILED", message: /status 500: .*address already in use/ });
  const nobody = createProxyLinks("http://127.161.9.9:8474");
  const dead = nobody.create([{ name: "x", listen: link, upstream, delayMs: 0 }]);
  await t.rejects(dead, { code: "PROXY_FAILED", message: /ECONNREFUSED 127\.161\.9\.9:8474/ });
});

await t.test(
  "a proxy is found by name, on PATH and in the cache, else it is the embedded one",
  async (t) => {
    const dir = t.testdir({ cache: { "toxiproxy-2.12.0": {} }, bin: {} });
    const find = (env: Record<string, string>) =>
      findProxy({ env, cacheDir: join(dir, "cache"), releases });
    const url = await find({ FAULTLINE_TOXIPROXY: "http://127.0.0.1:8474/", PATH: "" });
    t.same(url, { kind: "url", url: "http://127.0.0.1:8474" });
    const none = find({ FAULTLINE_TOXIPROXY: join(dir, "none"), PATH: "" });
    await t.rejects(none, { code: "PROXY_NOT_FOUND" });
    const nowhere = { PATH: join(dir, "bin") };
    t.match(await find(nowhere), { kind: "embedded" }, "no server, no Go, no release");
    const cached = join(dir, "cache", "toxiproxy-2.12.0", "toxiproxy-server");
    const onPath = join(dir, "bin", "toxiproxy-server");
    for (const path of [cached, onPath]) {
      writeFileSync(path, "#!/bin/sh\n");
      chmodSync(path, 0o755);
    }
    t.same(await find({ PATH: "" }), { kind: "binary", path: cached, version: "2.12.0" });
    const found = await find({ PATH: join(dir, "bin") });
    t.same(found, { kind: "binary", path: onPath, version: null });
  },
);

await t.test("the download goes through HTTPS_PROXY", async (t) => {
  const asked: string[] = [];
  const proxy = createServer().on("connect", ({ url = "" }, socket) => {
    asked.push(url);
    socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => proxy.close());
  const { port } = proxy.address() as AddressInfo;
  const env = { PATH: process.env["PATH"], HTTPS_PROXY: `http://127.0.0.1:${port}` };
  const options = { env, folder: t.testdir(), onProgress() {}, releases: "https://127.0.0.1:9" };
  t.match(await downloadProxy("unused", options), /through HTTPS_PROXY: .*403/);
  t.same(asked, ["127.0.0.1:9"]);
  const withoutCurl = { ...options, env: { ...env, PATH: options.folder } };
  t.match(await downloadProxy("unused", withoutCurl), /needs curl/);
});

await t.test("the release is tried first, and Go builds if it is wrong or late", async (t) => {
  const server = createServer(({ url = "" }, reply) => {
    if (url.startsWith("/wrong/")) reply.end("not the release");
    if (url.startsWith("/redirected/")) reply.writeHead(302, { location: "/slow" }).end();
    if (url === "/slow") setTimeout(() => reply.end("not the release"), 3_200);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  const dir = t.testdir({ bin: { go: `#!/bin/sh\necho built > "$GOBIN/server"\n` } });
  chmodSync(join(dir, "bin", "go"), 0o755);
  const PATH = `${join(dir, "bin")}:/usr/bin:/bin`;
  const silentProxy = createServer().on("connect", (_, socket) =>
    t.teardown(() => socket.destroy()),
  );
  await once(silentProxy.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => silentProxy.close());
  const HTTPS_PROXY = `http://127.0.0.1:${(silentProxy.address() as AddressInfo).port}`;
  const cases = [
    { name: "wrong", scheme: "http", env: { PATH }, why: /SHA-256/ },
    { name: "redirected", scheme: "http", env: { PATH }, why: /SHA-256/ },
    { name: "silent", scheme: "http", env: { PATH }, why: /no answer in time/ },
    { name: "proxied", scheme: "https", env: { PATH, HTTPS_PROXY }, why: /curl: \((28|56)\)/ },
  ];
  const find = async ({ name, scheme, env, why }: (typeof cases)[number]) => {
    const lines: string[] = [];
    await findProxy({
      env,
      cacheDir: join(dir, name),
      releases: `${scheme}://127.0.0.1:${port}/${name}`,
      onProgress: (line) => lines.push(line),
    });
    t.match(lines, [/looking for the release/, why, /go install/], name);
    t.equal(readFileSync(join(dir, name, "toxiproxy-2.12.0/toxiproxy-server"), "utf8"), "built\n");
  };
  await Promise.all(cases.map(find));
});

await t.test("runs that need an install at once all get the binary", async (t) => {
  const dir = t.testdir({
    bin: { go: `#!/bin/sh\nsleep 0.2\necho '#!/bin/sh' > "$GOBIN/server"\n` },
    cache: {},
  });
  chmodSync(join(dir, "bin", "go"), 0o755);
  const env = { PATH: `${join(dir, "bin")}:/usr/bin:/bin` };
  const options = { env, cacheDir: join(dir, "cache"), releases };
  const found = await Promise.all([findProxy(options), findProxy(options)]);
  t.match(found, [{ kind: "binary" }, { kind: "binary" }]);
  t.same(readdirSync(join(dir, "cache", "toxiproxy-2.12.0")), ["toxiproxy-server"]);
});

await t.test("an install that is interrupted ends at once, with all that it started", async (t) => {
  const dir = t.testdir({
    bin: {
      go: `#!/bin/sh\nsleep 4321 &\necho $! > "$BEGUN.draft"\nmv "$BEGUN.draft" "$BEGUN"\nwait\n`,
    },
    cache: {},
  });
  chmodSync(join(dir, "bin", "go"), 0o755);
  const begun = join(dir, "begun");
  const env = { PATH: `${join(dir, "bin")}:/usr/bin:/bin`, BEGUN: begun };
  const interruption = new AbortController();
  const { signal } = interruption;
  const found = findProxy({ env, cacheDir: join(dir, "cache"), signal, releases });
  const ended = t.rejects(found, { name: "AbortError" });
  t.ok(await eventually(() => existsSync(begun)), "it builds");
  interruption.abort();
  await ended;
  const compiler = Number(readFileSync(begun, "utf8"));
  t.ok(await eventually(() => !existsSync(`/proc/${compiler}`)), "what it started is gone");
  t.same(readdirSync(join(dir, "cache", "toxiproxy-2.12.0")), [], "no draft is left");
});
