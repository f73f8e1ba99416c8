/** Asks the Docker engine whether it can host a compose guest. */
import { attemptWith, excerptOf, type Outcome } from "../../../docker/command.ts";
import { askEngine, withEnginePlatform } from "../../../docker/engine.ts";
import { type CommandLine, type Env, refusePodman } from "../../../docker/file/deployment.ts";
import { HarnessError } from "../../../support/errors.ts";
import { shippedCluster } from "./shipped.ts";

/** The first version with `!override`. */
const COMPOSE_MIN = "2.24.4";
/** The devices that a host needs, with the kernel module of each. */
export const DEVICES = { "/dev/fuse": "fuse", "/dev/loop-control": "loop" } as const;

/** @throws HarnessError NO_DOCKER */
export async function requireCompose(compose: CommandLine, env: Env): Promise<void> {
  const { stdout } = await attemptWith(env)([...compose, "version", "--short"]);
  const [version = COMPOSE_MIN] = /\d+\.\d+\.\d+/.exec(stdout) ?? [];
  if (version.localeCompare(COMPOSE_MIN, "en", { numeric: true }) >= 0) return;
  throw new HarnessError("NO_DOCKER", `Docker Compose ${version} cannot protect a service`, {
    hint: `Install Compose ${COMPOSE_MIN} or newer.`,
  });
}

/** @throws HarnessError NO_DOCKER unless the engine's containers can mount ext4 through FUSE */
export async function requireEngine(env: Env): Promise<void> {
  const { printed, failure } = await askEngine(env);
  if (failure !== null) throw failure;
  refusePodman(printed);
  await requireRootEngine(env);
  await requireDevices(env);
}

/** @throws HarnessError NO_DOCKER */
export async function requireRootEngine(env: Env): Promise<void> {
  const { stdout } = await attemptWith(env)([
    "docker",
    "info",
    "--format",
    "{{json .SecurityOptions}}",
  ]);
  if (/name=(rootless|userns)/.test(stdout)) {
    const message = "rootless Docker and userns-remap cannot mount the mirrored volume";
    const hint = "Use an engine that runs as root: `docker context ls` lists yours.";
    throw new HarnessError("NO_DOCKER", message, { hint });
  }
}

/** The engine may be in a VM, so a container has to try. The cluster needs this image anyway. */
export async function requireDevices(env: Env): Promise<void> {
  const image = shippedCluster().services["toxiproxy"]?.image ?? "";
  const tryWith = (...devices: readonly string[]): Promise<Outcome> => {
    const flags = devices.map((device) => `--device=${device}`);
    return attemptWith(withEnginePlatform(env))([
      "docker",
      "run",
      "--rm",
      "--network=none",
      ...flags,
      image,
      "-version",
    ]);
  };
  if ((await tryWith(...Object.keys(DEVICES))).isOk) return;
  const plain = await tryWith();
  if (!plain.isOk) {
    const hint = `Check it with \`docker pull ${image}\`.`;
    throw new HarnessError(
      "NO_DOCKER",
      `Docker cannot run ${image}:${excerptOf(plain.stderr, String, 3)}`,
      { hint },
    );
  }
  for (const [device, module] of Object.entries(DEVICES)) {
    if ((await tryWith(device)).isOk) continue;
    const message = `the Docker engine has no ${device}: the mirrored volume needs FUSE and loop devices`;
    const hint = `Run \`sudo modprobe ${module}\` on the engine's machine.`;
    throw new HarnessError("NO_DOCKER", message, { hint });
  }
}
