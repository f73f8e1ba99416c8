/** Builds Toxiproxy from source. `findProxy` falls back to this if the download fails. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { messageOf } from "../../support/errors.ts";
import { guarded } from "../process/guard.ts";

/**
 * The release to install and to name in records. A `go install` build reports its version as `git`.
 */
export const PROXY_VERSION = "2.12.0";

const MODULE = `github.com/Shopify/toxiproxy/v2/cmd/server@v${PROXY_VERSION}`;
/** Name that the Go tool gives the binary: the last element of the module's path. */
const BUILT_NAME = "server";
/** Only ends a build that hangs. Two busy cores with an empty Go cache need minutes. */
const INSTALL_DEADLINE_MS = 600_000;
const PROGRESS_EVERY_MS = 5_000;

export interface InstallOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Folder of this release in the cache; made if missing. */
  readonly folder: string;
  /** Path of `go`. */
  readonly go: string;
  readonly onProgress: (line: string) => void;
  /** Aborts a running build. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Builds the pinned server into `folder` with `go install`. The binary is renamed into place
 * atomically, so a partial file is never run, and several processes may build at once.
 * @returns null on success, otherwise the reason
 * @throws the signal's reason if aborted
 */
export async function installProxy(
  binary: string,
  options: InstallOptions,
): Promise<string | null> {
  const { env, folder, go, onProgress, signal } = options;
  let draft: string;
  try {
    mkdirSync(folder, { recursive: true });
    draft = mkdtempSync(join(folder, "build-"));
  } catch (error: unknown) {
    return `cannot write ${folder}: ${messageOf(error)}`;
  }
  const start = performance.now();
  onProgress(`installing Toxiproxy ${PROXY_VERSION} with go install, once: it can take minutes`);
  const progress = setInterval(() => {
    onProgress(`installing Toxiproxy: ${Math.round((performance.now() - start) / 1000)} s`);
  }, PROGRESS_EVERY_MS);
  const [file, ...args] = guarded([go, "install", MODULE], draft);
  let stop = (): void => undefined;
  try {
    const building = execa(file, args, {
      cwd: draft,
      // Without cgo the binary needs no C library, so it also runs at the sites of `--ssh`.
      env: { ...env, CGO_ENABLED: "0", GOBIN: draft, GOFLAGS: "", GOOS: "", GOARCH: "" },
      extendEnv: false,
      detached: true,
      stdin: "pipe",
      stdout: "ignore",
      stderr: "pipe",
      reject: false,
      timeout: INSTALL_DEADLINE_MS,
      killSignal: "SIGKILL",
      maxBuffer: 1_000_000,
    });
    // Closing stdin kills the whole process group, with the compilers that `go` has started.
    stop = () => building.stdin.end();
    signal?.addEventListener("abort", stop, { once: true });
    const result = await building;
    signal?.throwIfAborted();
    if (result.exitCode !== 0 || !existsSync(join(draft, BUILT_NAME))) {
      const said = result.stderr.trim().split("\n").slice(-3).join("; ");
      const why = result.timedOut ? `no end within ${INSTALL_DEADLINE_MS} ms` : said;
      return `go install ${MODULE}: ${why}`;
    }
    renameSync(join(draft, BUILT_NAME), binary);
    onProgress(`installed ${binary} in ${Math.round((performance.now() - start) / 1000)} s`);
    return null;
  } finally {
    clearInterval(progress);
    signal?.removeEventListener("abort", stop);
    rmSync(draft, { recursive: true, force: true });
  }
}
