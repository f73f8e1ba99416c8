const { once } = require("node:events");
const fs = require("node:fs/promises");
const { connect } = require("node:net");
const { text } = require("node:stream/consumers");

async function redis(command) {
  const password = await fs.readFile("/run/secrets/cache", "utf8");
  const socket = connect(6379, "cache");
  await once(socket, "connect");
  socket.write(`AUTH ${password}\r\n${command}\r\nQUIT\r\n`);
  const reply = await text(socket);
  if (/^-/m.test(reply)) throw new Error(reply);
  return reply;
}

async function handle(request) {
  const { method, url } = request;
  if (url === "/count") return [200, await (await fetch("http://worker:8080/")).text()];
  const body = method === "POST" ? await text(request) : undefined;
  const reply = await fetch(`http://entries:8080${url}`, { method, body });
  const entry = await reply.text();
  if (!reply.ok) return [reply.status, entry];
  const { name } = JSON.parse(entry);
  if (method === "POST") {
    await redis(`SET ${name} ${name}`);
    await fs.writeFile(`/uploads/${name}`, name, { flush: process.env.FLUSH === "on" });
    return [201, entry];
  }
  const file = await fs.readFile(`/uploads/${name}`, "utf8").catch(() => "");
  const isWhole = file === name && (await redis(`GET ${name}`)).includes(name);
  return isWhole ? [200, entry] : [404, '{"error":"no such entry"}'];
}

require("node:http")
  .createServer(async (request, response) => {
    const [status, body] = await handle(request).catch(({ message }) => [503, message]);
    response.writeHead(status, { "content-type": "application/json" }).end(body);
  })
  .listen(8080);
