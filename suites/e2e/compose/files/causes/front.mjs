// Acknowledges a write, and then passes it on once.
import { createServer } from "node:http";

createServer(async ({ method, url }, response) => {
  const sent = fetch(`http://notes:8080${url}`, { method, signal: AbortSignal.timeout(1000) });
  if (method === "POST" && url !== "/login") {
    sent.catch((error) => process.stderr.write(`job failed: ${error.name}\n`));
    return response.writeHead(202).end();
  }
  const reply = await sent.catch(() => new Response("", { status: 503 }));
  if (reply.status === 500) process.stderr.write("Error: notes replied with 500\n");
  response.writeHead(reply.status).end(await reply.text().catch(() => ""));
}).listen(8080);
