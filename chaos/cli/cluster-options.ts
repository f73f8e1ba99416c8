/** Options shared by the commands for a live cluster. */
import { InvalidArgumentError } from "@commander-js/extra-typings";
import type { Level } from "../plan/system.ts";
import { OUT_FOLDER } from "./values.ts";

export function parseClusterLevel(text: string): Level {
  if (/^[123]$/.test(text)) return Number(text) as Level;
  throw new InvalidArgumentError("Write 1, 2 or 3.");
}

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
