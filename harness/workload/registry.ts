/**
 * The workloads: built-in ones by name, users' modules and `.http` request files by path, and HTTP
 * requests by URL. A command calls `loadWorkload` once with what the user typed, and all other code
 * then calls `workloadOf`.
 */

import { resolve } from "node:path";
import * as v from "valibot";
import { checkerSchema } from "../check/checker.ts";
import { checkerOf } from "../check/registry.ts";
import { HarnessError } from "../support/errors.ts";
import {
  brokenModule,
  importUserModule,
  isModulePath,
  wordSchema,
} from "../support/user-module.ts";
import { bank } from "./builtin/bank.ts";
import { churn } from "./builtin/churn.ts";
import { VALUE_BYTES } from "./builtin/generator.ts";
import { list } from "./builtin/list.ts";
import { listAppend } from "./builtin/list-append.ts";
import { openTransaction } from "./builtin/open-transaction.ts";
import { overwrite } from "./builtin/overwrite.ts";
import { reference } from "./builtin/reference.ts";
import { register } from "./builtin/register.ts";
import { set } from "./builtin/set.ts";
import { hasOwnOperations } from "./clients/own-operations.ts";
import type { WorkloadDefinition } from "./contract.ts";
import { DRAIN_MS } from "./requests/sending/drain.ts";
import { isRequestFile, requestFileAt } from "./requests/syntax/file.ts";
import { Scripts } from "./scripts.ts";

/**
 * `probe`, `short` and `bulky` differ from `reference` in their settings (chaos/plan/workloads.ts).
 */
export const WORKLOADS: readonly WorkloadDefinition[] = [
  reference,
  { ...reference, name: "probe", summary: "only the probe, which writes a new key on a timetable" },
  { ...reference, name: "short", summary: "reference, for a third of the time" },
  { ...reference, name: "bulky", summary: "short, with values of 2 KB" },
  register,
  churn,
  overwrite,
  list,
  bank,
  set,
  listAppend,
  openTransaction,
];

/** It has no clients: its request takes the place of the probe's write. */
export const HTTP_WORKLOAD: WorkloadDefinition = {
  ...reference,
  name: "http",
  summary: "requests to a URL; measures downtime and latency, and checks no data",
  options: {
    method: ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"],
    body: "",
    contentType: "application/json",
    status: 200,
  },
};

export const FILE_WORKLOAD: WorkloadDefinition = {
  ...reference,
  name: "requests",
  summary: "the writes and reads of a .http file; finds lost and duplicated writes",
  options: { drainMs: DRAIN_MS },
};

const GUIDE = "docs/guides/extending.md";
const optional = v.optional(v.function());
const words = v.pipe(v.array(v.string()), v.nonEmpty());

const workloadSchema = v.pipe(
  v.strictObject({
    name: wordSchema,
    summary: v.optional(v.string()),
    needs: v.optional(v.array(v.string())),
    options: v.optional(v.record(v.string(), v.union([v.string(), v.number(), words]))),
    generator: v.function(),
    invoke: optional,
    connect: optional,
    isRefusal: optional,
    checkers: v.optional(v.array(checkerSchema)),
  } satisfies Record<keyof WorkloadDefinition, v.GenericSchema>),
  v.check(({ invoke, connect }) => !(invoke && connect), "must not have both invoke and connect"),
);

/** Users' workloads by absolute path, and requests by URL. */
const loaded = new Map<string, WorkloadDefinition>();

export function isUrl(workload: string): boolean {
  return /^[a-z]+:\/\//i.test(workload);
}

/**
 * Imports a workload file or accepts a URL, and returns the name under which `workloadOf` finds
 * it. Call it only with what the user typed: data must not run code or send requests.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export async function loadWorkload(
  workload: string | undefined,
  cwd: string,
  { isOnlyTimed = false } = {},
): Promise<string | undefined> {
  if (workload === undefined) return undefined;
  if (workload === HTTP_WORKLOAD.name) checkedUrl(workload);
  if (!isModulePath(workload)) return workloadOf(workload).name;
  const name = isUrl(workload) ? checkedUrl(workload) : resolve(cwd, workload);
  if (isUrl(name)) loaded.set(name, HTTP_WORKLOAD);
  else if (isRequestFile(name)) {
    requestFileAt(name);
    loaded.set(name, FILE_WORKLOAD);
  } else if (!loaded.has(name)) loaded.set(name, await importWorkload(name, isOnlyTimed));
  return name;
}

/** Undefined for a file or URL that the user has not named. */
export function findWorkload(workload = reference.name): WorkloadDefinition | undefined {
  return loaded.get(workload) ?? WORKLOADS.find(({ name }) => name === workload);
}

/** @throws HarnessError BAD_SCENARIO for an unknown name, or a file or URL that is not loaded */
export function workloadOf(workload = reference.name): WorkloadDefinition {
  const found = findWorkload(workload);
  if (found !== undefined) return found;
  if (isModulePath(workload)) {
    const message = `the workload ${workload} must be given with --workload`;
    const hint = "Faultline runs no code and calls no URL that only a scenario or plan names.";
    throw new HarnessError("BAD_SCENARIO", message, { hint });
  }
  const names = WORKLOADS.map(({ name }) => name).join(", ");
  throw new HarnessError("BAD_SCENARIO", `there is no workload "${workload}": use ${names}`, {
    hint: "Or give a file such as ./requests.http or ./mine.mjs, or a URL. faultline list describes the workloads.",
  });
}

/** Records store the URL, so it must not hold a password. */
function checkedUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url !== null && /^https?:$/.test(url.protocol) && url.username + url.password === "")
    return url.href;
  const message = "the workload's URL must be http or https, without a user name or password";
  throw new HarnessError("BAD_SCENARIO", message, {
    hint: "Example: --workload http://127.0.0.1:8080/health",
  });
}

const TRIAL_OPERATIONS = 50;

/** Also tries the generator, so that most mistakes show before a cluster starts. */
async function importWorkload(path: string, isOnlyTimed: boolean): Promise<WorkloadDefinition> {
  const kind = { noun: "workload", schema: workloadSchema, guide: GUIDE };
  const definition = await importUserModule<WorkloadDefinition>(path, kind);
  const { options = {}, needs = [], checkers = [] } = definition;
  if (hasOwnOperations(definition) && checkers.length === 0 && !isOnlyTimed)
    throw brokenModule(path, kind, "checkers is missing, so nothing would check its operations");
  const taken = checkers.find(
    ({ name }, index) =>
      checkerOf(name) !== undefined || checkers.findIndex((other) => other.name === name) < index,
  );
  if (taken !== undefined)
    throw brokenModule(path, kind, `there is already a checker named ${taken.name}`);
  const defaults = Object.entries(options).map(
    ([name, given]) => [name, typeof given === "object" ? (given[0] ?? "") : given] as const,
  );
  const scripts = new Scripts({
    definition,
    context: {
      options: Object.fromEntries(defaults),
      operations: ["read", "write", ...needs],
      seed: 1,
      clients: TRIAL_OPERATIONS,
      valueBytes: VALUE_BYTES,
      keysMax: TRIAL_OPERATIONS,
      prefix: "",
    },
    thinkMs: 0,
    isFaultWindow: () => false,
    onMisuse(message) {
      throw brokenModule(path, kind, message);
    },
  });
  scripts.setUp();
  for (let index = 0; index < TRIAL_OPERATIONS; index += 1) scripts.client(index).next();
  scripts.finalReads();
  return definition;
}
