/**
 * The input of the linearizability search (search.ts). A step is one operation on a key. The key's
 * values are numbered as states from 0, and the negative states below have special meanings.
 */

import type { Micros } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";

/** Stands for every state that no operation observed. */
export const UNSEEN = -1;
/** As the state that a step requires: any state will do. */
export const ANY = -2;
/** As the state after a step: the step is not possible in the current state. */
export const NOWHERE = -3;

/** One operation as the search sees it. */
export interface Step {
  readonly operation: Operation;
  readonly invokedAt: Micros;
  /** Infinity: may take effect at any time, or never. */
  readonly endedAt: Micros;
  /** Changes nothing. */
  readonly isRead: boolean;
  /** Leads to UNSEEN from every state. */
  readonly isUnobserved: boolean;
  /** Leads to the same state from every state. */
  readonly isReset: boolean;
  /** State that it must find, or `ANY`. */
  readonly needs: number;
  /** The resulting state, or the appended element. */
  readonly argument: number;
}

/** Every valid order must contain this step. Plain writes may be left over. */
export function isRequired(step: Step): boolean {
  return step.needs !== ANY && step.endedAt !== Number.POSITIVE_INFINITY;
}
