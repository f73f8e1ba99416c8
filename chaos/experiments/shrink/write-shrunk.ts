import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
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
  readonly replay: string;
  readonly unsaid: readonly string[];
}

export async function writeShrunk(
  { plan }: Shrunk,
  by: {
    readonly folder: string;
    readonly reason: readonly string[];
    readonly fails: (plan: Plan) => Promise<Failure | null>;
    readonly place: Place;
  },
): Promise<Written> {
  const { reason, fails, place } = by;
  const folder = join(by.folder, "shrunk");
  const [planPath, yamlPath, scenarioPath] = [RUN_FILES.plan, "plan.yaml", "scenario.yaml"].map(
    (name) => join(folder, name),
  ) as [string, string, string];
  const short = (path: string): string => shortPath(path, place.cwd);
  const { scenario: origin, seed, topology } = plan;
  const boot = topology.bootDelayMs === 0 ? "" : ` --boot-ms ${topology.bootDelayMs}`;
  const file = Object.entries({ guest: topology.guest ?? "", workload: plan.workload.name })
    .map(([flag, name]) => (isModulePath(name) ? ` --${flag} ${quoted(short(name))}` : ""))
    .join("");
  const bySeed = `${FAULTLINE} run ${quoted(short(scenarioPath))} --seed ${seed} --bed sim${boot}${file}`;
  const byPlan = `${FAULTLINE} replay ${quoted(short(planPath))}${file}`;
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
    bed: "sim",
    workload: plan.workload.name,
    bootDelayMs: topology.bootDelayMs,
  });
  // Nothing runs after Ctrl-C, but a scenario that omits no field gives the same run.
  const isSame = place.signal.aborted ? unsaid.length === 0 : (await fails(again)) !== null;
  if (isSame) {
    return { plan: short(planPath), scenario: short(scenarioPath), replay: bySeed, unsaid };
  }
  const warning = `# This scenario does not reproduce the failure. Use: ${byPlan}\n`;
  saving(folder, () => writeFileSync(scenarioPath, warning + text));
  return { plan: short(planPath), scenario: null, replay: byPlan, unsaid };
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
