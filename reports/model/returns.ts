/** Says for a whole run when its redundancy returned, or when a compose file's services did. */
import { usesServices } from "../../harness/record/beds.ts";
import type { Recovery, VerdictDocument } from "../../harness/record/types.ts";
import type { Fact } from "./fact.ts";
import { failoverViews } from "./failovers.ts";
import { figuresOf } from "./figures.ts";
import { counted, formatMs, whole } from "./format.ts";
import { recoveryView } from "./recovery.ts";

/** @param fact of the fault with the longest downtime. Any other than those two stays as it is */
export function returnOf(document: VerdictDocument, fact: Fact): Fact {
  return returnsInSeries(document, fact) ?? slowestReturn(document, fact) ?? fact;
}

function returnsInSeries(document: VerdictDocument, { label }: Fact): Fact | null {
  const views = failoverViews(document);
  const times = views.flatMap(({ recovery }) => recovery?.redundantMs || []);
  if (label !== "redundancy" || times.length === 0) return null;
  const open = views.filter(({ recovery }) => recovery?.redundantMs === null);
  const restored = `restored ${times.length === 1 ? "once" : counted(times.length, "time")}`;
  const detail = `after at most ${formatMs(Math.max(...times))}`;
  const [first] = open;
  if (first === undefined) return { label, value: restored, detail };
  // A series that converges without redundancy has left its last fault in force.
  const isLeft =
    first.number === document.failovers?.planned &&
    document.checks.some(({ name, verdict }) => name === "convergence" && verdict === "pass");
  const left = first.fault === "kill-host" ? "the last host stays down" : "the last fault stays";
  const rest = isLeft
    ? left
    : `not after failover ${open.map(({ number }) => whole(number)).join(", ")}`;
  return { label, value: `${restored}; ${rest}`, detail: `restored ${detail}` };
}

/** The same fact of the fault after which redundancy took longest, if that is another fault. */
function slowestReturn(document: VerdictDocument, { label }: Fact): Fact | null {
  if (label !== "redundancy" && label !== "services") return null;
  const { worst, redundancyMs } = figuresOf(document);
  const isSlowest = ({ redundantMs }: Recovery): boolean =>
    (redundantMs ?? Infinity) === redundancyMs;
  const slowest = document.recovery.find(isSlowest);
  if (worst === null || slowest === undefined || isSlowest(worst)) return null;
  const { fault, facts } = recoveryView(slowest, usesServices(document.bed), false);
  const fact = facts.find((other) => other.label === label);
  if (fact === undefined) return null;
  return { ...fact, detail: fact.detail === undefined ? fault : `${fault}; ${fact.detail}` };
}
