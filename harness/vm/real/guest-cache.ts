/** Reaches the page cache of a native program or compose guest, through the host that runs it. */
import * as v from "valibot";
import type { ChangedFile } from "../../../node/block/page-cache.ts";
import type { GuestVolume } from "../../check/native/volume-blocks.ts";
import type { FieldsOf } from "../../record/events.ts";
import type { Rig } from "../../rig/rig.ts";
import type { GuestCache } from "../../rig/system.ts";
import type { Nodes } from "./nodes.ts";

const LIST_WITHIN_MS = 10_000;
const FILES = v.array(v.object({ path: v.string(), isAtRisk: v.boolean() }));

/** The files that were at risk, and are now missing or empty. `after` lists no empty file. */
export function lostFilesOf(
  before: readonly ChangedFile[],
  after: readonly ChangedFile[],
  volumes: readonly GuestVolume[],
): readonly FieldsOf<"files-lost">[] {
  const kept = new Set(after.map(({ path }) => path));
  const lost = before.filter(({ path, isAtRisk }) => isAtRisk && !kept.has(path));
  return volumes.flatMap(({ name, members, path: folder, isLayer }) => {
    const prefix = `${folder.replace(/^\/data\//, "")}/`;
    const own = lost.filter(({ path }) => path.startsWith(prefix));
    const example = own[0]?.path.slice(prefix.length);
    if (example === undefined || isLayer === true) return [];
    return { volume: name, members, count: own.length, example };
  });
}

export function guestCacheOf(rig: Rig, nodes: Nodes, volumes: readonly GuestVolume[]): GuestCache {
  const { hosts, others = [] } = rig.topology;
  // A host that does not run the guest replies at once.
  const askAll = (kind: "flush-guest" | "list-guest-files", withinMs: number) =>
    Promise.all(
      [...hosts, ...others]
        .filter((host) => rig.alive(host) && !rig.isPaused(host))
        .flatMap((host) => nodes.bed.plan.vms.map((vm) => nodes.ask(host, { kind, vm }, withinMs))),
    ).catch(() => null);
  const list = async (when: "before" | "after"): Promise<readonly ChangedFile[] | undefined> => {
    const replies = (await askAll("list-guest-files", LIST_WITHIN_MS)) ?? [];
    const listed = replies.map(({ files }) => files).find((files) => v.is(FILES, files));
    if (listed === undefined) rig.report("files-not-listed", { when });
    return listed;
  };
  let atRisk: readonly ChangedFile[] = [];
  return {
    writeBack: async (withinMs) => (await askAll("flush-guest", withinMs)) !== null,
    async noteFilesAtRisk() {
      if (volumes.length > 0)
        atRisk = (await list("before"))?.filter(({ isAtRisk }) => isAtRisk) ?? [];
    },
    async reportLostFiles() {
      const after = atRisk.length === 0 ? undefined : await list("after");
      if (after === undefined) return;
      for (const lost of lostFilesOf(atRisk, after, volumes)) rig.report("files-lost", lost);
      atRisk = [];
    },
  };
}
