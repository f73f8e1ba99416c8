/** The JSON file with which the bed configures the workload process. */
import { readFileSync } from "node:fs";
import * as v from "valibot";
import { isFields, type Parsed } from "../record/parse.ts";
import { KV_CLIENT } from "./clients/guest-endpoint.ts";
import type { GuestClient } from "./contract.ts";
import { VALUE_BYTES } from "./generator.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const positive = v.pipe(v.number(), v.gtValue(0));

const target = v.object({
  address: v.pipe(v.string(), v.nonEmpty()),
  port: v.pipe(count, v.minValue(1), v.maxValue(65_535)),
});

const WorkloadFileSchema = v.object({
  schema: v.literal(1),
  /** Loose, so that a new load setting reaches the clients without an entry here. */
  spec: v.looseObject({
    kind: v.picklist(["reference", "probe", "none"]),
    clients: v.pipe(count, v.maxValue(1_000)),
    workload: v.optional(v.string()),
    options: v.optional(v.record(v.string(), v.union([v.string(), v.number()]))),
    rate: v.optional(positive),
    timeoutMs: v.optional(positive),
    idleClients: v.optional(count),
    thinkMs: count,
    warmUpMs: count,
    calmMs: count,
    seed: v.pipe(v.number(), v.safeInteger()),
    keys: v.optional(v.picklist(["shared", "disjoint"]), "shared"),
    probePeriodMs: v.optional(positive),
    valueBytes: v.optional(v.pipe(count, v.minValue(1)), VALUE_BYTES),
  }),
  /** One for each VM and site. */
  targets: v.pipe(
    v.array(v.object({ site: v.string(), vm: v.optional(v.string()), target })),
    v.minLength(1),
  ),
  client: v.optional(v.custom<GuestClient>(isFields), KV_CLIENT),
  historyFile: v.pipe(v.string(), v.minLength(1)),
  /** The run clock's zero on the machine's monotonic clock (`process.hrtime`), in microseconds. */
  runStartUs: count,
  scenario: v.string(),
  /** The scenario's seed, for the history's header; `spec.seed` seeds the clients. */
  seed: v.pipe(v.number(), v.safeInteger()),
});

export type WorkloadFile = v.InferOutput<typeof WorkloadFileSchema>;

export function readWorkloadFile(path: string): Parsed<WorkloadFile> {
  let content: unknown;
  try {
    content = JSON.parse(readFileSync(path, "utf8"));
  } catch (error: unknown) {
    return { ok: false, why: `cannot read ${path}: ${String(error)}` };
  }
  const parsed = v.safeParse(WorkloadFileSchema, content);
  if (parsed.success) return { ok: true, value: parsed.output };
  const whys = parsed.issues.map((issue) => `${v.getDotPath(issue) ?? "file"}: ${issue.message}`);
  return { ok: false, why: `${path} is no workload file: ${whys.join("; ")}` };
}
