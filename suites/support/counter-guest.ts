/** A user's project with an ordinary HTTP counter, which knows nothing of Faultline. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const SERVER = `import fs from "node:fs";
import http from "node:http";
import path from "node:path";
const { HOST, PORT = 8080, FILE = "data/hits.log", FSYNC = "yes" } = process.env;
const log = fs.openSync(FILE, "a+");
fs.fsyncSync(fs.openSync(path.dirname(FILE), "r"));
const hits = new Set(fs.readFileSync(log, "utf8").split("\\n"));
http.createServer(({ method, url }, response) => {
  const id = url.split("/")[2];
  if (method === "POST") {
    fs.writeSync(log, "\\n" + id);
    if (FSYNC === "yes") fs.fsyncSync(log);
    hits.add(id);
  }
  if (hits.has(id)) response.end(id);
  else response.writeHead(404).end();
}).listen(PORT, HOST);`;

const REQUESTS = `# @name write
POST http://cluster/hits/{{id}}

###
# @name read
GET http://cluster/hits/{{id}}
`;

/** Writes `server.mjs`, `hits.http` and an empty `data`. */
export function writeCounter(folder: string): void {
  mkdirSync(join(folder, "data"));
  writeFileSync(join(folder, "server.mjs"), SERVER);
  writeFileSync(join(folder, "hits.http"), REQUESTS);
}

/** A guest's file with `data`. The script ends in `node server.mjs`. */
export function isolatedCounter(prefix = "", members: object = {}): string {
  const command = ["sh", "-ec", `${prefix} node server.mjs`];
  return `export default ${JSON.stringify({ command, port: 8080, data: "./data", ...members })}`;
}

/** A guest's file without `data`, whose program shares the machine's files and ports. */
export function sharedCounter(folder: string, file = "hits.log"): string {
  const words = JSON.stringify([`FILE=${file}`, "node", join(folder, "server.mjs")]);
  return `export default { port: 8080, command: ({ address }) => ["env", "HOST=" + address, ...${words}] }`;
}
