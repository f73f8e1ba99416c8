/** A `docker` command with a real Compose and no engine. A command that starts a container exits with 3. */
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { findComposeProgram } from "../../harness/docker/file/config.ts";

const POSTGRES = { Cmd: ["postgres"], Volumes: { "/var/lib/postgresql": {} } };

function inspected(settings: object): string {
  return `echo '${JSON.stringify([{ Architecture: "amd64", Config: settings }])}'`;
}

/** Puts it first on this process's PATH. It has every image, and every build succeeds. */
export async function useFakeEngine(folder: string): Promise<void> {
  const [program, ...words] = await findComposeProgram(process.env);
  const { stdout: path } = await execa("sh", ["-c", `command -v ${program}`]);
  const script = `#!/bin/sh
case "$*" in
  compose*" config"* | "compose version"*) shift; exec ${path} ${words.join(" ")} "$@" ;;
  compose*" build -- "*) ;;
  compose*) exit 1 ;;
  version*Arch*) echo linux/amd64 ;;
  "image inspect"*" postgres"*) ${inspected(POSTGRES)} ;;
  "image inspect"*) ${inspected({ Cmd: ["serve"] })} ;;
esac`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "docker"), script);
  chmodSync(join(folder, "docker"), 0o755);
  process.env["PATH"] = [folder, process.env["PATH"]].join(delimiter);
}
