/** Builds Toxiproxy from source. `findProxy` falls back to this if the download fails. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { messageOf } from "../../support/errors.ts";
import { pause } from "../process/deadline.ts";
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
/** A lock this old is stale, since an install times out sooner. */
const LOCK_AGE_MAX_MS = INSTALL_DEADLINE_MS + 10_000;
const LOCK_POLL_MS = 100;

export interface InstallOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Folder of this release in the cache; made if missing. */
  readonly folder: string;
  /** Path of `go`. */
  readonly go: string;
  readonly onProgress: (line: string) => void;
  /** Aborts a running build, or the wait for another process's build. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Builds the pinned server into `folder` with `go install`. If several processes need it at once,
 * one builds and the others wait. The binary is renamed into place atomically, so a partial file is
 * never run.
 * @returns null on success, otherwise the reason
 * @throws the signal's reason if aborted
 */
export async function installProxy(
  binary: string,
  options: InstallOptions,
): Promise<string | null> {
  const lock = join(options.folder, "install.lock");
  const deadline = performance.now() + LOCK_AGE_MAX_MS;
  let isToldOfWait = false;
  for (let state = takeLock(lock); state !== "taken"; state = takeLock(lock)) {
    if (state !== "held") return state.why;
    if (performance.now() > deadline) {
      return `another process holds ${lock}: remove that file if no install runs`;
    }
    if (!isToldOfWait) options.onProgress("another run is installing Toxiproxy: waiting for it");
    isToldOfWait = true;
    await pause(LOCK_POLL_MS);
    options.signal?.throwIfAborted();
  }
  try {
    return existsSync(binary) ? null : await build(binary, options);
  } finally {
    rmSync(lock, { force: true });
  }
}

/** @returns null on success, otherwise the reason */
async function build(binary: string, options: InstallOptions): Promise<string | null> {
  const { env, folder, go, onProgress, signal } = options;
  const draft = mkdtempSync(join(folder, "build-"));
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

/**
 * `taken`: this process now holds the lock. A dead process's lock is taken over. If two processes
 * take it over at once, both build, and the second binary atomically replaces the first.
 */
function takeLock(lock: string): "taken" | "held" | { readonly why: string } {
  try {
    mkdirSync(dirname(lock), { recursive: true });
    writeFileSync(lock, String(process.pid), { flag: "wx", mode: 0o600 });
    return "taken";
  } catch (error: unknown) {
    if (!(error instanceof Error && "code" in error && error.code === "EEXIST")) {
      return { why: `cannot write ${lock}: ${messageOf(error)}` };
    }
    if (isAbandoned(lock)) rmSync(lock, { force: true });
    return "held";
  }
}

function isAbandoned(lock: string): boolean {
  try {
    if (Date.now() - statSync(lock).mtimeMs > LOCK_AGE_MAX_MS) return true;
    const pid = Number(readFileSync(lock, "utf8"));
    // The owner has created the file but not yet written its pid.
    if (!Number.isSafeInteger(pid) || pid <= 0) return false;
    process.kill(pid, 0);
    return false;
  } catch (error: unknown) {
    // Only ESRCH proves that the owner is dead. Other errors (another user's process, a lock that
    // was just removed) do not.
    return error instanceof Error && "code" in error && error.code === "ESRCH";
  }
}
