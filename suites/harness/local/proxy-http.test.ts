/**
 * The HTTP client for Toxiproxy's API must report a server that closes the connection at once. The
 * test runs in a new process, because only a process's first request is affected.
 */
import { spawnSync } from "node:child_process";
import { pathToFileURL } from "node:url";
import t from "tap";
import { builtFile } from "../../../harness/support/package-paths.ts";

const SCRIPT = `
import { createServer } from "node:net";
const { ProxyHttp } = await import(process.argv[1]);
const server = createServer((socket) => socket.destroy()).unref();
await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
await new ProxyHttp("", 500)
  .getText("http://127.0.0.1:" + server.address().port)
  .catch(({ code }) => console.log(code));`;

await t.test("a proxy that dies on connect is an error, not a silent exit", async (t) => {
  const { href } = pathToFileURL(builtFile("harness/bed/proxy/proxy-http.js"));
  const args = ["--input-type=module", "-e", SCRIPT, href];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
  t.same({ status, stdout }, { status: 0, stdout: "PROXY_FAILED\n" });
});
