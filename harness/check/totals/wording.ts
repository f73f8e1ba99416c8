/** Names tables and totals, and says how they differ from what whole writes add up to. */
import type { RecordedTotals } from "../../record/totals.ts";
import { escapeControls } from "../../support/input/escape.ts";
import { counted, grouped } from "../shared/wording.ts";
import type { Finding } from "./findings.ts";
import type { Total } from "./steps.ts";
import { mainOf, type Table, unitOf } from "./tables.ts";

const LIST = new Intl.ListFormat("en-US");
/** A sentence names this many. The history has them all. */
const NAMED_MAX = 12;

/** As an `@allow` or an `@ignore` line takes it. */
export function typedName(name: string): string {
  const isBare = /^(?:[^\s\p{C},"'#[]|\[[^\]\p{C}#]*\])+$/u.test(name);
  if (isBare && !/^([-+\d.]|\/\/)/.test(name)) return name;
  const escaped = (control: string): string =>
    `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(name).replace(/\p{Cc}/gu, escaped);
}

export function listed(texts: readonly string[]): string {
  const more = texts.length - NAMED_MAX;
  return escapeControls(
    LIST.format(more > 1 ? [...texts.slice(0, NAMED_MAX), `${more} more`] : texts),
  );
}

export function signed(value: number): string {
  return `${value < 0 ? "" : "+"}${value.toLocaleString("en-US", { maximumFractionDigits: 6 })}`;
}

export function labelOf({ name, column = "" }: Pick<Total, "name" | "column">): string {
  return escapeControls(typedName(name + column));
}

/** `orders +1, accounts.balance +10`. */
export function describeSteps(tables: readonly Table[], recorded: RecordedTotals): string {
  const steps = tables.map((table) => {
    const total = mainOf(table, recorded);
    return total ? `${labelOf(total)} ${signed(unitOf(total, recorded))}` : labelOf(table);
  });
  return listed(steps).replace(/,? and /, ", ");
}

export function describeFinding(finding: Finding, { stores }: RecordedTotals): string {
  const { total, kind, expected } = finding;
  const { moved } = total;
  const label = labelOf(total);
  if (kind === "outage")
    return `${label} was wrong from one outage to the next, and a later error made up for it`;
  if (kind === "fall")
    return `${label} has lost at least ${counted(expected - moved, "row")} during the run, which no write deletes`;
  if (kind === "floor" && expected > 0)
    return `${label} has gained ${counted(moved, "row")}, but each of ${grouped(expected)} writes adds at least one`;
  if (kind === "floor") {
    const store = stores.find(({ read }) => read === total.read);
    const rows = store?.tables.find(({ name }) => name === total.name)?.rows ?? 0;
    return `${label} has lost ${grouped(-moved)} of its ${counted(rows, "row")}, which no write deletes`;
  }
  if (total.measure === "digest") return `${label} has other values than whole writes add up to`;
  if (total.measure === "weighted")
    return `${label} has its sum, but not in the rows that whole writes change`;
  const units = { rows: " rows", plain: " rows without an id", filled: " filled cells" };
  const unit = Object.entries(units).find(([measure]) => measure === total.measure)?.[1] ?? "";
  return `${label} has moved by ${signed(moved)}${unit}, but whole writes add up to ${signed(expected)}`;
}
