/**
 * Compares one answer with a yardstick, and describes each difference. What is equal in all
 * references is required exactly. What varies among them keeps its floor.
 */
import type { ReadAnswer } from "../../record/request-details.ts";
import { counted } from "../shared/wording.ts";
import { CONTAINER, isRow, mentionsIn, ROWS } from "./answers.ts";
import { failedExitOf } from "./exit-status.ts";
import {
  COUNT,
  FILLED,
  IDS,
  isWithin,
  type Trait,
  timesIn,
  traitsOf,
  type Yardstick,
} from "./yardstick.ts";

export interface Difference {
  /** `missing`: a path or some rows. `copied`: further rows. `changed`: a value, or a new path. */
  readonly kind: "status" | "missing" | "changed" | "copied";
  readonly path: string;
  /** Such as "`$.lines` has 0 items". */
  readonly found: string;
  /** Such as "in 412 other writes it has 2". */
  readonly usual: string;
  /** For `copied`: how many whole writes the answer amounts to. */
  readonly copies?: number;
}

/** What applies to a read at every stage. */
export interface Terms {
  /** Whether the values at a path differ from write to write, at any stage. */
  varies(path: string): boolean;
  /** Whether every whole write has this value equally often, beside others that vary. */
  isConstant(path: string, value: Trait): boolean;
  ignores(path: string): boolean;
  /** Whether a write may gain or lose it through other writes or readings. */
  passesOn(path: string): boolean;
  /** A path as the user knows it. */
  label(path: string): string;
  /** What a row is called. */
  readonly noun: string;
}

interface Case extends Terms {
  readonly answer: ReadAnswer;
  readonly yardstick: Yardstick;
  /** How often the write itself had a trait before the first fault. */
  floorOf(path: string, trait: Trait): number;
}

type Contrast = Pick<Difference, "found" | "usual">;

const SHOWN_VALUES_MAX = 3;

function spelled(values: readonly (string | null)[]): string {
  const spell = (value: string | null): string => {
    if (value === null || value === CONTAINER) return value === null ? "empty" : "present";
    return /^(-?[\d.]+|true|false)$/.test(value) ? value : JSON.stringify(value);
  };
  const more = values.length > SHOWN_VALUES_MAX ? ", …" : "";
  return values.length === 0
    ? "missing"
    : values.slice(0, SHOWN_VALUES_MAX).map(spell).join(", ") + more;
}

function contrast(subject: string, found: string, usual: string, { yardstick }: Case): Contrast {
  const others = counted(yardstick.references.length, "other write");
  return { found: `${subject} ${found}`, usual: `in ${others} it ${usual}` };
}

function ofValues(path: string, given: Case): Contrast {
  const valuesIn = ({ values }: ReadAnswer): (string | null)[] =>
    values.flatMap((it) => (it.path === path ? [it.value] : []));
  const owner = given.yardstick.references.find((it) => timesIn(it, path, COUNT) > 0);
  const all = [valuesIn(given.answer), owner === undefined ? [] : valuesIn(owner)] as const;
  const isMany = all.some(({ length }) => length > SHOWN_VALUES_MAX);
  const [found = [], usual = []] = all.map((values, side) =>
    isMany ? values.filter((value) => !all[1 - side]?.includes(value)) : values,
  );
  const example = `is ${given.varies(path) ? "like " : ""}${spelled(usual)}`;
  return contrast(`\`${given.label(path)}\``, `is ${spelled(found)}`, example, given);
}

function ofCount(path: string, given: Case): Contrast {
  const { least, most } = given.yardstick.rangeOf(path, COUNT);
  const times = timesIn(given.answer, path, COUNT);
  const floor = given.floorOf(path, COUNT);
  const isOfRows = path.endsWith(ROWS);
  if (!isOfRows && times + most === 1) return ofValues(path, given);
  const subject = `\`${given.label(isOfRows ? path.slice(0, -ROWS.length) : path)}\``;
  const [verb, noun] = isOfRows ? ["has", given.noun] : ["occurs", "time"];
  const usual = `${verb} ${least === most ? least : `${least} to ${most}`}`;
  const text = contrast(subject, `${verb} ${counted(times, noun)}`, usual, given);
  return times < floor && times >= least
    ? { ...text, usual: `before the first fault it had ${floor}` }
    : text;
}

/** @param hasGrown there may be more of it than usual, so it only keeps its floor */
function hasOtherValues(path: string, given: Case, hasGrown: boolean): boolean {
  const { answer, yardstick } = given;
  const varies = given.varies(path);
  const isRequired = (trait: Trait): boolean =>
    trait.kind === "value"
      ? !varies || given.isConstant(path, trait)
      : ["filled", "ids", "sent"].includes(trait.kind);
  const lacks = (trait: Trait, least: number): boolean => timesIn(answer, path, trait) < least;
  if (lacks(FILLED, given.floorOf(path, FILLED))) return true;
  if (yardstick.commonAt(path).some((it) => isRequired(it) && lacks(it, it.least))) return true;
  if (hasGrown) return false;
  const isNever = (trait: Trait): boolean => yardstick.rangeOf(path, trait).most === 0;
  return [...(traitsOf(answer).get(path)?.values() ?? [])].some(
    (it) =>
      isNever(it) && (it.kind === "value" ? !varies : it.kind !== "sent" && it.kind !== "ids"),
  );
}

