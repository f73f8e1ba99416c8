/**
 * Reads a service's local Dockerfile for its base image, ports and commands, without building it.
 * kinds.ts and http-ports.ts use them to guess what the service is and where it listens.
 */
import { resolve } from "node:path";
import type { ServiceConfig } from "./deployment.ts";
import { contentOf } from "./sources.ts";

export interface Built {
  /** The image at the root of the stage's ancestry. Empty if it is not known. */
  readonly base: string;
  /** The arguments of `EXPOSE`, such as `8080` and `53/udp`. */
  readonly exposed: readonly string[];
  /** The arguments of `CMD`, `ENTRYPOINT` and `HEALTHCHECK`. */
  readonly commands: Readonly<Record<string, string>>;
}

const UNKNOWN: Built = { base: "", exposed: [], commands: {} };

/** Describes the build stage that `target` names, or else the last stage. */
export function builtFrom({ build }: Pick<ServiceConfig, "build">): Built {
  if (build === undefined) return UNKNOWN;
  const { context = ".", dockerfile = "Dockerfile", dockerfile_inline: inline, target } = build;
  const text = inline ?? contentOf(resolve(context, dockerfile));
  const lines = text.replace(/\r|^[ \t]*#.*/gm, "").replace(/\\[ \t]*\n+/g, " ");
  const stages = new Map<string, Built>();
  const variables = new Map<string, string>();
  const expand = (words: string): string =>
    words.replace(
      /\$(?:\{(\w+)(?::?-([^}]*))?\}|(\w+))/g,
      (_, braced?: string, fallback?: string, bare?: string) =>
        variables.get(braced ?? bare ?? "") ?? fallback ?? "",
    );
  let name = "";
  let stage = UNKNOWN;
  for (const [, word = "", rest = ""] of lines.matchAll(/^\s*(\w+)[ \t]+(.*)/gm)) {
    const instruction = word.toUpperCase();
    const words = expand(rest).trim().split(/\s+/);
    if (instruction === "FROM") {
      const [base = "", , alias = ""] = words.filter((word) => !word.startsWith("--"));
      name = alias.toLowerCase();
      stage = stages.get(base.toLowerCase()) ?? { ...UNKNOWN, base };
    } else if (instruction === "EXPOSE")
      stage = { ...stage, exposed: [...stage.exposed, ...words] };
    else if (["CMD", "ENTRYPOINT", "HEALTHCHECK"].includes(instruction))
      stage = { ...stage, commands: { ...stage.commands, [instruction]: words.join(" ") } };
    else if (instruction === "ARG" || instruction === "ENV") {
      const pairs = words[0]?.includes("=") ? words.map((word) => word.split("=")) : [words];
      for (const [key = "", value] of pairs) {
        const given = (instruction === "ARG" ? build.args[key] : null) ?? value;
        if (given !== undefined) variables.set(key, given.replace(/["']/g, ""));
      }
    }
    stages.set(name, stage);
  }
  return target === undefined ? stage : (stages.get(target.toLowerCase()) ?? UNKNOWN);
}
