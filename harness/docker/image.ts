/** Reads the settings of a Docker image. */
import * as v from "valibot";
import { HarnessError } from "../support/errors.ts";
import { escapeControls } from "../support/input/escape.ts";
import type { Attempt, Limits, Outcome } from "./command.ts";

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

const inspectedSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.tuple([v.object({ Config: v.nullish(imageSchema), Architecture: text })]),
);

export interface InspectedImage {
  readonly config: ImageConfig;
  /** As Docker names it, such as `amd64`. */
  readonly architecture: string;
}

/**
 * Null if the engine does not have the image for that platform. It pulls nothing.
 *
 * @param platform such as `linux/amd64`. By default the engine's own
 * @throws HarnessError COMPOSE_FAILED if the engine has it, but does not give its settings
 */
export async function readImage(
  image: string,
  attempt: Attempt,
  { platform, ...limits }: Limits & { readonly platform?: string | undefined } = {},
): Promise<InspectedImage | null> {
  const inspect = (...flags: readonly string[]): Promise<Outcome> =>
    attempt(["docker", "image", "inspect", ...flags, "--", image], limits);
  const exact = platform === undefined ? undefined : await inspect(`--platform=${platform}`);
  // An engine before version 28.1 has no such flag, and keeps one platform under each name.
  const { isOk, stdout } = exact?.isOk === true ? exact : await inspect();
  if (!isOk) return null;
  const parsed = v.safeParse(inspectedSchema, stdout);
  const { Config: config, Architecture: architecture } = parsed.success ? parsed.output[0] : {};
  // The containerd store describes an image so if it has only another platform's.
  if (architecture === "") return null;
  if (config == null || architecture === undefined) {
    const message = `Docker gives no settings for the image ${escapeControls(image)}`;
    const hint =
      "Upgrade Docker: early releases of version 29 do that for images that share layers.";
    throw new HarnessError("COMPOSE_FAILED", message, { hint });
  }
  const wanted = exact?.isOk === false ? architectureOf(platform ?? "") : architecture;
  return (wanted ?? architecture) === architecture ? { config, architecture } : null;
}

const ARCHITECTURES: Readonly<Record<string, string>> = {
  ...{ x86_64: "amd64", "x86-64": "amd64", i386: "386" },
  ...{ aarch64: "arm64", armhf: "arm", armel: "arm" },
};

function architectureOf(platform: string): string | undefined {
  const [word] = platform
    .toLowerCase()
    .split("/")
    .filter((part) => part !== "linux" && part !== "");
  return ARCHITECTURES[word ?? ""] ?? word;
}

export async function hasImage(image: string, attempt: Attempt): Promise<boolean> {
  return (await attempt(["docker", "image", "inspect", "--format", "{{.Id}}", "--", image])).isOk;
}
