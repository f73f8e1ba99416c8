/** What `RuleWatch` needs to know of the simulated pair. */
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import type { Micros } from "../../../record/types.ts";
import type { RuleName } from "./rules.ts";
import type { ObservedHost } from "./watched.ts";

export interface RuleWatchOptions {
  readonly now: () => Micros;
  /** In host order. */
  readonly hosts: () => readonly ObservedHost[];
  readonly record: (service: string) => QuorumRecord | null;
  /** The longest that a step of the protocol may take. Unit: microseconds. */
  readonly stepUs: Micros;
  /** The failure timeout, if the plan sets one. */
  readonly silenceUs?: Micros;
  /** A fault has flipped a bit of the VM's memory, so the two hosts' results may differ. */
  readonly mayFlip: () => boolean;
  /** The policy allows a split brain, which another check measures. */
  readonly maySplit: boolean;
  /** Lockstep output needs matching results from both machines. */
  readonly isCompared: boolean;
  /** The guest reads its disk as it runs, and gets no blocks at its boot. */
  readonly readsDisk?: boolean | undefined;
  readonly violated: (name: RuleName, detail: string) => void;
}
