/** The sample compose projects of suites/e2e/stacks/files. */
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { runProgram } from "../../chaos/cli/program.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { type Ended, inShell } from "../chaos/cli/here.ts";
import { docker } from "./docker.ts";

/** `pg` and what it requires. The application's build has no registry to install them from. */
const PACKAGES = `pg pg-connection-string pg-int8 pg-pool pg-protocol pg-types pgpass split2 xtend
  postgres-array postgres-bytea postgres-date postgres-interval`.split(/\s+/);

/** Copies a sample into `dir`, and returns `dir`. */
export function copySample(name: "etcd" | "sentinel" | "shop", dir: string): string {
  const root = packageRoot();
  cpSync(join(root, "suites/e2e/stacks/files", name), dir, { recursive: true });
  for (const it of name === "shop" ? PACKAGES : []) {
    const path = join("node_modules", it);
    cpSync(join(root, path), join(dir, "app", path), { recursive: true, dereference: true });
  }
  return dir;
}

/** @param line arguments, separated by spaces */
export function inProject(cwd: string, line: string, ...more: string[]): Promise<Ended> {
  const args = [...line.split(" "), ...more];
  return inShell(cwd, (shell) => runProgram(args, "0", { ...shell, env: process.env }));
}

export function latestVerdict(cwd: string): VerdictDocument {
  const path = join(cwd, ".faultline/runs/latest/verdict.json");
  return JSON.parse(readFileSync(path, "utf8")) as VerdictDocument;
}

/** Each check as `verdict: why`, by name. */
export function checksOf({ checks }: VerdictDocument): Record<string, string> {
  return Object.fromEntries(checks.map(({ name, verdict, why }) => [name, `${verdict}: ${why}`]));
}

/** The text of all files below a folder. */
export function allText(folder: string): string {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  return files.map((it) => readFileSync(join(it.parentPath, it.name), "utf8")).join("\n");
}

/** The name of the run's project, from a command's progress lines. */
export function projectIn(output: string): string {
  const [name] = /(?<=as the project )faultline-[\w-]+/.exec(output) ?? [];
  if (name === undefined) throw new Error(`no project was created:\n${output}`);
  return name;
}

/** Containers, networks, volumes and images whose names contain that of the project. */
export async function leftOf(project: string): Promise<readonly string[]> {
  const lists = await Promise.all([
    docker("ps", "-a", "--format", "{{.Names}}"),
    docker("network", "ls", "--format", "{{.Name}}"),
    docker("volume", "ls", "-q"),
    docker("images", "--format", "{{.Repository}}"),
  ]);
  return lists.flatMap((list) => list.split("\n")).filter((name) => name.includes(project));
}
