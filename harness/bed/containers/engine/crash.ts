/**
 * Ends a container so that Docker sees a crash. After `docker kill` no restart policy acts, and the
 * kernel ignores a SIGKILL that a container sends to its own first process. So the signal comes
 * from a short-lived container that sees the engine's processes.
 */
import type { RunProject } from "./project.ts";

const WITHIN_MS = 60_000;
const RIGHTS = ["--pid=host", "--network=none", "--read-only", "--cap-drop=ALL", "--cap-add=KILL"];
/** It signals the process only if that still belongs to the container. */
const PROGRAM = `const [pid, id] = process.argv.slice(1);
if (!require("fs").readFileSync("/proc/" + pid + "/cgroup", "latin1").includes(id)) process.exit(1);
process.kill(Number(pid), "SIGKILL");`;

/**
 * @param holder any holder, whose image has Node
 * @returns false if the engine does not allow it
 */
export async function crashContainer(
  project: RunProject,
  name: string,
  holder: string,
): Promise<boolean> {
  const format = "{{.State.Pid}} {{.Id}} {{.Image}}";
  const lines = (await project.docker("inspect", "--format", format, name, holder)).split("\n");
  const [[pid = "", id = ""] = [], [, , image = ""] = []] = lines.map((line) => line.split(" "));
  const run = ["run", "--rm", `--name=${name}_crash`, ...RIGHTS, "--entrypoint=node"];
  const command = ["docker", ...run, image, "-e", PROGRAM, pid, id] as const;
  return (await project.attempt(command, { withinMs: WITHIN_MS })).isOk;
}
