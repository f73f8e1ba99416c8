/** What the one-off container needs to find the project's secrets (written-secrets.ts). */
import { existsSync, realpathSync } from "node:fs";
import { dirname, posix } from "node:path";
import type { Env } from "../../../docker/file/deployment.ts";
import {
  type SecretSources,
  secretSourcesOf,
  variablesUsedBy,
} from "../manifest/written-secrets.ts";
import { pathIn } from "../read/fields.ts";
import type { ComposeGuest } from "../read/members.ts";

interface SecretInputs {
  /** With the container's paths. */
  readonly sources: SecretSources;
  /** The user's paths, by their name under /sources. */
  readonly binds: ReadonlyMap<string, string>;
  readonly variables: readonly string[];
}

/** It binds the project's whole folder, so an env file may be added later, or be missing in a copy. */
export function secretInputsOf(
  { file, files }: Pick<ComposeGuest, "file" | "files">,
  values: Env,
): SecretInputs {
  const found = secretSourcesOf(files, values);
  const project = { file: `${realpathSync(dirname(file))}/compose.yml` };
  const binds = new Map([["project", dirname(file)]]);
  const inContainer = (path: string): string => {
    const inside = pathIn(project, realpathSync(path));
    if (inside.startsWith("./")) return posix.join("/sources/project", inside);
    const name = `outside-${binds.size}`;
    binds.set(name, path);
    return `/sources/${name}`;
  };
  const sources = {
    files: found.files.filter(existsSync).map(inContainer),
    envFiles: found.envFiles.filter(existsSync).map(inContainer),
    secretFiles: found.secretFiles.filter(existsSync).map(inContainer),
  };
  return { sources, binds, variables: variablesUsedBy(found) };
}
