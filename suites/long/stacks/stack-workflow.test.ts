/** The workflow of `init --system` tests the user's stack, also from a folder of a monorepo. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import t from "tap";
import { skipWithoutDocker } from "../../support/docker.ts";
import { inProject } from "../../support/stacks.ts";
import { runScripts, scriptsOf } from "../../support/workflow.ts";

const COMPOSE = `services:
  db:
    image: redis:7.2-alpine
    command: [redis-server, --appendonly, "yes", --appendfsync, always, --protected-mode, "no"]
    restart: always
`;

await t.test(
  "the job for a push passes",
  { skip: skipWithoutDocker, timeout: 600_000 },
  async (t) => {
    const repository = t.testdir({
      ".git": {},
      shop: { "compose.yml": COMPOSE },
      bin: { faultline: t.fixture("symlink", resolve("harness/cli/bin.js")) },
    });
    await inProject(join(repository, "shop"), "init --system compose.yml");
    // The engine's namespace has no registry. suites/project/package runs the same install step.
    const [, ...steps] = scriptsOf(repository, "faultline-stack-shop.yml", "quick");
    const env = {
      ...process.env,
      NODE_OPTIONS: "",
      PATH: `${repository}/bin:${process.env["PATH"]}`,
    };
    t.match(await runScripts(repository, steps, env), "PASS  5 passed");
    t.ok(existsSync(join(repository, "results/table/report.html")));
  },
);
