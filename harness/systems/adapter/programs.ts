/** Finds the programs and client libraries that an adapter needs. */
import { existsSync, realpathSync } from "node:fs";
import { delimiter, dirname, resolve } from "node:path";
import type { StartContext } from "../../rig/definition.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter } from "./adapter.ts";

type Env = StartContext["env"];

/** The nodes' PATH. Its entries are absolute, since each node runs in a folder of its own. */
export function pathOf({ requires }: Pick<Adapter, "requires">, env: Env): string {
  const folders = [...(env["PATH"] ?? "").split(delimiter), ...(requires?.folders?.() ?? [])];
  const absolute = folders.flatMap((folder) => (folder === "" ? [] : resolve(folder)));
  // With several versions installed, the tools beside the first program are the matching ones.
  const [first] = requires?.programs ?? [];
  const found =
    first === undefined ? undefined : absolute.map((it) => resolve(it, first)).find(existsSync);
  return [...(found === undefined ? [] : [dirname(realpathSync(found))]), ...absolute].join(
    delimiter,
  );
}

/** @throws HarnessError SERVER_NOT_FOUND */
export async function installedVersion(
  adapter: Pick<Adapter, "requires">,
  env: Env,
): Promise<string | undefined> {
  if (adapter.requires === undefined) return undefined;
  const { programs, install: hint } = adapter.requires;
  const folders = pathOf(adapter, env).split(delimiter);
  const [first = ""] = programs.map((program) => {
    const found = folders.map((folder) => resolve(folder, program)).find(existsSync);
    if (found !== undefined) return found;
    throw new HarnessError("SERVER_NOT_FOUND", `${program} is not on PATH`, { hint });
  });
  const { execa } = await import("execa");
  const { stdout } = await execa(first, ["--version"], {
    reject: false,
    timeout: 10_000,
    stdin: "ignore",
  });
  return /\d+(\.\d+)+/.exec(stdout)?.[0];
}

/** For `import(name).catch(…)` of an optional dependency. */
export function missingLibrary(name: string): (cause: unknown) => never {
  return (cause) => {
    throw new HarnessError("SERVER_NOT_FOUND", `the client library ${name} cannot be loaded`, {
      hint: "Run npm install --include=optional.",
      cause,
    });
  };
}
