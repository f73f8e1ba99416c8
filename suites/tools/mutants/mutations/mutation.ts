export interface Edit {
  readonly file: string;
  /** Must occur in the file exactly once. */
  readonly find: string;
  readonly replace: string;
}

/**
 * A realistic bug. The program still builds with it, and without faults a pair still becomes duplex
 * and serves.
 */
export interface Mutation {
  /** The bug, as a code review would describe it. */
  readonly name: string;
  /** The rules it breaks; see docs/internals/protocol/README.md. */
  readonly rule: string;
  /** The profile or scenario to search with. Default: all of its level, in turns. */
  readonly only?: string;
  /** The edits must not overlap. */
  readonly edits: readonly Edit[];
  /** For a mutant that no random plan can catch: the reason, and the suite that does. */
  readonly beyondPlans?: { readonly why: string; readonly suite: string };
}
