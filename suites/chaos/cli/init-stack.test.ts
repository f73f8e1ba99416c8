/** `init --system` on compose files as users write them. It needs Compose, but no engine. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { type RunFlags, readRequest } from "../../../chaos/experiments/batch/run-request.ts";
import { findComposeProgram } from "../../../harness/systems/stack/file/config.ts";
import { copySample, inProject } from "../../support/stacks.ts";

const skip = await findComposeProgram(process.env).then(
  () => false,
  (error: unknown) => {
    if (process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw error;
    return "needs Docker Compose";
  },
);

const SENTINEL = "redis-sentinel://sentinel/mymaster";
const ETCD = "etcd://etcd1,etcd2,etcd3";
const SAMPLES = [
  ["shop", "docker-compose.yml", { app: "http://app:8080/", db: "postgres://db" }],
  ["etcd", "docker-compose.yml", { etcd1: ETCD, etcd2: ETCD, etcd3: ETCD }],
  [
    "sentinel",
    "compose.yaml",
    { "redis-primary": SENTINEL, "redis-replica": SENTINEL, sentinel: SENTINEL },
  ],
] as const;

for (const [sample, file, workloads] of SAMPLES) {
  await t.test(
    `each service of ${sample} gets a scenario that run accepts`,
    { skip },
    async (t) => {
      const cwd = copySample(sample, t.testdir({}));
      const { status, out, err } = await inProject(cwd, `init --system ${file}`);
      t.equal(status, 0, err);
      const commands = [...out.matchAll(/faultline run (\S+) --system (\S+) --workload (\S+)/g)];
      t.same(
        commands.map((it) => it.slice(1)),
        Object.entries(workloads).map(([service, workload]) => [
          `scenarios/restart-${service}.yaml`,
          `./${file}`,
          workload,
        ]),
      );
      const [, path = "", system, workload] = commands.at(-1) ?? [];
      const flags = { system, workload, out: ".faultline" } as RunFlags;
      const place = {
        cwd,
        env: process.env,
        packageRoot: process.cwd(),
        signal: AbortSignal.any([]),
      };
      const { scenarios } = await readRequest([path], flags, place);
      t.match(scenarios[0]?.planFor(1).steps, [{ fault: "restart-host" }]);

      if (sample !== "shop") return;
      t.notMatch(out + readFileSync(join(cwd, path), "utf8"), /correct-horse|battery-staple/);
      writeFileSync(join(cwd, path), "mine");
      t.match((await inProject(cwd, `init --system ${file}`)).out, `kept    ${path}`);
      t.equal(readFileSync(join(cwd, path), "utf8"), "mine");
    },
  );
}

await t.test("a database's client is not taken for a server", { skip }, async (t) => {
  const cwd = t.testdir({
    "compose.yml": `services:
  db: { image: postgres }
  copy: { image: postgres, depends_on: [db], command: "sh -c 'psql -h db; exec postgres'" }
  seed: { image: postgres, depends_on: [db], command: psql -h db -U postgres -f seed.sql }
`,
  });
  const { out } = await inProject(cwd, "init --system compose.yml");
  t.match(out, /restart-db\.yaml .* postgres:\/\/copy,db$/m);
  t.notMatch(out, "seed");
});

await t.test("anything but a compose file is refused, and nothing is written", async (t) => {
  const cwd = t.testdir({});
  t.match(await inProject(cwd, "init --system etcd"), { status: 4, err: /takes a compose file/ });
  t.match(await inProject(cwd, "init --system missing.yml"), { status: 4, err: /missing\.yml/ });
  t.notOk(existsSync(join(cwd, "scenarios")));
});
