/** Downloads the upstream Toxiproxy release and verifies its checksum. */

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { messageOf } from "../../support/errors.ts";
import { type InstallOptions, PROXY_VERSION } from "./install-proxy.ts";

/** SHA-256 of each archive of the pinned release, by platform and architecture of Node. */
const SHA256: Readonly<Record<string, string>> = {
  "linux-x64": "65e042d3fc2290c099527bc506446a6fd863a09f113b8944b636ece70221c2b3",
  "linux-arm64": "ab417dafc77ae8b54ec8461cc5da5180d0465a61dcbda86c72da72ee4ab843b7",
  "darwin-x64": "52ac1f99d7204b4b523f910b791bc86318b50ef94822c79a6157606704003ced",
  "darwin-arm64": "cece3905c06ad84d6b3bb4cd024c344e6466736b2a8cbaf9ef4fe45e62aba9b2",
};

const RELEASES = "https://github.com/Shopify/toxiproxy/releases/download";
const SERVER = "toxiproxy-server";
/** Time until the first response. It is short so that an offline machine soon builds instead. */
const ANSWER_WITHIN_MS = 3_000;
/** Time for the whole download (7.5 MB). */
const ARRIVED_WITHIN_MS = 60_000;
const UNPACKED_WITHIN_MS = 20_000;

export interface DownloadOptions extends Omit<InstallOptions, "go"> {
  /** Default: those of the upstream project. */
  readonly releases?: string | undefined;
}

/**
 * Downloads, verifies and unpacks the server. The binary is renamed into place atomically, so a
 * partial file is never run.
 * @returns null on success, otherwise the reason
 */
export async function downloadProxy(
  binary: string,
  options: DownloadOptions,
): Promise<string | null> {
  const { env, folder, onProgress, releases = RELEASES } = options;
  const platform = `${process.platform}-${process.arch}`;
  const sha256 = SHA256[platform];
  if (sha256 === undefined) return `there is no release for ${platform}`;
  const name = `${process.platform}_${process.arch.replace("x64", "amd64")}`;
  const url = `${releases}/v${PROXY_VERSION}/toxiproxy_${PROXY_VERSION}_${name}.tar.gz`;
  onProgress(`looking for the release of Toxiproxy ${PROXY_VERSION} at ${new URL(url).host}`);
  const hasProxy = Boolean(env["HTTPS_PROXY"] || env["https_proxy"]);
  const arrived = await (hasProxy ? curlBytes(url, options) : fetchBytes(url, options.signal));
  if (typeof arrived === "string") return arrived;
  const found = createHash("sha256").update(arrived).digest("hex");
  if (found !== sha256) return `${url}: SHA-256 ${found}, expected ${sha256}`;
  return unpack(arrived, binary, folder);
}

/** @returns the bytes, or the reason for the failure */
async function fetchBytes(url: string, signal?: AbortSignal): Promise<Buffer | string> {
  const aborter = new AbortController();
  const stop = (): void => aborter.abort();
  signal?.addEventListener("abort", stop, { once: true });
  const answer = setTimeout(stop, ANSWER_WITHIN_MS);
  const all = setTimeout(stop, ARRIVED_WITHIN_MS);
  try {
    // A redirect already shows that this machine is online, so the next server gets more time.
    const first = await fetch(url, { signal: aborter.signal, redirect: "manual" });
    clearTimeout(answer);
    const location = first.headers.get("location");
    const response =
      location === null ? first : await fetch(new URL(location, url), { signal: aborter.signal });
    if (!response.ok) return `status ${response.status}: ${url}`;
    return Buffer.from(await response.arrayBuffer());
  } catch (error: unknown) {
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    return `${aborter.signal.aborted ? "no answer in time" : messageOf(cause)}: ${url}`;
  } finally {
    clearTimeout(answer);
    clearTimeout(all);
    signal?.removeEventListener("abort", stop);
  }
}

/** Node's `fetch` ignores HTTPS_PROXY. curl honours it, with NO_PROXY and the system's certificates. */
async function curlBytes(url: string, { env, signal }: DownloadOptions): Promise<Buffer | string> {
  const flags = ["-fsSL", "--connect-timeout", String(ANSWER_WITHIN_MS / 1_000)];
  const { failed, code, stdout, stderr, shortMessage } = await execa("curl", [...flags, url], {
    env,
    extendEnv: false,
    encoding: "buffer",
    stripFinalNewline: false,
    reject: false,
    timeout: ARRIVED_WITHIN_MS,
    ...(signal && { cancelSignal: signal }),
  });
  if (!failed) return Buffer.from(stdout);
  if (code === "ENOENT") return "HTTPS_PROXY is set, and using it needs curl on PATH";
  return `through HTTPS_PROXY: ${new TextDecoder().decode(stderr).trim() || shortMessage}`;
}

async function unpack(archive: Buffer, binary: string, folder: string): Promise<string | null> {
  let draft = "";
  try {
    mkdirSync(folder, { recursive: true });
    draft = mkdtempSync(join(folder, "download-"));
    const file = join(draft, "release.tar.gz");
    writeFileSync(file, archive);
    const options = { cwd: draft, reject: false, timeout: UNPACKED_WITHIN_MS } as const;
    const result = await execa("tar", ["-xzf", file, SERVER], options);
    if (result.exitCode !== 0 || !existsSync(join(draft, SERVER))) {
      return `tar: ${result.stderr.trim().split("\n").at(-1) ?? "no output"}`;
    }
    renameSync(join(draft, SERVER), binary);
    return null;
  } catch (error: unknown) {
    return `cannot write ${folder}: ${messageOf(error)}`;
  } finally {
    if (draft !== "") rmSync(draft, { recursive: true, force: true });
  }
}
