/** What a cluster does about the files that an isolated program writes outside its volume. */

import { changedFiles, layerDirOf, unlockLayer } from "../../guests/native/host-layer.ts";
import type { Rig } from "../../rig/rig.ts";
import { escapeControls } from "../../support/input/escape.ts";
import type { Nodes } from "./nodes.ts";
import type { RealOptions } from "./start-nodes.ts";

const FILES_NAMED = 3;

/** Records what an isolated program wrote outside the volume, and lets the teardown remove it. */
export function withLayers<Whole extends Rig>(rig: Whole, nodes: Nodes): Whole {
  const hosts = hostsOf(rig);
  const layerOf = (host: string): string => layerDirOf(nodes.bed.real.privateDir, host);
  return {
    ...rig,
    async audit() {
      for (const host of hosts) {
        const files = await changedFiles(layerOf(host));
        const latest = files.slice(0, FILES_NAMED);
        if (files.length > 0) rig.report("guest-files", { host, count: files.length, latest });
      }
    },
    async teardown() {
      await Promise.all(hosts.map((host) => unlockLayer(layerOf(host))));
      return rig.teardown();
    },
  };
}

const FLUSH_WITHIN_MS = 10_000;

/** A live cluster's stop is no power loss, and names the files that it discards. */
export function withCleanStop<Whole extends Rig>(
  rig: Whole,
  nodes: Nodes,
  { onProgress }: RealOptions,
): Whole {
  const stop = async (host: string): Promise<void> => {
    if (rig.alive(host)) {
      await nodes
        .ask(host, { kind: "flush-guest" }, FLUSH_WITHIN_MS)
        .catch(() => onProgress?.(`host ${host} did not flush: unsynced writes may be lost`));
    }
    const files = await changedFiles(layerDirOf(nodes.bed.real.privateDir, host));
    const named = escapeControls(files.slice(0, FILES_NAMED).join(", "));
    if (files.length > 0)
      onProgress?.(`discarding what host ${host} wrote outside data, such as ${named}`);
  };
  return {
    ...rig,
    async teardown() {
      await Promise.allSettled(hostsOf(rig).map(stop));
      return rig.teardown();
    },
  };
}

function hostsOf({ topology }: Rig): readonly string[] {
  return [...topology.hosts, ...(topology.others ?? [])];
}
