/** Options shared by the commands for a live cluster. */
import { OUT_FOLDER } from "../shared/values.ts";

export const OUT = ["--out <dir>", "folder of clusters and run folders", OUT_FOLDER] as const;
export const CLUSTER = [
  "--cluster <name>",
  "cluster name (default: the only running one)",
] as const;
export const JSON_ONLY = [
  "--json",
  "print one JSON document on stdout and nothing else",
  false,
] as const;
