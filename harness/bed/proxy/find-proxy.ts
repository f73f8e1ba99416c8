import { delimiter, isAbsolute, join, resolve } from "node:path";
import { HarnessError } from "../../support/errors.ts";
import { builtFile } from "../../support/package-paths.ts";
import { isExecutable } from "../../support/paths.ts";
import { downloadProxy } from "./download-proxy.ts";
import { installProxy, PROXY_VERSION } from "./install-proxy.ts";

/** Where the links' proxy comes from. */
export type ProxySource =
  /** A binary to start. `version` is its pinned release; if null, the server is queried for it. */
  | { readonly kind: "binary"; readonly path: string; readonly version: string | null }
  /** The embedded server, which emulates that release. `path` is its built entry point. */
  | { readonly kind: "embedded"; readonly path: string }
  /** An externally managed server. */
  | { readonly kind: "url"; readonly url: string };

export interface FindProxyOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Default: `$XDG_CACHE_HOME/faultline`, else `$HOME/.cache/faultline`. */
  readonly cacheDir?: string | undefined;
  /** Receives a human-readable line without a newline. Default: discarded. */
  readonly onProgress?: (line: string) => void;
  /** Where releases are downloaded from. Default: the upstream project's. */
  readonly releases?: string;
  /** Aborts a build or download. */
  readonly signal?: AbortSignal | undefined;
}

/** Value of `FAULTLINE_TOXIPROXY` that asks for our own server. */
const EMBEDDED = "embedded";
const SERVER = "toxiproxy-server";

/**
 * Finds a proxy, trying in order:
 * - `FAULTLINE_TOXIPROXY` (a URL, a path or `embedded`)
 * - `toxiproxy-server` on PATH, then in the project's cache
 * - downloading the pinned release into the cache, then building it with Go
 * - the embedded server
 * @throws HarnessError PROXY_NOT_FOUND if `FAULTLINE_TOXIPROXY` names no program; NOT_BUILT; the
 * signal's reason if aborted
 */
export async function findProxy(options: FindProxyOptions): Promise<ProxySource> {
  return locateProxy(options) ?? (await obtainProxy(options)) ?? embedded();
}

/**
 * Downloads or builds the pinned release. It needs nothing in dist/, so `npm start` runs it beside
 * the build.
 * @returns null if neither worked
 */
export async function obtainProxy(options: FindProxyOptions): Promise<ProxySource | null> {
  const { env, signal, releases, onProgress = () => undefined } = options;
  const places = cachePlaces(options);
  if (places !== null) {
    const { binary, folder } = places;
    const go = findOnPath("go", env["PATH"]);
    const installed = { kind: "binary", path: binary, version: PROXY_VERSION } as const;
    const cache = { env, folder, onProgress, signal };
    const notDownloaded = await downloadProxy(binary, { ...cache, releases });
    signal?.throwIfAborted();
    if (notDownloaded === null) return installed;
    onProgress(`could not download Toxiproxy: ${notDownloaded}`);
    if (go !== null) {
      const notBuilt = await installProxy(binary, { ...cache, go });
      signal?.throwIfAborted();
      if (notBuilt === null) return installed;
      onProgress(`could not build Toxiproxy: ${notBuilt}`);
    }
  }
  onProgress("links run through the embedded proxy");
  onProgress("to skip this search, set FAULTLINE_TOXIPROXY to a binary or to embedded");
  return null;
}

/** The environment of a run that needs the embedded proxy. The user's own choice comes first. */
export function preferringEmbedded(env: FindProxyOptions["env"]): FindProxyOptions["env"] {
  return { ...env, FAULTLINE_TOXIPROXY: env["FAULTLINE_TOXIPROXY"] || EMBEDDED };
}

export function asksForEmbedded(env: FindProxyOptions["env"]): boolean {
  return env["FAULTLINE_TOXIPROXY"] === EMBEDDED;
}

function embedded(): ProxySource {
  return { kind: "embedded", path: builtFile("harness/bed/proxy/embedded/main.js") };
}

/**
 * Like `findProxy`, but never builds or downloads.
 * @returns null if no proxy is found
 * @throws HarnessError PROXY_NOT_FOUND if `FAULTLINE_TOXIPROXY` names no program
 */
export function locateProxy(options: FindProxyOptions): ProxySource | null {
  const { env } = options;
  const asked = env["FAULTLINE_TOXIPROXY"];
  if (asked !== undefined && asked !== "") return named(asked);
  const onPath = findOnPath(SERVER, env["PATH"]);
  if (onPath !== null) return { kind: "binary", path: onPath, version: null };
  const binary = cachePlaces(options)?.binary;
  if (binary === undefined || !isExecutable(binary)) return null;
  return { kind: "binary", path: binary, version: PROXY_VERSION };
}

/** Null if there is no cache folder. */
function cachePlaces(options: FindProxyOptions): { folder: string; binary: string } | null {
  const cache = options.cacheDir ?? cacheFolder(options.env);
  if (cache === null) return null;
  const folder = join(cache, `toxiproxy-${PROXY_VERSION}`);
  return { folder, binary: join(folder, SERVER) };
}

function named(asked: string): ProxySource {
  if (asked === EMBEDDED) return embedded();
  if (/^https?:\/\//.test(asked)) return { kind: "url", url: asked.replace(/\/+$/, "") };
  const path = resolve(asked);
  if (isExecutable(path)) return { kind: "binary", path, version: null };
  throw new HarnessError("PROXY_NOT_FOUND", `FAULTLINE_TOXIPROXY names no program: ${asked}`, {
    hint: 'Give it the path of toxiproxy-server, the URL of a running one (http://…), or "embedded".',
  });
}

function cacheFolder(env: Readonly<Record<string, string | undefined>>): string | null {
  const xdg = env["XDG_CACHE_HOME"];
  // The XDG specification requires relative paths to be ignored.
  if (xdg !== undefined && isAbsolute(xdg)) return join(xdg, "faultline");
  const home = env["HOME"];
  return home !== undefined && home !== "" ? join(home, ".cache", "faultline") : null;
}

/** First executable of this name on PATH; null: none. */
export function findOnPath(name: string, path: string | undefined): string | null {
  const folders = (path ?? "").split(delimiter).filter(isAbsolute);
  return folders.map((folder) => join(folder, name)).find(isExecutable) ?? null;
}
