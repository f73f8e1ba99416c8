/**
 * Opens the progress file of a campaign, which runs one scenario for a range of seeds. The file's
 * name is derived from the scenario, seeds and settings, so results of different settings never
 * mix.
 */

import { readFileSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { guestOf } from "../../../harness/guests/registry.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { workloadOf } from "../../../harness/workload/registry.ts";
import { givenIn, wordsOf } from "../../plan/settings.ts";
import { Campaign, type CampaignScope, coveragePointsOf } from "./campaign.ts";
import { shardOfSeeds } from "./plan-batch.ts";
import type { RunFlags } from "./run-request.ts";
import type { ScenarioRuns } from "./scenario-runs.ts";
import { hashOf } from "./summary-file.ts";
import type { Place } from "./types.ts";

/** The seeds of a campaign that has only a time limit. */
const OPEN_SEEDS = { first: 1, last: 1_000_000 } as const;
/** The settings that a campaign's file and a queue's job store by name. All others are hashed. */
const SPELLED_OUT = ["bed", "level", "guest", "workload"];

/** @throws UsageError if there is nothing to resume, or a flag cannot be honoured */
export function openCampaign(scenario: ScenarioRuns, flags: RunFlags, { cwd }: Place): Campaign {
  const scope = scopeOf(scenario, flags);
  const { profile, level, subject, guest, workload, first, last } = scope;
  const ofGuest = guestOf({ guest }).source?.files ?? [guest ?? ""];
  const files = [...ofGuest, workload ?? ""].filter(isAbsolute);
  const isPortable = subject === undefined && files.length === 0;
  if (flags.queue !== undefined && !isPortable) {
    throw new UsageError(
      "a queue's workers run only built-in guests and workloads, and simulate campaigns with no other setting than --level",
      "Leave out --queue and FAULTLINE_QUEUE, or queue a fixed range: faultline run <scenario> --seeds 1..200 --queue",
    );
  }
  if (flags.requireMarks === true && subject !== undefined && coveragePointsOf(scope).length === 0)
    throw new UsageError("these runs count no coverage points", "Leave --require-marks out.");
  const words = [
    profile.replaceAll("/", "-").slice(0, 100),
    level === 2 || subject !== undefined ? undefined : `level${level}`,
    guest === undefined ? undefined : guestOf({ guest }).name,
    workload === undefined ? undefined : workloadOf(workload).name,
    subject?.hash,
    files.length === 0
      ? undefined
      : hashOf(files.map((file) => readFileSync(file, "hex"))).slice(0, 12),
    first,
    last,
  ].filter((word) => word !== undefined);
  // A short `run` must not replace the progress of a long `sim` of the same seeds.
  const folder = join(resolve(cwd, flags.out), flags.command === "sim" ? "sim" : "campaigns");
  return Campaign.open(join(folder, `${words.join("-")}.json`), scope, flags.resume === true);
}

/**
 * A simulated random profile (`swarm/<profile>`) with only `SPELLED_OUT` settings needs no
 * `subject`. Any other campaign gets one, with a hash of its settings, plan and files.
 */
function scopeOf(scenario: ScenarioRuns, flags: RunFlags): CampaignScope {
  const { asked, name, bed } = scenario;
  const { guest, workload, commit } = asked;
  const { seeds = OPEN_SEEDS, shard } = flags;
  const plan = scenario.planFor(seeds.first);
  const { system } = plan.topology;
  const definition = systemOf({ system });
  const scope = {
    profile: name.replace(/^swarm\//, ""),
    level: (definition.level ?? asked.level ?? plan.level) as CampaignScope["level"],
    commit,
    ...shardOfSeeds(seeds, shard),
    ...(flags.seeds === undefined ? { isOpenEnded: true } : {}),
    ...(guest === undefined ? {} : { guest }),
    ...(workload === undefined ? {} : { workload }),
  };
  const others = givenIn(asked).filter((setting) => !SPELLED_OUT.includes(setting.name));
  if (asked.name === `swarm/${scope.profile}` && isSimulated(bed) && others.length === 0)
    return scope;
  const files =
    system !== undefined && isModulePath(system) ? (definition.stack?.files ?? [system]) : [];
  const contents = files.map((file) => readFileSync(file, "utf8"));
  const hash = hashOf([others.flatMap(wordsOf), plan, contents]).slice(0, 12);
  const named = system === undefined ? {} : { system: definition.name };
  return { ...scope, subject: { scenario: name, bed, ...named, hash } };
}
