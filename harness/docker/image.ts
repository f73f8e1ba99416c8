/** Reads the settings of a Docker image. */
import * as v from "valibot";
import { HarnessError } from "../support/errors.ts";
import { escapeControls } from "../support/input/escape.ts";
import type { Attempt, Limits } from "./command.ts";

const words = v.nullish(v.array(v.string()), []);
const text = v.nullish(v.string(), "");
const keys = v.pipe(
  v.nullish(v.record(v.string(), v.unknown()), {}),
  v.transform((members) => Object.keys(members)),
);
const imageSchema = v.object({
  Entrypoint: words,
  Cmd: words,
  Env: words,
  WorkingDir: text,
  User: text,
  StopSignal: text,
  Volumes: keys,
  ExposedPorts: keys,
  /** Its times are in nanoseconds, and 0 selects the default. */
  Healthcheck: v.nullish(
    v.object({
      Test: words,
      ...v.entriesFromList(
        ["Interval", "Timeout", "StartPeriod", "StartInterval", "Retries"],
        v.optional(v.number()),
      ),
    }),
  ),
});

export type ImageConfig = v.InferOutput<typeof imageSchema>;

/**
 * Null if the engine does not have the image. It pulls nothing.
 *
 * @throws HarnessError COMPOSE_FAILED if the engine has it, but does not give its settings
 */
export async function readImage(
  image: string,
  attempt: Attempt,
  limits?: Limits,
): Promise<ImageConfig | null> {
  const { isOk, stdout } = await attempt(inspectCommand(image, "{{json .Config}}"), limits);
  if (!isOk) return null;
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), imageSchema), stdout);
  if (parsed.success) return parsed.output;
  const message = `Docker gives no settings for the image ${escapeControls(image)}`;
  const hint = "Upgrade Docker: early releases of version 29 do that for images that share layers.";
  throw new HarnessError("COMPOSE_FAILED", message, { hint });
}

export async function hasImage(image: string, attempt: Attempt): Promise<boolean> {
  return (await attempt(inspectCommand(image, "{{.Id}}"))).isOk;
}

/** Such as `amd64`. Empty if the engine does not have the image. */
export async function readArchitecture(image: string, attempt: Attempt): Promise<string> {
  return (await attempt(inspectCommand(image, "{{.Architecture}}"))).stdout.trim();
}

function inspectCommand(image: string, format: string): readonly [string, ...string[]] {
  return ["docker", "image", "inspect", "--format", format, "--", image];
}
