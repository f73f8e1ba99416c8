/** Names totals, and says how many writes they have. */
import { escapeControls } from "../../support/input/escape.ts";
import { counted } from "../shared/wording.ts";
import type { Total } from "./behaviour.ts";
import type { Finding } from "./findings.ts";

const LIST = new Intl.ListFormat("en-US");
/** A sentence names this many totals. The history has them all. */
const NAMED_MAX = 12;

export function numberText(value: number): string {
  return value.toLocaleString("en-US", { maximumFractionDigits: 6 });
}

/** As an `@allow` line takes it. */
export function typedName(name: string): string {
  if (/^[^\s\p{C},"'#]+$/u.test(name) && !/^([-+\d.]|\/\/)|\[[^\]]*$/.test(name)) return name;
  const escaped = (control: string): string =>
    `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(name).replace(/\p{Cc}/gu, escaped);
}

/** @param all tells whether another read has a total of that name */
export function labelOf({ name, read }: Total, all: readonly Total[]): string {
  const isShared = all.some((other) => other.name === name && other.read !== read);
  return escapeControls(`${typedName(name)}${isShared ? ` of "${read}"` : ""}`);
}

export function listed(texts: readonly string[]): string {
  const more = texts.length - NAMED_MAX;
  return LIST.format(more > 1 ? [...texts.slice(0, NAMED_MAX), `${more} more`] : texts);
}

export function namesOf(some: readonly Total[], all: readonly Total[]): string {
  return listed(some.map((total) => labelOf(total, all)));
}

/** `wp_posts has 312 writes, and wp_postmeta 303`. */
export function describeAmounts(findings: readonly Finding[], all: readonly Total[]): string {
  const amounts = [...new Set(findings.map(({ writes }) => writes))].sort((a, b) => b - a);
  const clauses = amounts.map((amount, index) => {
    const alike = findings.filter(({ writes }) => writes === amount).map(({ total }) => total);
    const shown = Number(amount.toFixed(2));
    if (index > 0) return `${namesOf(alike, all)} ${numberText(shown)}`;
    return `${namesOf(alike, all)} ${alike.length === 1 ? "has" : "have"} ${counted(shown, "write")}`;
  });
  return clauses.length === 2 ? clauses.join(", and ") : listed(clauses);
}

/** `orders +1, lines +2`. */
export function describeSteps(totals: readonly Total[], all: readonly Total[]): string {
  const steps = totals.map((total) => `${labelOf(total, all)} ${signed(total.step ?? 0)}`);
  return steps.join(", ");
}

export function signed(value: number): string {
  return `${value < 0 ? "" : "+"}${numberText(value)}`;
}

/** One clause for each reason. */
export function describeReasons(
  found: readonly { readonly total: Total; readonly why: string }[],
  all: readonly Total[],
): string {
  const reasons = [...new Set(found.map(({ why }) => why))];
  const clauses = reasons.map((reason) => {
    const own = found.filter(({ why }) => why === reason).map(({ total }) => total);
    return `${namesOf(own, all)} (${reason})`;
  });
  return clauses.join("; ");
}
