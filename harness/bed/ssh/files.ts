/**
 * Copies an `--ssh` run's programs and configuration to a site, and its logs back. Files travel in
 * compressed parts, as calls to the agent: the harness's program at that site.
 */
import { appendFileSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { HarnessError } from "../../support/errors.ts";
import { builtFile } from "../../support/package-paths.ts";
import type { ProxySource } from "../proxy/find-proxy.ts";
import type { OpenSite } from "./connect.ts";
import { FILE_PART_BYTES, type ShippedProxy } from "./protocol.ts";

/** A megabyte in flight fills most links, and delays a heartbeat little on a slow one. */
const PARTS_IN_FLIGHT = 8;
export const GUEST_FILE = "guest.wasm";
const PROXY_FILES = { binary: "toxiproxy-server", embedded: "proxy.mjs" } as const;

/** The packed parts of the proxy, by path. It is large, and every run of a batch sends it. */
const packedProxies = new Map<string, readonly string[]>();

/** Sends the program of the hosts, switches and quorum services, and the guest. */
export async function sendPrograms(site: OpenSite, guestFile: string): Promise<void> {
  for (const file of ["host.js", "machine-worker.js"])
    await sendFile(site, file, readFileSync(builtFile(`bin/${file}`)));
  await sendFile(site, "package.json", Buffer.from('{ "type": "module" }\n'));
  await sendFile(site, GUEST_FILE, readFileSync(guestFile));
}

/** @throws HarnessError PROXY_NOT_FOUND for a proxy that is a URL */
export function shippable(source: ProxySource): ShippedProxy & { readonly path: string } {
  if (source.kind === "url") {
    throw new HarnessError("PROXY_NOT_FOUND", "--ssh cannot use a proxy that already runs", {
      hint: "Each site needs its own. Set FAULTLINE_TOXIPROXY to a path, or unset it.",
    });
  }
  const file = PROXY_FILES[source.kind];
  if (source.kind === "binary") return { ...source, file };
  return { kind: "embedded", path: builtFile("bin/proxy.js"), file, version: null };
}

export function sendProxy(site: OpenSite, proxy: ReturnType<typeof shippable>): Promise<void> {
  const parts = packedProxies.get(proxy.path) ?? pack(readFileSync(proxy.path));
  packedProxies.set(proxy.path, parts);
  return sendParts(site, proxy.file, parts, true);
}

export function sendFile(site: OpenSite, file: string, content: Buffer): Promise<void> {
  return sendParts(site, file, pack(content), false);
}

/** Does nothing if the site has no such file. */
export async function fetchFile(site: OpenSite, file: string, target: string): Promise<void> {
  for (let offset = 0; ; ) {
    const packed = await site.session.call("read", file, offset);
    if (packed === null) return;
    const part = gunzipSync(Buffer.from(packed, "base64"));
    appendFileSync(target, part, { mode: 0o600 });
    offset += part.length;
  }
}

/** Where a file of the run lies at a site, whose folder has no subfolders. */
export function pathAt({ folder }: OpenSite, path: string): string {
  return join(folder, basename(path));
}

function pack(content: Buffer): readonly string[] {
  return Array.from({ length: Math.ceil(content.length / FILE_PART_BYTES) }, (_, index) => {
    const part = content.subarray(index * FILE_PART_BYTES, (index + 1) * FILE_PART_BYTES);
    return gzipSync(part, { level: 1 }).toString("base64");
  });
}

/** The agent appends the parts in the order of the calls. */
async function sendParts(
  { session }: OpenSite,
  file: string,
  parts: readonly string[],
  isProgram: boolean,
): Promise<void> {
  for (let first = 0; first < parts.length; first += PARTS_IN_FLIGHT) {
    const batch = parts.slice(first, first + PARTS_IN_FLIGHT);
    await Promise.all(batch.map((part) => session.call("append", file, part, isProgram)));
  }
}
