/**
 * Describes a run's incidents, which are groups of lost writes or stale reads close in time. The
 * text gives first what was seen, and then any likely cause.
 */
import { counted } from "../shared/wording.ts";
import { type Incident, leadingIncident, nameOfFault, secondsOf } from "./incidents.ts";

/** Empty if there is no incident. */
export function describeIncidents(incidents: readonly Incident[]): string {
  const incident = leadingIncident(incidents);
  if (incident === undefined) return "";
  const { cause, facts } = incident;
  const among = incidents.length === 1 ? "" : `, in one of ${incidents.length} incidents`;
  const seen = [`Seen${among}: ${anomalyOf(incident)}, ${relationToFault(incident)}.`, ...facts];
  if (cause === null) return seen.join(" ");
  const alike = incidents.filter((other) => other.cause?.kind === cause.kind).length;
  const share = incidents.length === 1 ? [] : [`That fits ${alike} of the incidents.`];
  return [...seen, `Likely cause: ${cause.text}.`, ...share].join(" ");
}

function anomalyOf({ operations, from, to }: Incident): string {
  const nodes = new Set(operations.map(({ node }) => node));
  const [node] = nodes;
  const by = nodes.size === 1 && node !== undefined ? ` by node ${node}` : "";
  const isInstant = secondsOf(from) === secondsOf(to);
  const when = isInstant ? `at ${secondsOf(from)}` : `from ${secondsOf(from)} to ${secondsOf(to)}`;
  return operations[0]?.f === "read"
    ? `${counted(operations.length, "read")} of an old value, served${by} ${when}`
    : `${counted(operations.length, "lost write")}, acknowledged${by} ${when}`;
}

function relationToFault({ from, to, fault }: Incident): string {
  if (fault === undefined) return "with no fault active";
  if (to < fault.at) return `before ${nameOfFault(fault)}`;
  if (from > fault.until) return `after ${nameOfFault(fault)}`;
  const isInside = from >= fault.at && to <= fault.until;
  return `${isInside ? "during" : "around"} ${nameOfFault(fault)}`;
}
