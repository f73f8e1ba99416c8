import type { Micros } from "../../record/types.ts";
import type { Operation } from "../operations.ts";

/** Stands for every state that no operation observed. */
export const UNSEEN = -1;
/** In place of a state that a step needs. */
export const ANY = -2;
/** In place of the state after a step that cannot come here. */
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
