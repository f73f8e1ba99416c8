/** What a session does differently when its guest is a service of the user's compose file. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { GeneratedFile } from "../../../harness/bed/compose/project.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { configuredGuestOf } from "../../../harness/systems/vm/guests/registry.ts";
import { runFileOf } from "../../../harness/systems/vm/guests/service/cluster-file.ts";

type Redact = (text: string) => string;

export interface ServiceRun extends GeneratedFile {
  readonly redact: Redact;
}

/** The JSON fields that may quote the service's output. Others must stay as the checkers saw them. */
const QUOTING_FIELD =
  /(?<="(?:why|detail|message|hint|error|text)": ?)"(?:[^"\\]|\\.)*"|(?<="warnings": ?)\[(?:\s*"(?:[^"\\]|\\.)*",?)*\s*\]/g;

/** Undefined for any other guest. */
export function serviceRunOf(
  spec: ClusterSpec,
  onProgress: (line: string) => void,
): ServiceRun | undefined {
  const guest = configuredGuestOf(spec);
  if (guest.kind !== "service" || guest.service === undefined) return undefined;
  const { service, ports } = guest;
  const others = Object.keys(service.settings.depends_on);
  if (others.length > 0) onProgress(`${service.name} runs alone, without ${others.join(", ")}`);
  return {
    text: runFileOf(service, { ...service.outline, ports }),
    folder: dirname(service.file),
    clientPort: ports[0] ?? 0,
    redact: service.redact,
  };
}

export function redactJson(json: string, redact: Redact): string {
  const hide = (_key: string, value: unknown): unknown =>
    typeof value === "string" ? redact(value) : value;
  return json.replace(QUOTING_FIELD, (field) => JSON.stringify(JSON.parse(field, hide)));
}

/** A service may print its secrets, and the controller does not know them. */
export function redactRecord(folder: string, redact: Redact): void {
  for (const name of readdirSync(folder)) {
    const isLog = /\.log(\.1)?$/.test(name);
    if (!isLog && name !== RUN_FILES.events && name !== RUN_FILES.verdict) continue;
    const text = readFileSync(join(folder, name), "utf8");
    writeFileSync(join(folder, name), isLog ? redact(text) : redactJson(text, redact));
  }
}
