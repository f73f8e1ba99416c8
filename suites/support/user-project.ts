/** A user's project that has Faultline, tap and pg installed, without a registry. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import type { Test } from "tap";
import { packageRoot } from "../../harness/support/package-paths.ts";

interface UserProject {
  readonly cwd: string;
  readonly write: (path: string, text: string) => void;
  readonly faultline: (
    line: string,
  ) => Promise<{ readonly status: number | undefined; readonly out: string }>;
}

export function userProject(t: Test): UserProject {
  const root = packageRoot();
  const cwd = realpathSync(mkdtempSync(join(tmpdir(), "faultline-project-")));
  t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
  for (const folder of ["node_modules", "suites"]) mkdirSync(join(cwd, folder));
  symlinkSync(root, join(cwd, "node_modules/faultline"));
  for (const path of ["node_modules/tap", "node_modules/pg"])
    symlinkSync(join(root, path), join(cwd, path));
  // With other plugins than those of this repository, tap would rebuild itself.
  writeFileSync(join(cwd, ".taprc"), 'plugin: ["!@tapjs/typescript"]');
  writeFileSync(join(cwd, "package.json"), "{}");
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(_?TAP|NODE_OPTIONS|GITHUB_)/.test(name),
  );
  const options = {
    cwd,
    env: Object.fromEntries(inherited),
    extendEnv: false,
    reject: false,
  } as const;
  return {
    cwd,
    write: (path, text) => writeFileSync(join(cwd, path), text),
    async faultline(line) {
      const args = [join(root, "harness/cli/bin.js"), ...line.split(" ")];
      const { exitCode, all } = await execa(process.execPath, args, {
        ...options,
        stdin: "ignore",
        all: true,
      });
      return { status: exitCode, out: all };
    },
  };
}
