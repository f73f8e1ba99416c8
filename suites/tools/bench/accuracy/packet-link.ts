/**
 * Stands in for the proxy of bed `local`, but carries packets: it serves the part of the proxy's API
 * that creates and delays links, and programs packet-link.c with it. It changes routes, so it must
 * run in a network namespace of its own.
 */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { networkInterfaces } from "node:os";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { ToxicSpec } from "../../../../harness/bed/proxy/toxics.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";

interface Link {
  readonly name: string;
  readonly listen: string;
  readonly upstream: string;
}

type Toxics = Map<string, ToxicSpec & { readonly toxicity: number }>;

const ip = (words: string): void => void execFileSync("ip", words.split(" "));

/** Call it first, in new network and mount namespaces. */
export function prepareNamespaces(folder: string): void {
  if (Object.keys(networkInterfaces()).length > 0) throw new Error("needs a new network namespace");
  ip("link set lo up");
  // The tables are about the network, so the disks are in memory.
  execFileSync("mount", ["-t", "tmpfs", "-o", "mode=1777", "cell", folder]);
}

/**
 * @param options.isMoved the link starts without distance, and takes every later delay as given
 * @returns the URL for `FAULTLINE_TOXIPROXY`. The link ends with this process.
 */
export async function startPacketLink(program: string, { isMoved = false } = {}): Promise<string> {
  ip("tuntap add wan mode tun");
  for (const setting of ["route_localnet", "accept_local"])
    writeFileSync(`/proc/sys/net/ipv4/conf/wan/${setting}`, "1");
  // Each connection starts as on a new path, and both of its ends use Linux's default.
  writeFileSync("/proc/sys/net/ipv4/tcp_no_metrics_save", "1");
  ip("link set wan mtu 1500 txqueuelen 10000 up");
  // Servers expect a proxy's connections, which come from this address.
  execFileSync("iptables", "-t nat -A INPUT -i wan -j SNAT --to-source 127.0.0.1".split(" "));
  const { stdin, stdout } = spawn(program, { stdio: ["pipe", "pipe", "inherit"] });
  const replies = createInterface({ input: stdout })[Symbol.asyncIterator]();
  const links = new Map<string, Link & { readonly toxics: Toxics }>();
  const apply = ({
    listen,
    upstream,
    toxics,
  }: Link & { readonly toxics: Toxics }): Promise<IteratorResult<string>> => {
    const both = (name: string, attribute: string, factor: number): number[] =>
      ["upstream", "downstream"].map((stream) => {
        const toxic = toxics.get(`${name}-${stream}`);
        return factor * (toxic?.toxicity ?? 0) * (toxic?.attributes[attribute] ?? 0);
      });
    const path = [...both("latency", "latency", 1_000), ...both("tcp", "lossPerMillion", 1)];
    // A proxy's rate is that of the payload, and this link counts whole frames.
    path.push(...both("bandwidth", "rate", 1_000 / PAYLOAD_SHARE).map(Math.round));
    path.push(...both("tcp", "jitterUs", 1));
    stdin.write(`${[...listen.split(":"), upstream.split(":")[0], ...path].join(" ")}\n`);
    return replies.next();
  };
  const create = (given: Link): Link => {
    const link = { ...given, toxics: new Map() };
    ip(`route add ${link.listen.split(":")[0]} dev wan table local src 127.0.0.1 congctl cubic`);
    links.set(link.name, link);
    void apply(link);
    return given;
  };
  const answer = async (path: string, body: unknown): Promise<unknown> => {
    const [, resource, name = "", part] = path.split("/");
    const link = links.get(name);
    if (resource === "version") return { version: "packets, in place of the embedded proxy" };
    if (resource === "burst") return 0;
    if (resource === "carried" && link !== undefined) {
      const [upstream, downstream] = String((await apply(link)).value)
        .split(" ")
        .map(Number);
      return { upstream, downstream };
    }
    if (resource === "populate") return { proxies: (body as Link[]).map(create) };
    if (link === undefined || part !== "toxics") return { ...link, ...(body as object) };
    const toxic = body as ToxicSpec & { toxicity: number };
    // Calibration corrects a proxy in whole milliseconds, which would shorten this exact link.
    const latency = link.toxics.get(toxic.name)?.attributes["latency"] ?? 0;
    const kept =
      latency > 0 && !isMoved ? { ...toxic, attributes: { ...toxic.attributes, latency } } : toxic;
    await apply({ ...link, toxics: link.toxics.set(toxic.name, kept) });
    return toxic;
  };
  const server = createServer((request, response) => {
    void text(request).then(async (body) =>
      response.end(JSON.stringify(await answer(request.url ?? "", JSON.parse(body || "{}")))),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
