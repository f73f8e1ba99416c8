/**
 * Turns the arguments of `faultline compare` into one scenario for each system. A contender is a
 * named configuration that a system offers for comparison, such as `level2` or `postgres-async`. An
 * entrant is a contender that the user chose, with its scenario.
 */

import { programOf } from "../../../harness/guests/guest.ts";
import { guestOf, requireGuestBed } from "../../../harness/guests/registry.ts";
import type { Contender } from "../../../harness/rig/definition.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import {
  bedFor,
  bedsOf,
  hostedGuestOf,
  loadSystem,
  SYSTEMS,
  systemOf,
} from "../../../harness/systems/registry.ts";
import { span } from "../../faults/fault.ts";
import { faultOf } from "../../faults/registry.ts";
import type { BedName } from "../../plan/choices.ts";
import { didYouMean } from "../../plan/problems.ts";
import { type Scenario, scenarioFrom } from "../../plan/scenario.ts";
import type { Place } from "../../uses/ci/types.ts";

export interface Conditions {
  readonly fault: string;
  readonly on: string;
  /** Milliseconds until the fault is healed. Default: it lasts. */
  readonly for?: number;
  readonly bed: BedName;
  /** What the systems with a VM run, as `loadGuest` returned it. */
  readonly guest?: string | undefined;
  /** As `loadWorkload` returned it. */
  readonly workload?: string | undefined;
  readonly rate?: number;
  readonly rtt?: string;
  readonly distance?: string;
  /** Values by `<system>.<option>`, or by the name of a guest's option. */
  readonly option?: Readonly<Record<string, string>>;
}

export interface Entrant {
  readonly name: string;
  /** An adapter file, which a replay has to name. */
  readonly file: string | undefined;
  readonly scenario: Scenario;
}

interface Offer {
  readonly name: string;
  readonly system: string;
  readonly contender: Contender;
}

/** Checks every argument and required server first, so that a mistake wastes no runs. */
export async function entrantsOf(
  names: readonly string[],
  conditions: Conditions,
  { cwd, env }: Place,
): Promise<readonly Entrant[]> {
  const entrants: Entrant[] = [];
  for (const given of names) {
    const offer = await offerOf(given, cwd);
    const { name } = offer;
    const system = systemOf(offer);
    if (entrants.some((entrant) => entrant.name === name))
      throw new UsageError(`${name} is named twice`, "Name each system once.");
    if (!bedsOf(system).includes(bedFor(offer, conditions.bed))) {
      throw new UsageError(
        `${name} does not run in bed ${conditions.bed}`,
        `Use --bed ${bedsOf(system).join(" or --bed ")}.`,
      );
    }
    const scenario = scenarioOf(offer, conditions);
    requireGuestBed(scenario, conditions.bed);
    await system.servers?.installed?.(env);
    entrants.push({ name, scenario, file: isModulePath(given) ? given : undefined });
  }
  if (
    conditions.guest !== undefined &&
    entrants.every(({ scenario }) => hostedGuestOf(scenario) === undefined)
  ) {
    throw new UsageError("--guest needs a system with a VM", "Compare level2 or level3 too.");
  }
  for (const key of Object.keys(conditions.option ?? {})) {
    if (isOfGuest(key, conditions) || entrants.some(({ name }) => key.startsWith(`${name}.`)))
      continue;
    throw new UsageError(
      `--option ${key} names none of the compared systems`,
      "Example: --option etcd.electionMs=500",
    );
  }
  return entrants;
}

function isOfGuest(option: string, { guest }: Conditions): boolean {
  return Object.hasOwn(programOf(guestOf({ guest }))?.options ?? {}, option);
}

async function offerOf(given: string, cwd: string): Promise<Offer> {
  const isFile = isModulePath(given);
  const systems = isFile ? [await loadSystem(given, cwd)] : SYSTEMS.map(({ name }) => name);
  const offers = systems.flatMap((system) =>
    Object.entries(systemOf({ system }).contenders ?? {}).map(([name, contender]) => ({
      name,
      system,
      contender,
    })),
  );
  const found = offers.find(({ name }) => isFile || name === given);
  if (found !== undefined) return found;
  const names = offers.map(({ name }) => name);
  throw new UsageError(
    `cannot compare "${given}"${didYouMean(given, names)}`,
    `Use ${names.join(", ")} or the path of an adapter file.`,
  );
}

function scenarioOf({ name, system, contender }: Offer, conditions: Conditions): Scenario {
  const { fault, on, for: forMs, rtt, distance, option = {} } = conditions;
  const { targets = { on }, fields: own = {} } = faultOf(fault) ?? {};
  const [aimed = "on"] = Object.keys(targets);
  // Required durations other than `forMs` have no flag here.
  const spans = Object.keys(own).filter((field) => own[field] === span && field !== "forMs");
  const target = { [aimed]: on, ...Object.fromEntries(spans.map((field) => [field, 0])) };
  // A random start keeps the fault from always falling at the same point between two heartbeats.
  const fields = contender({
    atMs: { from: 0, to: 500 },
    fault,
    ...target,
    ...(forMs === undefined ? {} : { forMs }),
  });
  const options = Object.entries(option).flatMap(([key, value]) =>
    key.startsWith(`${name}.`) ? [[key.slice(name.length + 1), value] as const] : [],
  );
  const hasVm = hostedGuestOf({ system }) !== undefined;
  const ofGuest = Object.entries(option).filter(([key]) => hasVm && isOfGuest(key, conditions));
  try {
    return scenarioFrom(`compare/${name}`, {
      system,
      guest: hasVm ? conditions.guest : undefined,
      workload: "probe",
      ...fields,
      options: {
        ...(fields["options"] as object),
        ...Object.fromEntries([...ofGuest, ...options]),
      },
      topology: { preferred: "a", rtt, distance, ...(fields["topology"] as object) },
    });
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    const why = error.message
      .replaceAll(/^(steps\S*\.|topology\.)/gm, "--")
      .replace("--forMs", "--for");
    throw new UsageError(`${name}: ${why}`, "See docs/reference/systems.md.");
  }
}
