export interface Edit {
  readonly file: string;
  /** Stands in the file exactly once. */
  readonly find: string;
  readonly replace: string;
}

/** A real mistake of this field. The program still builds with it, and a calm pair still becomes duplex and serves. */
export interface Mutation {
  /** What the program does, as a reviewer of it would say. */
  readonly name: string;
  /** The rules it breaks; see docs/internals/protocol/README.md. */
  readonly rule: string;
  /** The profile or scenario to search with. Default: all of its level, in turns. */
  readonly only?: string;
  /** No two of the same place. */
  readonly edits: readonly Edit[];
  /** No random plan can tell it from the correct program: this suite does. */
  readonly beyondPlans?: { readonly why: string; readonly suite: string };
}
