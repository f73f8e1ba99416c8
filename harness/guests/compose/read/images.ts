/** Builds or pulls a member's image, whose settings a compose file cannot refer to. */
import { createHash } from "node:crypto";
import { attemptWith, excerptOf, type Redact } from "../../../docker/command.ts";
import type { CommandLine, Config, Env } from "../../../docker/file/deployment.ts";
import { type ImageConfig, readArchitecture, readImage } from "../../../docker/image.ts";
import { HarnessError } from "../../../support/errors.ts";
import { composeText, without } from "./compose-yaml.ts";

export interface Image {
  readonly tag: string;
  readonly isBuilt: boolean;
  readonly config: ImageConfig;
  /** As Docker names it, such as `amd64`. */
  readonly architecture: string;
}

interface Project {
  /** Compose with the user's files. */
  readonly compose: CommandLine;
  readonly config: Config;
  readonly redact: Redact;
  /** A build must not move the tags of the user's own stack. */
  readonly isIsolated: boolean;
}

/** The service that builds or names the image of this one. Services with one image have one owner. */
export function imageOwnerOf(name: string, { services }: Config): string {
  const image = services[name]?.image;
  const alike = Object.keys(services).filter((other) => image && services[other]?.image === image);
  return alike.find((other) => services[other]?.build !== undefined) ?? alike[0] ?? name;
}

/** Returns the error, since `--without` may yet leave the service out. */
export async function fetchImage(
  name: string,
  project: Project,
  env: Env,
): Promise<Image | HarnessError> {
  const { compose, config, redact } = project;
  const { image: named = `${config.name}-${name}`, build } = config.services[name] ?? {};
  const isBuilt = build !== undefined;
  const isRetagged = isBuilt && project.isIsolated;
  const digest = createHash("sha256").update(`${build?.context} ${named}`).digest("hex");
  const tag = isRetagged ? `localhost/faultline-member:${digest.slice(0, 12)}` : named;
  const attempt = attemptWith(env);
  const read = async (): Promise<Image | null> => {
    const [found, architecture] = await Promise.all([
      readImage(tag, attempt),
      readArchitecture(tag, attempt),
    ]);
    return found && { tag, isBuilt, config: found, architecture };
  };
  const present = isBuilt ? null : await read();
  if (present !== null) return present;
  const verb = isBuilt ? "build" : "pull";
  const retagged = { image: tag, build: { pull: false, ...without(["tags", "cache_to"]) } };
  const { isOk, stderr } = await attempt(
    [...compose, ...(isRetagged ? ["-f", "-"] : []), verb, "--", name],
    { input: isRetagged ? composeText({ services: { [name]: retagged } }) : "" },
  );
  const fetched = isOk ? await read() : null;
  if (fetched !== null) return fetched;
  return new HarnessError(
    "COMPOSE_FAILED",
    `cannot ${verb} ${named}:${excerptOf(stderr, redact, 3)}`,
    {
      hint: `Run \`docker compose ${verb} ${name}\` to see its whole output.`,
    },
  );
}
