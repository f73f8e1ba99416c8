/** Sets up a user's repository with a package manager, and runs the workflow that `init` writes. */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { runScripts, scriptsOf } from "../../support/workflow.ts";

/**
 * Installs the packed Faultline in a monorepo's package `apps/shop`, runs `init` there, and removes
 * what a checkout would not have.
 * @param manager such as `pnpm@12.31.0`
 * @returns the repository, and a runner's environment
 */
export async function monorepoWith(
  manager: string,
  tarball: string,
  folder: string,
  base: NodeJS.ProcessEnv,
): Promise<{ readonly repository: string; readonly env: NodeJS.ProcessEnv }> {
  const [name = ""] = manager.split("@");
  const repository = join(folder, "repository");
  const shop = join(repository, "apps/shop");
  mkdirSync(shop, { recursive: true });
  const { stdout: registry } = await execa`npm config get registry`;
  const tools = join(folder, "tools");
  // `corepack enable` writes beside the program, so the test has a copy of its own.
  await execa`npm install --no-audit --prefix ${tools} corepack@0.34.6`;
  const env = {
    ...base,
    PATH: `${tools}/node_modules/.bin:${base["PATH"]}`,
    COREPACK_HOME: join(folder, "corepack"),
    COREPACK_NPM_REGISTRY: registry.replace(/\/$/, ""),
  };
  const root = { private: true, workspaces: ["apps/*"], packageManager: manager };
  const files = {
    "package.json": JSON.stringify(root),
    "pnpm-workspace.yaml": "packages: [apps/*]\n",
    ".yarnrc": `registry "${registry}"\n`,
    ".yarnrc.yml": `npmRegistryServer: ${registry}\nunsafeHttpWhitelist: [${new URL(registry).hostname}]\n`,
    ".gitignore": "node_modules\n.pnp.*\n.yarn\n",
    "apps/shop/package.json":
      '{ "name": "shop", "version": "1.0.0", "scripts": { "build": "false" } }',
  };
  for (const [path, text] of Object.entries(files)) writeFileSync(join(repository, path), text);
  copyFileSync(tarball, join(shop, "faultline.tgz"));
  const run = execa({ cwd: shop, env, extendEnv: false, stdin: "ignore" });
  await run`git init ${repository}`;
  await run`${name} add -D faultline@file:./faultline.tgz`;
  await run`${name} ${name === "yarn" ? "run" : "exec"} faultline init`;
  await run`git add ${repository}`;
  await run`git clean -dfx ${repository}`;
  return { repository, env };
}

/** Runs the job for a push. */
export function runSmokeJob(
  repository: string,
  workflow: string,
  env: NodeJS.ProcessEnv,
): Promise<string> {
  return runScripts(repository, scriptsOf(repository, workflow, "smoke"), env);
}
