/**
 * Starts scenarios for the tests of `--ssh` and reads their results. The load is light, and the
 * timeouts are long enough for a busy machine.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RunEvent, VerdictDocument } from "../../../harness/record/types.ts";
import type { Running } from "../../support/command.ts";
import { type Sites, SSH } from "../../support/sites.ts";

export const TOPOLOGY = { switches: "two", preferred: "a", failureTimeout: 1_500 } as const;

export function startRun(sites: Sites, fields: object, ...flags: readonly string[]): Running {
  const scenario = {
    name: "sites/test",
    title: "A test of real sites",
    level: 2,
    topology: TOPOLOGY,
    workload: "short",
    clients: { sites: ["b"], count: 2, thinkMs: 50 },
    converge: "duplex",
    budget: "inside",
    deadlineMs: 30_000,
    ...fields,
  };
  writeFileSync(join(sites.cwd, "scenario.json"), JSON.stringify(scenario));
  return sites.start("faultline", "run", "scenario.json", "--ssh", SSH, "--rate", "50", ...flags);
}

export function latestFile(sites: Sites, name: string): string {
  return readFileSync(join(sites.cwd, ".faultline/runs/latest", name), "utf8");
}

export function latestVerdict(sites: Sites): VerdictDocument {
  return JSON.parse(latestFile(sites, "verdict.json")) as VerdictDocument;
}

export function latestEvents(sites: Sites): readonly RunEvent[] {
  const lines = latestFile(sites, "events.ndjson").trim().split("\n");
  return lines.map((line) => JSON.parse(line) as RunEvent);
}
