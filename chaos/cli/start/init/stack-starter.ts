/** `faultline init --system ./docker-compose.yml`: one starter scenario for each service. */

import { relative } from "node:path";
import type { StarterTarget } from "../../../../harness/rig/definition.ts";
import { FAULTLINE, quoted } from "../../../../harness/support/command-line.ts";
import { escapeControls } from "../../../../harness/support/input/escape.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { isAdapterFile, loadSystem, systemOf } from "../../../../harness/systems/registry.ts";
import { scenarioJsonSchema } from "../../../plan/json-schema.ts";
import type { Shell } from "../../shared/shell.ts";
import { createAll, SCHEMA_FILE, type Starter } from "./starter.ts";

/** @throws UsageError; HarnessError BAD_SCENARIO or NO_DOCKER, before anything is written */
export async function writeStackStarter(
  project: string,
  system: string,
  { cwd, env }: Pick<Shell, "cwd" | "env">,
): Promise<Starter> {
  if (!isAdapterFile(system) || systemOf({ system }).hasContainers !== true) {
    const hint = "Example: --system ./docker-compose.yml. The scenarios any/* suit other systems.";
    throw new UsageError(`init --system takes a compose file, got ${system}`, hint);
  }
  const loaded = systemOf({ system: await loadSystem(system, cwd, env) });
  const paths = (loaded.files ?? []).map((path) => relative(project, path));
  const files = paths.map((path) => (path.startsWith("../") ? path : `./${path}`)).join(",");
  const scenarios = (loaded.starters?.() ?? []).map((node) => {
    const path = `scenarios/restart-${node.service}.yaml`;
    const { workload } = node;
    const words = ["run", path, "--system", files, "--workload", workload].map(quoted);
    const command = escapeControls(`${FAULTLINE} ${words.join(" ")}`);
    return { path, workload, command, text: scenarioOf(node, command) };
  });
  const texts = Object.fromEntries(scenarios.map(({ path, text }) => [path, text]));
  const hasHttp = scenarios.some(({ workload }) => workload.startsWith("http:"));
  return {
    files: createAll(project, { ...texts, [SCHEMA_FILE]: scenarioJsonSchema() }),
    commands: scenarios.map(({ command }) => command),
    note: hasHttp ? "Each http:// URL is a guess: make it one that replies with 200." : undefined,
  };
}

function scenarioOf({ name }: StarterTarget, command: string): string {
  return `# yaml-language-server: $schema=.schema.json
# ${command}
# Also try pause-host or isolate-host. \`faultline list\` shows the faults.
title: ${JSON.stringify(`${name} crashes and starts again`)}
steps:
  - atMs: 500ms
    fault: restart-host
    on: ${JSON.stringify(name)}
    forMs: 2s
# Wait until every service is healthy again.
converge: redundant
deadlineMs: 1m
`;
}
