/** Says in plain words what a run's incidents were, and what kind of bug usually causes that. */
import { counted } from "../wording.ts";
import type { Incident } from "./incidents.ts";

/** In order of precedence: a bug also causes incidents that look like the kinds after its own. */
const CAUSES: Readonly<Record<Incident["kind"], string>> = {
  unsynced:
    "a missing fsync, of the log or of its folder. Every power loss took more than the last few writes",
  unreplicated:
    "the primary acknowledges writes before they are replicated, as an asynchronous system does by design. Its successor did not have them",
  "torn-record":
    "recovery leaves a torn record in the log, and the next recovery stops there. The loss begins with the first writes after an earlier power loss",
  "unsynced-folder":
    "a missing fsync of a folder or of a new file, or syncing on a timer. Other power losses took nothing",
  "in-memory":
    "acknowledged writes were only in memory, or recovery discards them. The processes were killed, but the disks kept their power",
  "early-ack":
    "the system acknowledges writes before they are on disk. Only the last few were lost",
  "write-error": "a write error is ignored. The disks were failing when these were acknowledged",
  damage: "damage to one node's data spreads to the other copies",
  unstored:
    "the application acknowledges a write although it could not store it. These were acknowledged during the fault",
  dropped: "recovery or compaction drops a stretch of the log. Later writes survived",
  single:
    "a rare bug in the write path. Only single writes are gone, and their neighbours survived",
  deposed: "a deposed primary serves reads. Its successor had already acknowledged newer values",
  "wall-clock": "a lease on the wall clock. A node served stale reads while a clock was wrong",
  duplicate:
    "a retry is applied twice. An unacknowledged write was seen, overwritten, and then seen again: a duplicate",
  stale: "a node serves reads before it has applied what the cluster acknowledged",
};

/** The first incident of the kind that explains most of them. */
export function leadingIncident(incidents: readonly Incident[]): Incident | undefined {
  const kinds = Object.keys(CAUSES);
  const countOf = (kind: string): number => incidents.filter((it) => it.kind === kind).length;
  const most = Math.max(...kinds.map(countOf));
  // Precedence decides between kinds that are about as common.
  const kind = kinds.find((it) => 3 * countOf(it) >= most && countOf(it) > 0);
  return incidents.find((it) => it.kind === kind);
}

/** Empty if there is no incident. */
export function describeIncidents(incidents: readonly Incident[]): string {
  const incident = leadingIncident(incidents);
  if (incident === undefined) return "";
  const { kind, operations, from, to, fault } = incident;
  const seconds = (at: number): string => (at / 1e6).toFixed(2);
  const when = `${from === to ? "" : `${seconds(from)} to `}${seconds(to)} s`;
  const node = operations[0]?.node === undefined ? "" : ` by node ${operations[0].node}`;
  const what =
    operations[0]?.f === "read"
      ? `${counted(operations.length, "read")} of an old value, served${node} at ${when}`
      : `${counted(operations.length, "lost write")}, acknowledged${node} at ${when}`;
  const near =
    fault === undefined
      ? "with no fault active"
      : `around ${fault.fault} of ${fault.target} at ${seconds(fault.at)} s`;
  const alike = incidents.filter((it) => it.kind === kind).length;
  const share = incidents.length === 1 ? "" : ` ${alike} of ${incidents.length} incidents fit.`;
  return `Likely cause: ${CAUSES[kind]}. Seen: ${what}, ${near}.${share}`;
}
