/** Compares one reply with a yardstick, and describes each difference. */

import type { ReadAnswer } from "../../record/request-details.ts";
import { counted } from "../shared/wording.ts";
import { CONTAINER, mentionsIn, ROWS } from "./answers.ts";
import { copiesAt } from "./copies.ts";
import { failedExitOf } from "./exit-status.ts";
import {
  COUNT,
  IDS,
  isWithin,
  type Range,
  timesIn,
  traitsOf,
  type Yardstick,
} from "./yardstick.ts";

export interface Difference {
  /**
   * `missing`: a path or some rows. `changed`: an id or a value that the write had sent. `stage`: a
   * value that other writes only pass through. `other` is no damage.
   */
  readonly kind: "status" | "missing" | "emptied" | "changed" | "stage" | "copied" | "other";
  readonly path: string;
  /** Such as "`$.lines` has 0 items". */
  readonly found: string;
  /** Such as "in 412 other writes it has 2". */
  readonly usual: string;
  /** For `copied`: how many whole writes the reply amounts to. */
  readonly copies?: number;
}

/** Equal for replies that differ in the same way. */
export function keyOf({ kind, path }: Difference): string {
  return `${kind} ${path}`;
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

function contrast(
  subject: string,
  found: string,
  usual: string,
  { references }: Yardstick,
): Contrast {
  const others = counted(references.length, "other write");
  return { found: `${subject} ${found}`, usual: `in ${others} it ${usual}` };
}

function ofValues(answer: ReadAnswer, path: string, yardstick: Yardstick): Contrast {
  const valuesIn = ({ values }: ReadAnswer): (string | null)[] =>
    values.flatMap((it) => (it.path === path ? [it.value] : []));
  const owner = yardstick.references.find((it) => timesIn(it, path, COUNT) > 0);
  const all = [valuesIn(answer), owner === undefined ? [] : valuesIn(owner)] as const;
  const isMany = all.some(({ length }) => length > SHOWN_VALUES_MAX);
  const [found = [], usual = []] = all.map((values, side) =>
    isMany ? values.filter((value) => !all[1 - side]?.includes(value)) : values,
  );
  const isExample = !yardstick.isConstant(path);
  const example = `is ${isExample ? "like " : ""}${spelled(usual)}`;
  return contrast(`\`${path}\``, `is ${spelled(found)}`, example, yardstick);
}

function ofCount(answer: ReadAnswer, path: string, yardstick: Yardstick): Contrast {
  const { least, most } = yardstick.rangeOf(path, COUNT);
  const times = timesIn(answer, path, COUNT);
  const usual = least === most ? `${least}` : `${least} to ${most}`;
  if (path.endsWith(ROWS)) {
    const subject = `\`${path.slice(0, -ROWS.length)}\``;
    return contrast(subject, `has ${counted(times, "item")}`, `has ${usual}`, yardstick);
  }
  if (times === 0 && most === 1) return ofValues(answer, path, yardstick);
  const found = `occurs ${counted(times, "time")}`;
  return contrast(`\`${path}\``, found, `occurs ${usual}`, yardstick);
}

/** A number that varies among the references requires only that there is some. */
function isShort(times: number, { least, most }: Range): boolean {
  return times < (least === most ? least : Math.min(least, 1));
}

function lackAt(answer: ReadAnswer, path: string, yardstick: Yardstick): Difference | undefined {
  const lacking = yardstick
    .commonAt(path)
    .filter((trait) => trait.kind !== "value" && isShort(timesIn(answer, path, trait), trait))
    .map(({ kind }) => kind);
  if (lacking.length === 0) return undefined;
  if (lacking.includes("count"))
    return { kind: "missing", path, ...ofCount(answer, path, yardstick) };
  const kind = lacking.includes("filled") ? "emptied" : "changed";
  return { kind, path, ...ofValues(answer, path, yardstick) };
}

/** Where each write has paths of its own, as in an object with random keys, only its id counts. */
function ofOwnPaths(answer: ReadAnswer, yardstick: Yardstick): readonly Difference[] {
  const [first] = yardstick.references;
  const isCompared = yardstick.paths.some((path) => yardstick.rangeOf(path, IDS).least > 0);
  const usual = first === undefined ? 0 : mentionsIn(first);
  const times = mentionsIn(answer);
  if (isCompared || usual === 0 || times === usual) return [];
  if (yardstick.references.some((it) => mentionsIn(it) !== usual)) return [];
  if (answer.values.some(({ path, ids }) => ids && yardstick.ignores(path))) return [];
  const found = `has the id ${counted(times, "time")}`;
  const text = contrast("the reply", found, `has it ${counted(usual, "time")}`, yardstick);
  const copies = Math.ceil(times / usual);
  return [
    times < usual
      ? { kind: "missing", path: "", ...text }
      : { kind: "copied", path: "", ...text, copies },
  ];
}

/**
 * One for each outermost path that differs.
 * @param echo how often the reply for an absent write has the id
 */
export function differencesOf(
  answer: ReadAnswer,
  yardstick: Yardstick,
  echo: number,
): readonly Difference[] {
  if (yardstick.references.length === 0) return [];
  if (!yardstick.statuses.has(answer.status)) {
    const statuses = [answer.status, ...yardstick.statuses];
    const isOfExit = statuses.some((it) => failedExitOf(it) !== undefined);
    const [own, ...others] = isOfExit ? statuses.map((it) => failedExitOf(it) ?? 0) : statuses;
    const subject = isOfExit ? "the exit status" : "the status";
    const text = contrast(subject, `is ${own}`, `is ${others.join(" or ")}`, yardstick);
    return [{ kind: "status", path: `${answer.status}`, ...text }];
  }
  const found: Difference[] = [];
  const isKnown = (path: string): boolean =>
    found.some((it) => it.kind !== "other" && isWithin(path, it.path));
  const grown: string[] = [];
  for (const path of yardstick.paths) {
    if (isKnown(path)) continue;
    const lack = lackAt(answer, path, yardstick);
    const hasGrown = timesIn(answer, path, COUNT) > yardstick.rangeOf(path, COUNT).most;
    const isOuter = !grown.some((outer) => isWithin(path, outer));
    const copies = isOuter ? copiesAt(answer, path, yardstick, echo) : undefined;
    if (hasGrown) grown.push(path);
    if (copies !== undefined) {
      const text = (hasGrown ? ofCount : ofValues)(answer, path, yardstick);
      found.push({ kind: "copied", path, ...text, copies });
    } else if (lack !== undefined) found.push(lack);
    else if (hasGrown && isOuter)
      found.push({ kind: "other", path, ...ofCount(answer, path, yardstick) });
  }
  for (const path of traitsOf(answer).keys()) {
    const isChanged = yardstick.keptAtOptional(path).some((it) => timesIn(answer, path, it) === 0);
    if (isChanged && !isKnown(path))
      found.push({ kind: "changed", path, ...ofValues(answer, path, yardstick) });
  }
  for (const { path, value } of yardstick.unusualIn(answer)) {
    const kind = yardstick.hasPassed(path, value) ? "stage" : "other";
    const isListed = kind === "other" && found.some((it) => isWithin(path, it.path));
    if (!isKnown(path) && !isListed)
      found.push({ kind, path, ...ofValues(answer, path, yardstick) });
  }
  return [...found, ...ofOwnPaths(answer, yardstick)];
}

export function isDamage({ kind }: Difference): boolean {
  return kind !== "other";
}
