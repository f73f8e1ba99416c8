/** A user's fault as a step of a plan. */
import * as v from "valibot";
import { IMPAIRMENTS } from "../../harness/rig/custom-fault.ts";
import { wordSchema } from "../../harness/support/user-module.ts";
import { type Places, targetSchema } from "./target.ts";

/**
 * The fields that every user's fault has in a plan. `impairs` says what need not work during the
 * fault. It is stored so that a run can be checked again without the fault's code.
 */
export const customStepEntries = {
  fault: wordSchema,
  on: targetSchema,
  impairs: v.picklist(IMPAIRMENTS),
};

export function impairedByCustom(step: object, { topology }: Places): readonly string[] {
  if (!v.is(v.object(customStepEntries), step) || step.impairs === "nothing") return [];
  return step.impairs === "target" ? [step.on] : topology.hosts;
}
