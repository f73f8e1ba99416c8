/**
 * Makes the commands in error hints ready to paste. A place says how the user reaches the cluster:
 * through Docker Compose, or with `--out` and `--cluster`. `placeOf` reads it from the current
 * command's options and environment.
 */
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { type CommandPlace, withCommandsAt } from "../../uses/cluster/commands.ts";
import type { Shell } from "../shared/shell.ts";
import { OUT_FOLDER } from "../shared/values.ts";

/** docker-compose.yml sets it in the controller's container. */
const IN_COMPOSE = "FAULTLINE_IN_COMPOSE";

export type PlaceOptions = Pick<CommandPlace, "out" | "cluster">;

export function placeOf({ out, cluster }: PlaceOptions, { env }: Pick<Shell, "env">): CommandPlace {
  return {
    isInCompose: env[IN_COMPOSE] === "1",
    out: out === OUT_FOLDER ? undefined : out,
    cluster,
  };
}

const READ_LOG = "`docker compose logs controller` shows why the controller is not ready.";
const COMPOSE_HINTS: Readonly<Record<string, string>> = {
  NO_CLUSTER: READ_LOG,
  CLUSTER_LOST: READ_LOG,
  CLUSTER_EXISTS: "Docker Compose has started it already. Run `faultline status`.",
};

/** Returns the error with the commands in its hint rewritten for `place`. */
export function errorAt(error: unknown, place: CommandPlace): unknown {
  if (error instanceof UsageError)
    return new UsageError(error.message, withCommandsAt(error.hint, place));
  if (!(error instanceof HarnessError)) return error;
  const hint = (place.isInCompose === true ? COMPOSE_HINTS[error.code] : undefined) ?? error.hint;
  return new HarnessError(error.code, error.message, { hint: withCommandsAt(hint, place) });
}
