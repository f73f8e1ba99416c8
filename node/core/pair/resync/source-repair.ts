/**
 * Repairs the corrupt blocks of a resync's source from its target, which may still hold them. The
 * resync does not begin while one is left (rule P49 in docs/internals/protocol/storage.md).
 *
 * A boot fetches its own blocks (guest/boot.ts), and torn.ts those that may be torn.
 */

import type { VolumeId } from "../../identity.ts";
import { markCoverage } from "../../vm/host.ts";
import type { CopiedBlock } from "../contract/frames.ts";
import { fetchBlocks } from "../session/fetch.ts";
import { commit } from "../state/commits.ts";
import { note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { type BlockKey, blockKey } from "../state/keys.ts";
import type { OpenSession } from "../state/session.ts";
import { rewrite } from "./torn.ts";

/** Requests in flight. Blocks that the target lacks keep their places, as they block the resync. */
const REQUESTS_MAX = 64;

export function requestCorruptIfDue(host: HostState): void {
  const { session, corrupt } = host;
  if (corrupt.count === 0 || corrupt.torn.hasSealable || host.vm.kind === "booting") return;
  if (session.kind !== "open" || session.resync?.side !== "source") return;
  const { requested, phase } = session.resync;
  if (phase !== "unready") return;
  for (const { volume, lba } of corrupt.list(REQUESTS_MAX)) {
    const key: BlockKey = blockKey(volume, lba);
    if (requested.has(key)) continue;
    requested.add(key);
    fetchBlocks(host, session, volume, [lba]);
  }
}

/** Takes the target's block if it has the checksum that was written here. */
export function repairFromTarget(
  host: HostState,
  { resync }: OpenSession,
  volume: VolumeId,
  block: CopiedBlock | null,
): void {
  if (block === null || resync?.side !== "source" || host.vm.kind === "booting") return;
  const { lba, sum } = block;
  if (!host.corrupt.has(volume, lba) || host.corrupt.expectedSum(volume, lba) !== sum) return;
  if (!resync.requested.delete(blockKey(volume, lba))) return;
  markCoverage(host, "block-repaired");
  commit(host, rewrite(host, [{ volume, ...block }]), { kind: "clear" });
  note(host, { what: "repaired", volume, lba });
}
