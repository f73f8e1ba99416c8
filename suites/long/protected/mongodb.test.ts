/** Requests measure a protected service whose protocol Faultline does not speak. */
import t from "tap";
import { skipWithoutDocker } from "../../support/docker.ts";
import { edit } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";
import { projectOf, skipWithoutPackages } from "../services/server-images.ts";

const options = { skip: skipWithoutDocker || skipWithoutPackages, timeout: 600_000 };
t.setTimeout(options.timeout);

/** PUT stores its path with `j: 1`, and GET lists what is stored. `check` creates the replica set. */
const APPLICATION = String.raw`const int32 = (n) => Buffer.from(Int32Array.of(n).buffer);
const join = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const sized = (bytes, more) => join(int32(bytes.length + more), bytes);
const field = ([key, it]) =>
  typeof it === "number" ? join([16], key, [0], int32(it))
  : typeof it === "string" ? join([2], key, [0], sized(join(it, [0]), 0))
  : join([Array.isArray(it) ? 4 : 3], key, [0], bson(it));
const bson = (it) => sized(join(...Object.entries(it).map(field), [0]), 4);
async function run(command, $db = "shop") {
  const socket = require("node:net").connect(27017, "db");
  socket.write(sized(join(...[1, 0, 2013, 0].map(int32), [0], bson({ ...command, $db })), 4));
  let reply = Buffer.alloc(0);
  for await (const chunk of socket)
    if ((reply = join(reply, chunk)).length >= reply.readInt32LE()) break;
  if (reply.length === 0 || reply.includes("errmsg")) throw new Error("refused");
  return JSON.stringify(reply.toString("latin1").match(/(?<=\/)\d+/g));
}
if (process.argv[2] === "check")
  run({ replSetInitiate: {} }, "admin").catch(String).then(() => run({ find: "entries" }));
else require("node:http").createServer(({ method, url }, reply) => {
  const insert = { insert: "entries", documents: [{ _id: url }], writeConcern: { j: 1 } };
  run(method === "PUT" ? insert : { find: "entries", batchSize: 100000 }).then(
    (body) => reply.end(body),
    () => reply.writeHead(503).end(),
  );
}).listen(80);`;

await t.test("an application on MongoDB loses no write", options, async (t) => {
  const cwd = t.testdir({
    ...projectOf({ name: "mongodb", volumes: ["/data/db"], exposed: "27017", port: 27_017 }),
    "app.cjs": APPLICATION,
    "requests.http": "### write\nPUT http://app/{{id}}\n\n### read\nGET http://app/\n",
  });
  const app = "{ image: node:24-slim, command: node /app.cjs, volumes: [./app.cjs:/app.cjs] }";
  edit(cwd, "compose.yml", "services:", `services:\n  app: ${app}`);
  edit(cwd, "server.sh", "--bind_ip_all", "--bind_ip_all --replSet one");
  edit(
    cwd,
    "Dockerfile",
    "COPY ",
    "HEALTHCHECK --interval=5s --retries=20 CMD /usr/local/bin/node /app.cjs check\nCOPY app.cjs ",
  );
  const line = "run level2/kill-active --guest ./compose.yml#db --workload ./requests.http";
  const { status, out, err } = await inProject(cwd, `${line} --rate 10 --option copyMB=4096`);
  t.comment(out);
  t.equal(status, 0, "exit status", { err });
  t.match(checksOf(latestVerdict(cwd)), { durability: /^pass/, duplicates: /^pass/ });
});
