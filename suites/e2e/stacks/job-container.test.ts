/** A compose file is tested from a CI job in a container, which shares no files or ports with Docker. */
import { chmodSync, chownSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { docker } from "../../support/docker.ts";
import { ENGINE_ADDRESSES, inJob, skipWithoutJobs as skip } from "../../support/job-container.ts";
import { firstOrAll } from "../../support/size.ts";
import { checksOf, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 300_000 };
const RUN =
  "run crash/app power/app --system compose.yml --workload ./requests.http --rate 20 --option stableMs=500 --workload-option drainMs=1s";

const APPLICATION = `const fs = require("fs");
for (const path of ["/key", "/data", "/data/seed", "/run/secrets/motto", "/etc/settings"]) {
  const stats = fs.statSync(path);
  const size = stats.isFile() ? fs.readFileSync(path).length : "folder";
  console.log(path, stats.uid, (stats.mode & 0o777).toString(8), size);
}
if (process.env.FORGETS) fs.writeFileSync("/data/notes", "");
require("http").createServer(({ method, url }, reply) => {
  fs.appendFileSync("/data/notes", method === "POST" ? url + "\\n" : "");
  reply.end(method === "POST" ? "" : fs.readFileSync("/data/notes"));
}).listen(8080);`;

function createProject(t: Test, environment: string): string {
  const dir = t.testdir({
    // What the engine has at the job's paths.
    checkout: { key: "another key", motto: "another motto", "da,ta": { seed: "another seed" } },
    project: {
      "compose.yml": `services:
  app:
    build: ./app
    restart: always
    environment: [${environment}]
    volumes: [./key:/key:ro, "./da,ta:/data"]
    secrets: [motto]
    configs: [{ source: settings, target: /etc/settings }]
secrets: { motto: { file: ./motto } }
configs: { settings: { file: ./settings } }`,
      "requests.http":
        "# @name write\nPOST http://app:8080/{{id}}\n\n###\n# @name read\nGET http://app:8080/\n",
      app: {
        Dockerfile: 'FROM node:24-slim\nCOPY app.cjs /\nCMD ["node", "/app.cjs"]',
        "app.cjs": APPLICATION,
      },
      ...{ key: "k", "da,ta": { seed: "ss" }, motto: "mmm", settings: "cccc" },
    },
  });
  for (const name of ["key", "da,ta", "da,ta/seed", "motto", "settings"]) {
    chownSync(join(dir, "project", name), 999, 999);
    chmodSync(join(dir, "project", name), name === "da,ta" ? 0o700 : 0o400);
  }
  return dir;
}

const MOUNTED = `/key 999 400 1
/data 999 700 folder
/data/seed 999 400 2
/run/secrets/motto 999 400 3
/etc/settings 999 400 4`;

const resources = (): Promise<string[]> =>
  Promise.all([docker("ps", "-aq"), docker("volume", "ls", "-q")]);

const CASES = [
  { setup: "a Docker service", environment: "", status: 0, durability: /^pass/ },
  { setup: "a mounted socket", environment: "FORGETS=1", status: 1, durability: /^fail/ },
] as const;

for (const { setup, environment, status, durability } of firstOrAll(CASES)) {
  await t.test(`a table runs through ${setup}`, { ...options }, async (t) => {
    const dir = createProject(t, environment);
    const project = join(dir, "project");
    const before = (await resources()).join("\n").split("\n");
    const ran = await inJob(dir, ENGINE_ADDRESSES[setup], RUN);
    t.equal(ran.status, status, "exit status", ran);
    t.match(ran.printed.replace(/\s+/g, " "), /Not run \(power\/app\): .* engine's own machine/);
    const verdict = latestVerdict(project);
    t.match(checksOf(verdict), { durability, faults: /^pass/, proxied: /^pass/ });
    t.match(verdict.system?.notes?.join(), "through the Docker engine's API");
    t.match(readFileSync(join(project, ".faultline/runs/latest/app.log"), "utf8"), MOUNTED);
    const after = (await resources()).join("\n").split("\n");
    t.same(
      after.filter((id) => id !== "" && !before.includes(id)),
      [],
      "nothing is left",
    );
  });
}

await t.test("a service that is not there is named", { ...options }, async (t) => {
  const ran = await inJob(createProject(t, ""), "tcp://docker:2376", RUN);
  t.match(ran, { status: 3, printed: /docker:2376[\s\S]*Check\s+DOCKER_HOST/ });
});
