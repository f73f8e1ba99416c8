/** Executes the `run` steps of a GitHub workflow's job as a runner does. Actions are left out. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { parse } from "yaml";

interface Step {
  readonly run?: string;
  readonly "working-directory"?: string;
}

/**
 * Leaves out the steps that only a pull request runs.
 * @param name the workflow's file, without its folder
 */
export function scriptsOf(
  repository: string,
  name: string,
  job: string,
): readonly Required<Step>[] {
  const text = readFileSync(join(repository, ".github/workflows", name), "utf8");
  const { jobs } = parse(text) as { jobs: Record<string, { steps: (Step & { if?: string })[] }> };
  const steps = jobs[job]?.steps;
  if (steps === undefined) throw new Error(`${name} has no job ${job}`);
  return steps.flatMap(({ run, "working-directory": folder = ".", if: condition }) =>
    run === undefined || condition === "github.event_name == 'pull_request'"
      ? []
      : { run, "working-directory": folder },
  );
}

/** @returns the steps' output. Rejects at the first step that fails. */
export async function runScripts(
  repository: string,
  steps: readonly Required<Step>[],
  env: NodeJS.ProcessEnv,
): Promise<string> {
  const scratch = mkdtempSync(join(tmpdir(), "faultline-job-"));
  const files = {
    GITHUB_PATH: join(scratch, "path"),
    GITHUB_STEP_SUMMARY: join(scratch, "summary"),
  };
  writeFileSync(files.GITHUB_PATH, "");
  let output = "";
  try {
    for (const { run, "working-directory": folder } of steps) {
      const added = readFileSync(files.GITHUB_PATH, "utf8").split("\n").filter(Boolean).reverse();
      const script = run.replace(/\$\{\{ github\.run_id \}\}/g, "1");
      const { stdout } = await execa("bash", ["-ec", script], {
        cwd: join(repository, folder),
        env: { ...env, ...files, CI: "true", PATH: [...added, env["PATH"]].join(":") },
        extendEnv: false,
        stdin: "ignore",
      });
      output += `${stdout}\n`;
    }
    return output;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
