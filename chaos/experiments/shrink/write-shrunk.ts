import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { isAdapterFile } from "../../../harness/systems/registry.ts";
import { isUrl } from "../../../harness/workload/registry.ts";
import { loadScenario } from "../../plan/catalogue.ts";
import { type Plan, planRun } from "../../plan/plan.ts";
import { NAME_MAX } from "../../plan/scenario.ts";
import type { Place } from "../batch/types.ts";
import { planText, scenarioText } from "./scenario-text.ts";
import type { Failure, Shrunk } from "./shrink-plan.ts";

/** Paths and commands are relative to the working directory. */
export interface Written {
  readonly plan: string;
  /** Null if the scenario does not reproduce the failure. */
  readonly scenario: string | null;
  /** The folder of a real run of the plan that failed. */
  readonly record?: string;
  readonly replay: string;
  readonly unsaid: readonly string[];
}

/** Below the folder of the run. */
export const SHRUNK_FOLDER = "shrunk";

/** A plan cannot load users' files, so a command must name them. Each flag follows a space. */
export function fileFlagsOf({ topology, workload }: Plan, cwd: string): string {
  const { system = "", guest = "" } = topology;
  return Object.entries({ system, guest, workload: workload.name })
    .filter(([flag, name]) => (flag === "system" ? isAdapterFile(name) : isModulePath(name)))
    .map(([flag, name]) => ` --${flag} ${quoted(isUrl(name) ? name : shortPath(name, cwd))}`)
    .join("");
}

export async function writeShrunk(
  { plan }: Shrunk,
  by: {
    readonly folder: string;
    readonly reason: readonly string[];
    readonly fails: (plan: Plan) => Promise<Failure | null>;
    readonly place: Place;
    /** For the commands that repeat the plan. */
    readonly flags: string;
    /** A failed real run of the plan. */
    readonly record: string | null;
  },
): Promise<Written> {
  const { reason, fails, place, flags, record } = by;
  const folder = join(by.folder, SHRUNK_FOLDER);
  const [planPath, yamlPath, scenarioPath] = [RUN_FILES.plan, "plan.yaml", "scenario.yaml"].map(
    (name) => join(folder, name),
  ) as [string, string, string];
  const short = (path: string): string => shortPath(path, place.cwd);
  const { scenario: origin, seed, bed, topology } = plan;
  const boot = topology.bootDelayMs === 0 ? "" : ` --boot-ms ${topology.bootDelayMs}`;
  const bySeed = `${FAULTLINE} run ${quoted(short(scenarioPath))} --seed ${seed} --bed ${bed}${boot}${flags}`;
  const byPlan = `${FAULTLINE} replay ${quoted(short(record ?? planPath))}${flags}`;
  const head = [`Reduced from ${origin}, seed ${seed}. Fails: ${reason.join(", ")}`];
  const { text, unsaid } = scenarioText(plan, scenarioName(plan), [...head, `Again: ${bySeed}`]);
  saving(folder, () => {
    mkdirSync(folder, { recursive: true });
    writeFileSync(yamlPath, planText(plan, [...head, `Again: ${byPlan}`]));
    writeFileSync(scenarioPath, text);
  });
  writeDocument(planPath, plan, false);
  const again = planRun(loadScenario(scenarioPath), {
    seed,
    bed,
    workload: plan.workload.name,
    bootDelayMs: topology.bootDelayMs,
  });
  // A scenario that omits no field gives the same plan. That saves a real run, and one after
  // Ctrl-C.
  const isSame =
    place.signal.aborted || record !== null ? unsaid.length === 0 : (await fails(again)) !== null;
  const files = {
    plan: short(planPath),
    unsaid,
    ...(record === null ? {} : { record: short(record) }),
  };
  if (isSame) return { ...files, scenario: short(scenarioPath), replay: bySeed };
  const warning = `# This scenario does not reproduce the failure. Use: ${byPlan}\n`;
  saving(folder, () => writeFileSync(scenarioPath, warning + text));
  return { ...files, scenario: null, replay: byPlan };
}

function scenarioName({ scenario, seed }: Plan): string {
  const name = scenario.startsWith("shrunk/") ? scenario : `shrunk/${scenario}`;
  return `${name.slice(0, NAME_MAX - `-${seed}`.length)}-${seed}`;
}

/** @throws HarnessError RUN_FOLDER */
function saving(folder: string, act: () => void): void {
  try {
    act();
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot write ${folder}: ${messageOf(cause)}`, {
      hint: "Make the run's folder writable.",
      cause,
    });
  }
}