/** How many whole writes the ids in a text amount to. A text has no rows that could be counted. */
function copiesInText(path: string, { answer, yardstick }: Case): number {
  const { least, most } = yardstick.rangeOf(path, IDS);
  return least === 0 ? 1 : Math.floor(timesIn(answer, path, IDS) / most);
}

/** Whether the path is one of those that each write has for itself, as in an object with random keys. */
function isOwnPath(path: string, { yardstick }: Case): boolean {
  const parent = yardstick.paths.findLast((outer) => isWithin(path, outer)) ?? "";
  const isField = (it: string): boolean =>
    isWithin(it, parent) && /^(\.[\w-]+|\["(?:[^"\\]|\\.)*"\])$/.test(it.slice(parent.length));
  const own = yardstick.paths.filter(
    (it) => isField(it) && yardstick.rangeOf(it, COUNT).owners === 1,
  );
  return own.length > 1;
}

/** Undefined unless the path has more values than a whole write can have. */
function surplusAt(path: string, given: Case): Difference | undefined {
  const { answer, yardstick } = given;
  const { least, most } = yardstick.rangeOf(path, COUNT);
  const times = timesIn(answer, path, COUNT);
  // A number that varies has no known upper end, short of a whole second copy.
  if (times <= most || (least < most && times < 2 * most)) return undefined;
  const hasIdsAgain = (inner: string): boolean =>
    isWithin(inner, path) && timesIn(answer, inner, IDS) > yardstick.rangeOf(inner, IDS).most;
  const isCopy =
    path.endsWith(ROWS) ||
    (most > 0 && (isRow(path) || [...traitsOf(answer).keys()].some(hasIdsAgain)));
  const text = { path, ...ofCount(path, given) };
  return isCopy
    ? { kind: "copied", ...text, copies: most === 0 ? 1 : Math.floor(times / most) }
    : { kind: "changed", ...text };
}

/** Where each write has paths of its own, only its id counts. */
function ofOwnPaths(given: Case): readonly Difference[] {
  const { answer, yardstick } = given;
  const usual = Math.max(...yardstick.references.map(mentionsIn));
  const times = mentionsIn(answer);
  const isCompared = yardstick.paths.some((path) => yardstick.rangeOf(path, IDS).least > 0);
  if (times === usual || usual === 0 || isCompared) return [];
  if (yardstick.references.some((it) => mentionsIn(it) !== usual)) return [];
  if (answer.values.some(({ path, ids }) => ids && given.ignores(path))) return [];
  const found = `has the id ${counted(times, "time")}`;
  const text = contrast("the reply", found, `has it ${counted(usual, "time")}`, given);
  const copies = Math.floor(times / usual);
  return [{ kind: times < usual ? "missing" : "copied", path: "", ...text, copies }];
}

function ofStatus(given: Case): Difference {
  const statuses = [given.answer.status, ...given.yardstick.statuses];
  const isOfExit = statuses.some((it) => failedExitOf(it) !== undefined);
  const [own, ...others] = isOfExit ? statuses.map((it) => failedExitOf(it) ?? 0) : statuses;
  const subject = isOfExit ? "the exit status" : "the status";
  const text = contrast(subject, `is ${own}`, `is ${others.join(" or ")}`, given);
  return { kind: "status", path: `${given.answer.status}`, ...text };
}

/** One for each outermost path that differs. */
export function differencesOf(
  answer: ReadAnswer,
  yardstick: Yardstick,
  terms: Terms,
  floorOf: Case["floorOf"] = () => 0,
): readonly Difference[] {
  const given = { ...terms, answer, yardstick, floorOf };
  if (!yardstick.statuses.has(answer.status)) return [ofStatus(given)];
  const found: Difference[] = [];
  const closed: string[] = [];
  const isNew = (path: string): boolean => yardstick.rangeOf(path, COUNT).most === 0;
  for (const path of [...yardstick.paths, ...[...traitsOf(answer).keys()].filter(isNew).sort()]) {
    if (terms.ignores(path) || closed.some((outer) => isWithin(path, outer))) continue;
    const hasGrown =
      terms.passesOn(path) || found.some((it) => it.kind === "copied" && isWithin(path, it.path));
    // Further rows bring paths of their own, and add to each sum.
    if (isNew(path) ? hasGrown || isOwnPath(path, given) : hasGrown && path.endsWith(".sum()"))
      continue;
    const least = Math.max(yardstick.rangeOf(path, COUNT).least, floorOf(path, COUNT));
    const surplus = hasGrown ? undefined : surplusAt(path, given);
    const copies = hasGrown ? 1 : copiesInText(path, given);
    if (timesIn(answer, path, COUNT) < least)
      found.push({ kind: "missing", path, ...ofCount(path, given) });
    else if (surplus !== undefined) found.push(surplus);
    else if (copies > 1) found.push({ kind: "copied", path, ...ofValues(path, given), copies });
    else if (hasOtherValues(path, given, hasGrown))
      found.push({ kind: "changed", path, ...ofValues(path, given) });
    if (found.at(-1)?.path === path && found.at(-1)?.kind !== "copied") closed.push(path);
  }
  return found.length > 0 ? found : ofOwnPaths(given);
}
