/** Builds or pulls a member's image, whose settings a compose file cannot refer to. */
import { createHash } from "node:crypto";
import { attemptWith, excerptOf, type Redact } from "../../../docker/command.ts";
import type { CommandLine, Config, Env } from "../../../docker/file/deployment.ts";
import { builderOf, imageOf, servicesAlike } from "../../../docker/file/image-names.ts";
import { type InspectedImage, readImage } from "../../../docker/image.ts";
import { HarnessError } from "../../../support/errors.ts";
import { composeText, without } from "./compose-yaml.ts";

export interface Image extends InspectedImage {
  readonly tag: string;
  readonly isBuilt: boolean;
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
export function imageOwnerOf(name: string, config: Config): string {
  const { services } = config;
  const hasSamePlatform = (other: string): boolean =>
    services[other]?.platform === services[name]?.platform;
  return builderOf(name, config) ?? servicesAlike(name, config).find(hasSamePlatform) ?? name;
}

/** Returns the error, since `--without` may yet leave the service out. */
export async function fetchImage(
  name: string,
  project: Project,
  env: Env,
): Promise<Image | HarnessError> {
  const { compose, config, redact } = project;
  const { build, platform } = config.services[name] ?? {};
  const named = imageOf(name, config);
  const isBuilt = build !== undefined;
  const isRetagged = isBuilt && project.isIsolated;
  const digest = createHash("sha256").update(`${build?.context} ${named}`).digest("hex");
  const tag = isRetagged ? `localhost/faultline-member:${digest.slice(0, 12)}` : named;
  const attempt = attemptWith(env);
  const read = async (): Promise<Image | null> => {
    const found = await readImage(tag, attempt, { platform });
    return found && { ...found, tag, isBuilt };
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
  if (isOk) {
    const message = `Docker has no settings of ${named} for ${platform ?? "this machine's platform"}`;
    const hint = `Give ${name} the platform of its image, as in \`platform: linux/amd64\`.`;
    return new HarnessError("COMPOSE_FAILED", message, { hint });
  }
  return new HarnessError(
    "COMPOSE_FAILED",
    `cannot ${verb} ${named}:${excerptOf(stderr, redact, 3)}`,
    {
      hint: `Run \`docker compose ${verb} ${name}\` to see its whole output.`,
    },
  );
}
