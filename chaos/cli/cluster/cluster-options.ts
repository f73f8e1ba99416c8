/** Options shared by the commands for a live cluster. */

import type { Command, OptionValues } from "@commander-js/extra-typings";
import { JSON_ONLY, OUT_FOLDER } from "../shared/values.ts";
import type { ClusterOptions } from "./cluster-commands.ts";

export const OUT = ["--out <dir>", "folder of clusters and run folders", OUT_FOLDER] as const;
export const CLUSTER = [
  "--cluster <name>",
  "cluster name (default: the only running one)",
] as const;

/** Adds the options that select a cluster, and `--json`. */
export function onCluster<Args extends unknown[], Own extends OptionValues>(
  command: Command<Args, Own>,
): Command<Args, Own & ClusterOptions> {
  command.option(...CLUSTER);
  command.option(...OUT);
  command.option(...JSON_ONLY);
  return command as unknown as Command<Args, Own & ClusterOptions>;
}
