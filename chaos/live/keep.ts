/** Turns the cluster of a run that did not pass into a live one, for `--keep-cluster`. */

import { isReal, type Rig } from "../../harness/rig/rig.ts";
import type { LeftBehind } from "../run/run.ts";
import { clusterFolder } from "./control/cluster-file.ts";
import { ClusterService } from "./service.ts";

/** Does nothing for a bed without child processes. The service closes when `use` ends. */
export async function keepCluster(
  rig: Rig,
  { verdict: { level, seed }, faults: open, known }: LeftBehind,
  { out, onError }: { readonly out: string; readonly onError: (message: string) => void },
  use: (kept: ClusterService) => Promise<unknown>,
): Promise<void> {
  if (!isReal(rig)) return;
  await rig.release();
  const place = { name: `kept-${seed}`, folder: clusterFolder(out) };
  const kept = await ClusterService.open(rig, { ...place, level, open, known, onError });
  try {
    await use(kept);
  } finally {
    kept.close();
  }
}
