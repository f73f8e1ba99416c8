/**
 * A run does not wait for a service that may be a job or a worker. If that service ends later, a copy
 * of the stack without a fault shows which it is.
 */
import t, { type Test } from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);
const RUN =
  "run crash/app --system compose.yml --workload ./requests.http --rate 20 --deadline 1s --option stableMs=500 --option startMs=30s --workload-option drainMs=1s";

/** A job exits when it has seen the fault, or after 10 s without load. `reset` deletes the data. */
const PROGRAM = `import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
const role = process.argv[2];
const ask = (method) => fetch("http://app:8080/", { method }).then((reply) => reply.text()).catch(() => null);
const until = async (isDone) => { while (!isDone(await ask("GET"))) await sleep(100); };
if (role === "app") createServer(({ method, url }, reply) => {
  if (method === "DELETE") writeFileSync("/notes", "");
  appendFileSync("/notes", method === "POST" ? url + "\\n" : "");
  reply.end(method === "GET" ? readFileSync("/notes") : "");
}).listen(8080);
else {
  await until((notes) => notes !== null);
  await until((notes) => notes === null || (role !== "worker" && notes === "" && process.uptime() > 10));
  if (role === "reset") await until((notes) => notes !== null).then(() => ask("DELETE"));
}`;

function projectWith(t: Test, role: "job" | "reset" | "worker"): string {
  const service = (word: string): object => ({
    image: "node:24-slim",
    command: ["node", "/program.mjs", word],
    volumes: ["./program.mjs:/program.mjs"],
  });
  return t.testdir({
    "program.mjs": PROGRAM,
    "compose.yml": JSON.stringify({ services: { app: service("app"), extra: service(role) } }),
    "requests.http":
      "# @name write\nPOST http://app:8080/{{id}}\n\n###\n# @name read\nGET http://app:8080/\n",
  });
}

await t.test("a job that ends after the fault fails nothing", options, async (t) => {
  const dir = projectWith(t, "job");
  const ran = await inProject(dir, RUN);
  t.match(ran, { status: 0, err: /repeating\s+the\s+run\s+after/ });
  t.match(checksOf(latestVerdict(dir)), { durability: /^pass/, processes: /^pass/ });
});

await t.test("a worker that gives up with status 0 fails the first run", options, async (t) => {
  const dir = projectWith(t, "worker");
  const ran = await inProject(dir, RUN);
  t.match(ran, { status: 1 });
  t.notMatch(ran.err, /repeating|to exit or listen/);
  t.match(checksOf(latestVerdict(dir)), { processes: /^fail: .*extra ended with status 0/ });
});

await t.test("a job that deletes acknowledged writes fails, and is named", options, async (t) => {
  const dir = projectWith(t, "reset");
  t.match(await inProject(dir, RUN), { status: 1 });
  t.match(checksOf(latestVerdict(dir)), { durability: /^fail: .*under the load: extra/ });
});
