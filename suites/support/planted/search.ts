/**
 * Searches for a deliberate bug with random fault plans (`run swarm/everything`), for the long test
 * and the benchmark.
 */
import { chmodSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { CampaignSummary } from "../../../reports/model/campaign.ts";
import { faultline } from "../command.ts";

export const ADAPTER = fileURLToPath(new URL("adapter.js", import.meta.url));

export interface Search extends CampaignSummary {
  /** The reasons of every seed that did not pass. */
  readonly why: string;
}

/** @param flags those after `run swarm/everything` */
export async function search(flags: string, folder: string): Promise<Search> {
  // It is the command's TMPDIR too, and under root PostgreSQL runs as nobody.
  chmodSync(folder, 0o711);
  const line = `run swarm/everything ${flags} --jobs 1 --out . --json`;
  const { stdout, stderr } = await faultline(line, folder).ended;
  if (stdout === "") throw new Error(stderr);
  const summary = JSON.parse(stdout) as CampaignSummary;
  const { failures, broken, unknown } = summary;
  return {
    ...summary,
    why: [...failures, ...broken, ...unknown].flatMap(({ why }) => why).join("; "),
  };
}
