/**
 * Reduces a request file's proof to what it will require of each write, so that the proofs on two
 * starts of an application can be compared.
 */
import { Yardstick } from "../../../harness/check/requests/yardstick.ts";
import { stepOf } from "../../../harness/check/totals/steps.ts";
import { tablesIn } from "../../../harness/check/totals/tables.ts";
import type { ReadDescription } from "../../../harness/record/request-details.ts";
import type { RecordedTotals } from "../../../harness/record/totals.ts";

/** It may hold secrets. */
export interface ProofOutline {
  /** The values of each requirement, by its name. A name has none of the application's values. */
  readonly requirements: Readonly<Record<string, readonly string[]>>;
  /** The words that the setup has generated, and the keys that it has received. */
  readonly ofSetup: readonly string[];
}

type Requirement = readonly [string, readonly string[]];

const RANDOM_KEY_LENGTH_MIN = 8;
const KEY_NAME = /(^|[_-])(id|pk)$|I[Dd]$/;

export function outlineOf(
  reads: readonly ReadDescription[],
  totals: RecordedTotals | undefined,
  setup: { readonly generated: readonly string[]; readonly received: readonly string[] },
): ProofOutline {
  const ofTotals = totals === undefined ? [] : requiredOfTotals(totals, reads);
  return {
    requirements: Object.fromEntries([...reads.flatMap(requiredOfRead), ...ofTotals]),
    ofSetup: [...new Set([...setup.generated.flatMap(wordsOf), ...setup.received.flatMap(keysIn)])],
  };
}

function wordsOf(text: string): readonly string[] {
  return text.split(/([^\w-]+)/);
}

/** A reply also has settings, such as a currency or a tax rate, which a restart must not change. */
function keysIn(reply: string): readonly string[] {
  const words = wordsOf(reply);
  const isKey = (word: string, index: number): boolean =>
    word.length >= RANDOM_KEY_LENGTH_MIN ||
    KEY_NAME.test(words[index - 2] ?? "") ||
    words[index - 1]?.endsWith("/") === true;
  return words.filter((word, index) => /\d/.test(word) && isKey(word, index));
}

/** Stage 0 is left out, since it describes a write that was never made. */
function requiredOfRead({ name, by, proof }: ReadDescription): readonly Requirement[] {
  const ofStages = proof.stages.slice(1).flatMap((answers, index): readonly Requirement[] => {
    const yardstick = new Yardstick(answers);
    const where = `${name} after request ${index + 1}`;
    const ofPaths = yardstick.paths.map((path): Requirement => {
      const traits = yardstick.commonAt(path);
      const values = traits.map(({ kind, least, text = "" }) => `${kind} ${least} ${text}`);
      return [`${path} in ${where}`, values.sort()];
    });
    return [...ofPaths, [`the status of ${where}`, [...yardstick.statuses].map(String).sort()]];
  });
  return [...ofStages, [name, [by]]];
}

/** The rows that hold an id are compared by their values, so only their number is needed here. */
function requiredOfTotals(
  totals: RecordedTotals,
  reads: readonly ReadDescription[],
): readonly Requirement[] {
  const stages = Array.from({ length: totals.requestCount }, (_, index) => index + 1);
  return tablesIn(totals, reads).flatMap(({ name, read, exact, isById, isUneven }) => {
    const steps = exact
      .filter(({ measure }) => !isById || measure === "rows")
      .map((total): Requirement => {
        const moves = stages.map((stage) => stepOf(total, stage));
        const values = moves.some(Boolean) ? moves.map((move) => move.toPrecision(10)) : [];
        return [`${name}${total.column ?? ""} (${total.measure}) in ${read.name}`, values];
      });
    return [...steps, [`${name} in ${read.name}`, isUneven ? ["grows"] : []] as const];
  });
}

/** The name of a requirement in which two proofs differ. Each may have the keys of its own setup. */
export function differenceOf(first: ProofOutline, second: ProofOutline): string | undefined {
  const isKey = (word: string, other: string): boolean =>
    first.ofSetup.includes(word) &&
    second.ofSetup.includes(other) &&
    !(second.ofSetup.includes(word) && first.ofSetup.includes(other));
  const isAlike = (name: string): boolean => {
    const [words = [], others = []] = [first, second].map(({ requirements }) =>
      wordsOf((requirements[name] ?? []).join("\n")),
    );
    return (
      words.length === others.length &&
      words.every((word, index) => word === others[index] || isKey(word, others[index] ?? ""))
    );
  };
  return Object.keys({ ...first.requirements, ...second.requirements }).find((it) => !isAlike(it));
}
