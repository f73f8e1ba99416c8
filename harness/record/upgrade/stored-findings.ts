/**
 * What a stored verdict says of a read-back that the door has dropped (requests.ts). A new verdict
 * of that run takes these checks and figures over, and computes the others again.
 */
import * as v from "valibot";
import type { Fields } from "../parse.ts";
import type { CheckResult, VerdictDocument } from "../types.ts";
import { verdictSchema } from "../verdict-file.ts";

/** Without a stored result, these are `unknown`. */
const REQUIRED_CHECKS: readonly string[] = ["durability", "consistent-prefix", "split-brain"];
/** The checks that a request file adds. Its reads decided which of them a run had. */
const FILE_CHECKS: readonly string[] = [
  "atomicity",
  "duplicates",
  "consistency",
  "reads",
  "retries",
];
const DATA_CHECKS: readonly string[] = [...REQUIRED_CHECKS, ...FILE_CHECKS, "mirror"];
/** The one failure of `recovery` that rested on the read-back. */
const ALL_LOST = /writes acknowledged after the last fault were lost/;

const findingsSchema = v.pick(v.object(verdictSchema.entries), [
  "checks",
  "notJudged",
  "lost",
  "halfDoneWrites",
  "stories",
  "requestFile",
  "failovers",
  "dr",
  "splitBrain",
  "system",
  "vms",
]);

type Findings = Pick<VerdictDocument, keyof typeof findingsSchema.entries>;
type Figures = Omit<Findings, "checks" | "notJudged" | "vms">;

/** The result of a data check whose evidence was dropped. */
export function uncheckable(name: string, advice: string): CheckResult {
  const why = `Faultline 0.13.0 or earlier recorded this read-back, which cannot be checked again: ${advice}`;
  return { name, verdict: "unknown", why };
}

function restsOnReadBack({ name, why }: Pick<CheckResult, "name" | "why">): boolean {
  return DATA_CHECKS.includes(name) || (name === "recovery" && ALL_LOST.test(why));
}

function unknownFor(name: string): CheckResult {
  return uncheckable(name, "verdict.json has no result to take over, so repeat the run");
}

export class StoredFindings {
  /** Null if the run has no verdict, or a damaged one. */
  readonly #stored: Findings | null;

  /** @param verdict in today's format */
  constructor(verdict: Fields | null) {
    const parsed = v.safeParse(findingsSchema, verdict);
    this.#stored = parsed.success ? parsed.output : null;
  }

  /**
   * Replaces the checks that rest on the read-back.
   * @param vm set for one of several VMs
   */
  checksIn(computed: readonly CheckResult[], vm?: string): readonly CheckResult[] {
    const { checks: stored = [], notJudged = [] } = this.#stored ?? {};
    const isSound = this.#ofVm(vm)?.verdict === "pass";
    const skipped = notJudged.map((it) => ({ ...it, verdict: "pass", isSkipped: true }) as const);
    const taken: readonly CheckResult[] = [...stored, ...skipped].filter(restsOnReadBack);
    const isReplaced = (name: string): boolean =>
      FILE_CHECKS.includes(name) || taken.some((check) => check.name === name);
    const checks: CheckResult[] = computed
      .filter(({ name }) => !isReplaced(name))
      .map((it) => (REQUIRED_CHECKS.includes(it.name) && !it.isSkipped ? unknownFor(it.name) : it));
    for (const check of taken) {
      const earlier = new Set(stored.slice(0, stored.indexOf(check)).map(({ name }) => name));
      const last = checks.findLastIndex(({ name }) => check.isSkipped ?? earlier.has(name));
      checks.splice(last + 1, 0, {
        ...check,
        ...(isSound && { verdict: "pass" }),
        isTakenOver: true,
      });
    }
    return taken.length > 0 ? checks : [...checks, ...["atomicity", "duplicates"].map(unknownFor)];
  }

  /**
   * Replaces the figures, stories and remarks that rest on the read-back.
   * @param vm set for one of several VMs
   */
  figuresIn<Run extends Figures>(computed: Run, vm?: string): Run {
    if (this.#stored === null) return computed;
    const { lost, halfDoneWrites, stories, requestFile, failovers, dr, splitBrain } = this.#stored;
    const { notes, warnings } = this.#stored.system ?? {};
    const { system } = computed;
    const figures = Object.entries({
      lost: this.#ofVm(vm)?.lost ?? lost,
      halfDoneWrites,
      stories,
      requestFile,
      splitBrain,
      failovers: computed.failovers && failovers,
      dr: computed.dr && dr && { ...computed.dr, promotions: dr.promotions },
      system: system && { ...system, ...(notes && { notes }), ...(warnings && { warnings }) },
    });
    return { ...computed, ...Object.fromEntries(figures.filter(([, it]) => it !== undefined)) };
  }

  #ofVm(name: string | undefined): NonNullable<Findings["vms"]>[number] | undefined {
    return this.#stored?.vms?.find(({ vm }) => vm === name);
  }
}
