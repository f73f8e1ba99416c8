/** Docker for tests, which skip where there is no engine unless FAULTLINE_REQUIRE_TOOLS is set. */
import { execa } from "execa";
import { findCompose, Project } from "../../harness/bed/compose/project.ts";

export const skipWithoutDocker = await findCompose(process.env).then(
  () => false,
  (error: unknown) => {
    if (process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw error;
    return "needs a Docker engine and Compose";
  },
);

export async function newProject(env: Record<string, string> = {}): Promise<Project> {
  const context = { env: { ...process.env, ...env }, onProgress: () => undefined };
  return new Project(await findCompose(process.env), context);
}

export async function docker(...args: string[]): Promise<string> {
  return (await execa("docker", args)).stdout;
}

/** Ids of the containers, networks and volumes of a project. */
export async function resourcesOf(project: string): Promise<string> {
  const filter = `--filter=label=com.docker.compose.project=${project}`;
  const lists = ["ps -aq", "network ls -q", "volume ls -q"];
  return (await Promise.all(lists.map((list) => docker(...list.split(" "), filter)))).join("");
}
