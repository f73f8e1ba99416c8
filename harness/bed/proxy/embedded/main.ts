/**
 * Entry point of the embedded proxy. It replaces Toxiproxy and takes the same flags: `main.js -host
 * <address> -port <number>`. If it cannot listen, it prints the reason to stderr and exits with
 * status 1.
 */
import { parseArgs } from "node:util";
import { createEmbeddedServer } from "./server.ts";

// Toxiproxy's flags have one dash.
const args = process.argv.slice(2).map((word) => word.replace(/^-(?=[a-z]{2})/, "--"));
const { host, port } = parseArgs({
  args,
  options: {
    host: { type: "string", default: "localhost" },
    port: { type: "string", default: "8474" },
  },
}).values;
const server = createEmbeddedServer();
server.on("error", (error) => {
  process.stderr.write(`cannot listen at ${host}:${port}: ${error.message}\n`);
  process.exit(1);
});
server.listen(Number(port), host);
