/**
 * Wraps the faults that a user's adapter or test suite adds, so that they meet the same contract as
 * the built-in ones (fault.ts). The user's code is validated and given a time limit. It may be
 * composed of built-in faults, which are called its parts.
 */

import * as v from "valibot";
import { within } from "../../harness/bed/process/deadline.ts";
import type { CustomFault, CustomInjection, FaultScope } from "../../harness/rig/custom-fault.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { optionSchemasOf } from "../../harness/servers/adapter/definition.ts";
import { HarnessError, messageOf } from "../../harness/support/errors.ts";
import { problemsOf } from "../../harness/support/user-module.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { impairedByCustom } from "./custom-step.ts";
import { type ActiveFault, type FaultContext, orHeal, type Proof, shareOf, span } from "./fault.ts";
import { type AnyFault, FAULTS, type FaultSpec, faultOf, idleFieldIn, inject } from "./registry.ts";
import { targetSchema } from "./target.ts";

const HINT = "See docs/guides/extending.md.";
/** A call that never returns would keep the cluster from being stopped. */
const CALL_WITHIN_MS = 60_000;

/**
 * The built-in faults, those of the system, and those of a suite.
 * @throws HarnessError BAD_SCENARIO if two have the same name
 */
export function faultsOf(
  choice: { readonly system?: string | undefined },
  ofSuite: readonly CustomFault[] = [],
): readonly AnyFault[] {
  const all = [...FAULTS];
  const { faults: ofSystem = [] } = systemOf(choice);
  for (const fault of [...ofSystem, ...ofSuite]) {
    if (faultOf(fault.name, all) !== undefined) {
      const owner = ofSuite.includes(fault) ? "startCluster" : choice.system;
      const message = `${owner}: faults: there is already a fault named ${fault.name}`;
      throw new HarnessError("BAD_SCENARIO", message, { hint: HINT });
    }
    all.push(definitionOf(fault));
  }
  return all.length === FAULTS.length ? FAULTS : all;
}

function definitionOf(custom: CustomFault): AnyFault {
  const { name, summary, impairs = "target" } = custom;
  const own = optionSchemasOf(custom.fields);
  return {
    name,
    summary,
    effect: { local: summary, sim: summary },
    proves: "its own proof",
    fields: {
      on: v.optional(targetSchema, "active"),
      ...own,
      impairs: v.optional(v.literal(impairs), impairs),
    },
    targets: { on: ({ on }, places) => places.resolve(String(on)) },
    impairs: impairedByCustom,
    inject(spec, rig, context) {
      // A stored plan may be older than the fault's code.
      const fields = parse(v.object(own), spec, name) as FaultScope["fields"];
      const target = rig.resolve(String(spec["on"]));
      return injectCustom(custom, { target, fields }, rig, context);
    },
  };
}

const injectionSchema = v.object({ proof: v.function(), heal: v.optional(v.function()) });
const proofSchema = v.object({ hasBitten: v.boolean(), why: v.string() });

async function injectCustom(
  custom: CustomFault,
  { target, fields }: Pick<FaultScope, "target" | "fields">,
  rig: Rig,
  context: FaultContext,
): Promise<ActiveFault> {
  const parts: ActiveFault[] = [];
  /** The parts that leave a host down, unless the user's code has healed them. */
  const kills = new Set<ActiveFault>();
  const restart = async (part: ActiveFault): Promise<void> => {
    if (kills.delete(part)) await part.restart?.();
  };
  const healParts = async (): Promise<void> => {
    for (const part of parts.splice(0).reverse()) await part.heal();
  };
  const scope: FaultScope = {
    target,
    fields,
    node: (name = target) => rig.node?.(name) ?? hasNoNodes(),
    async inject(step) {
      const part = await injectPart(step, rig, context);
      parts.push(part);
      if (part.restart !== undefined) kills.add(part);
      return { proof: () => part.proof(), heal: () => part.heal().then(() => restart(part)) };
    },
    random: () => shareOf(context),
    hosts: () => rig.hosts(),
    events: () => rig.events(),
    now: () => rig.now(),
  };
  const at = rig.now();
  const injection = await orHeal(healParts, () =>
    call(custom.name, "inject", async () => {
      const result = await custom.inject(scope);
      parse(injectionSchema, result, "its result");
      return result;
    }),
  );
  let isHealed = false;
  return {
    target,
    at,
    proof: () => proofOf(injection),
    async restart() {
      for (const part of [...kills]) await restart(part);
    },
    async heal() {
      if (isHealed) return;
      isHealed = true;
      try {
        await call(custom.name, "heal", async () => injection.heal?.());
      } finally {
        await healParts();
      }
    },
  };
}

function hasNoNodes(): never {
  throw new Error("node() needs the system of an adapter");
}

/** Injects a built-in fault as part of a user's fault, whose step decides how long it lasts. */
async function injectPart(
  { fault: name, ...given }: Parameters<FaultScope["inject"]>[0],
  rig: Rig,
  context: FaultContext,
): Promise<ActiveFault> {
  const fields = faultOf(name)?.fields;
  if (fields === undefined) throw new Error(`there is no built-in fault "${name}"`);
  const timed = Object.keys(fields).filter((field) => fields[field] === span);
  const untimed = Object.entries(fields).filter(([field]) => !timed.includes(field));
  const spec = parse(v.strictObject(Object.fromEntries(untimed)), given, name);
  const idle: string | null = idleFieldIn({ ...given, fault: name });
  if (idle !== null) throw new Error(`${name}: ${idle}`);
  const spans = Object.fromEntries(timed.map((field) => [field, 0]));
  return inject({ ...spec, ...spans, fault: name } as FaultSpec, rig, context);
}

/** A proof that throws or has the wrong shape proves nothing. */
function proofOf(injection: CustomInjection): Proof {
  try {
    const proof: unknown = injection.proof();
    if (!(proof instanceof Promise)) return parse(proofSchema, proof, "its result");
    proof.catch(() => undefined);
    return { hasBitten: false, why: "proof() must not be async" };
  } catch (error: unknown) {
    return { hasBitten: false, why: `proof() failed: ${messageOf(error)}` };
  }
}

function parse<Schema extends v.GenericSchema>(
  schema: Schema,
  value: unknown,
  what: string,
): v.InferOutput<Schema> {
  const parsed = v.safeParse(schema, value);
  if (parsed.success) return parsed.output;
  const message = `${what}: ${problemsOf(parsed.issues, "it")}`;
  throw new HarnessError("BAD_SCENARIO", message, { hint: HINT });
}

/** @throws HarnessError ADAPTER_FAILED naming the fault and its member */
async function call<Value>(
  fault: string,
  member: string,
  act: () => Promise<Value>,
): Promise<Value> {
  const late = (): Error => new Error(`it took over ${CALL_WITHIN_MS} ms`);
  try {
    return await within(act(), CALL_WITHIN_MS, late);
  } catch (cause: unknown) {
    const message = `the fault ${fault} failed in ${member}(): ${messageOf(cause)}`;
    throw new HarnessError("ADAPTER_FAILED", message, { hint: HINT, cause });
  }
}
