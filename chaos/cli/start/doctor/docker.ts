/** Checks what a compose service needs of Docker, with the checks that a run makes. */
import { attemptWith } from "../../../../harness/docker/command.ts";
import { askEngine } from "../../../../harness/docker/engine.ts";
import { findComposeProgram } from "../../../../harness/docker/file/config.ts";
import { type Env, refusePodman } from "../../../../harness/docker/file/deployment.ts";
import {
  requireCompose,
  requireDevices,
  requireRootEngine,
} from "../../../../harness/guests/compose/read/engine.ts";
import { diagnoseAppArmor } from "./apparmor.ts";
import { type Finding, findOptional } from "./finding.ts";

/** Leaves out a check that depends on one that has failed. */
export async function diagnoseDocker(env: Env): Promise<readonly Finding[]> {
  const attempt = attemptWith(env);
  const engine = await findOptional("Docker engine", async () => {
    const { printed, failure } = await askEngine(env);
    if (failure !== null) throw failure;
    refusePodman(printed);
    return (await attempt(["docker", "version", "--format={{.Server.Version}}"])).stdout.trim();
  });
  const compose = await findOptional("Compose", async () => {
    const program = await findComposeProgram(env);
    await requireCompose(program, env);
    const { stdout } = await attempt([...program, "version", "--short"]);
    return `${stdout.trim()}, run as \`${program.join(" ")}\``;
  });
  if (engine.state !== "ok") return [engine, compose];
  const mode = await findOptional("rootless mode", async () => {
    await requireRootEngine(env);
    return "off: the engine runs as root";
  });
  if (mode.state !== "ok") return [engine, compose, mode];
  const devices = await findOptional("FUSE and loop", async () => {
    await requireDevices(env);
    return "containers can use both kinds of device";
  });
  return [engine, compose, mode, devices, ...(await diagnoseAppArmor(env))];
}
