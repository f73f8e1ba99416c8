/**
 * `init --system` generates scenarios and a run command for a user's compose file. The tests need
 * Docker Compose, but no Docker engine.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import { type RunFlags, readRequest } from "../../../chaos/uses/ci/run-request.ts";
import { findComposeProgram } from "../../../harness/docker/file/config.ts";
import { copySample, inProject } from "../../support/stacks.ts";
import { scriptsOf } from "../../support/workflow.ts";
import { inShell } from "./here.ts";

const skip = await findComposeProgram(process.env).then(
  () => false,
  (error: unknown) => {
    if (process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw error;
    return "needs Docker Compose";
  },
);

const SAMPLES = [
  ["etcd", "docker-compose.yml", "etcd1", "etcd://etcd1,etcd2,etcd3"],
  ["sentinel", "compose.yaml", "redis-replica", "redis-sentinel://sentinel/mymaster"],
] as const;

/** No engine answers, so the result does not depend on this machine's images. */
function init(cwd: string, flags: string) {
  const env = { ...process.env, DOCKER_HOST: `unix://${join(cwd, "none.sock")}` };
  const args = ["init", "--system", ...flags.split(" ")];
  return inShell(cwd, (shell) => runProgram(args, "0", { ...shell, env }));
}

for (const [sample, file, service, workload] of SAMPLES) {
  await t.test(
    `${sample} gets its own client, in a command that run accepts`,
    { skip },
    async (t) => {
      const cwd = copySample(sample, t.testdir({ ".git": {} }));
      const { status, out, err } = await init(cwd, file);
      t.equal(status, 0, err);
      t.match(out, `faultline run --system ./${file} --workload ${workload}\n`);
      t.notOk(existsSync(join(cwd, "requests.http")));
      const flags = { system: file, workload, out: ".faultline" } as RunFlags;
      const place = {
        cwd,
        env: process.env,
        packageRoot: process.cwd(),
        signal: AbortSignal.any([]),
      };
      const { scenarios } = await readRequest(
        [`stack-scenarios/restart-${service}.yaml`],
        flags,
        place,
      );
      t.match(scenarios[0]?.planFor(1).steps, [{ fault: "restart-host", on: service }]);
    },
  );
}

await t.test("an application gets requests to fill in, and keeps its own", { skip }, async (t) => {
  const cwd = copySample("shop", t.testdir({ ".git": {} }));
  const path = join(cwd, "requests.http");
  const { out } = await init(cwd, "docker-compose.yml");
  t.match(out, "faultline run --system ./docker-compose.yml --workload ./requests.http\n");
  t.match(out, /created requests\.http[\s\S]*replace each \{\{FILL_IN/);
  t.match(readFileSync(path, "utf8"), /^POST http:\/\/localhost:18080\/\{\{FILL_IN/m);
  t.notMatch(out + readFileSync(path, "utf8"), /correct-horse|battery-staple/);
  const run =
    "run stack-scenarios/restart-db.yaml --system docker-compose.yml --workload requests.http";
  t.match(await inProject(cwd, run), { status: 4, err: /requests\.http:6: .*FILL_IN_WRITE_PATH/ });

  writeFileSync(path, "mine");
  t.match((await init(cwd, "docker-compose.yml")).out, "kept requests.http");
  t.equal(readFileSync(path, "utf8"), "mine");
});

await t.test("init says when it does not know, and repeats its flags", { skip }, async (t) => {
  const cwd = t.testdir({
    ".git": {},
    "ci.env": "TAG=1\n",
    "compose.yml": `services:
  app: { image: "example/app:\${TAG:?}", depends_on: [db, shipper] }
  db: { image: postgres, ports: [5432] }
  shipper: { image: example/shipper, volumes: ["./engine.sock:/engine.sock"] }
`,
  });
  const { out } = await init(cwd, "compose.yml --without shipper --env-file ci.env");
  t.match(out, "does not know the application's URL");
  t.match(out, "./compose.yml --env-file ./ci.env --without shipper --workload ./requests.http");
  t.notMatch(out, /postgres:|8080|restart-shipper/);
  t.match(readFileSync(join(cwd, "requests.http"), "utf8"), "POST http://{{FILL_IN_SERVICE}}:");
});

for (const isPairFirst of [true, false]) {
  await t.test(
    `the pair and the stack stay apart (pair first: ${isPairFirst})`,
    { skip },
    async (t) => {
      const cwd = copySample("shop", t.testdir({ ".git": {} }));
      if (isPairFirst) await inProject(cwd, "init");
      await init(cwd, "docker-compose.yml");
      if (!isPairFirst) await inProject(cwd, "init");
      t.same(readdirSync(join(cwd, "scenarios")), [".schema.json", "failover.yaml"]);
      t.same(readdirSync(join(cwd, ".github/workflows")), ["chaos.yml", "faultline-stack.yml"]);
      const nightly = scriptsOf(cwd, "faultline-stack.yml", "nightly").map(({ run }) => run);
      t.match(
        nightly.join("\n"),
        /^exec sudo .* run \.\/stack-scenarios --system \.\/docker-compose\.yml/m,
      );
    },
  );
}

await t.test("anything but a compose file is refused, and nothing is written", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  t.match(await inProject(cwd, "init --system etcd"), { status: 4, err: /takes a compose file/ });
  t.match(await inProject(cwd, "init --system missing.yml"), { status: 4, err: /missing\.yml/ });
  t.notOk(existsSync(join(cwd, "stack-scenarios")));
});
