/**
 * The invariants on the metadata page, a host's persisted protocol state (like DRBD's metadata).
 * rule-watch.ts calls them in the simulator. A page holds:
 * - `right`: what the host may do without its peer. rights.ts explains the values.
 * - `copy`: the state of its copy of the disk.
 * - `gen`: its generation, like DRBD's current UUID.
 * - `arbiter`: the quorum service that it registered with.
 *
 * Rule numbers such as D11 refer to docs/internals/protocol/sessions.md.
 */
import type { Page } from "../../../../node/core/disk/page.ts";
import type { Finding, HostView, PairView } from "./view.ts";

/**
 * lineage: while both hosts are paired, their pages have the same generation. The exception is a
 * transition that only one host has persisted: one page is `open`, the other `ceded`, and one
 * generation is the parent of the other (D11 to D14).
 */
export function lineage({ hosts }: PairView): Finding {
  if (hosts.some(({ isUntrusted }) => isUntrusted)) return null;
  const [low, high] = hosts.map(({ image }) => image.page());
  if (!isPaired(low) || !isPaired(high) || low.gen?.id === high.gen?.id) return null;
  const [open, ceded] = low.right === "ceded" ? [high, low] : [low, high];
  const isOneStepApart = open.gen?.id === ceded.parent?.id || open.parent?.id === ceded.gen?.id;
  if (open.right === "open" && ceded.right === "ceded" && isOneStepApart) return null;
  return `the hosts persisted different generations: ${low.right} in ${low.gen?.n} and ${high.right} in ${high.gen?.n}`;
}

function isPaired(page: Page | null | undefined): page is Page {
  return page?.right === "open" || page?.right === "elected" || page?.right === "ceded";
}

/**
 * single-arbiter: both hosts of a generation use the same quorum service. Otherwise each could get
 * a grant from a different one.
 */
export function singleArbiter({ hosts }: PairView): Finding {
  if (hosts.some(({ isUntrusted }) => isUntrusted)) return null;
  const [low, high] = hosts.map(({ image }) => image.page());
  if (low?.right !== "open" || high?.right !== "open" || low.gen?.id !== high.gen?.id) return null;
  const one = low.arbiter;
  const other = high.arbiter;
  if (one?.service === other?.service && one?.instance === other?.instance) return null;
  return `one generation has two quorum services: ${one?.service ?? "none"} and ${other?.service ?? "none"}`;
}

/**
 * counter-monotone: the quorum record's counter in a host's page never decreases for the same
 * service instance. A lower counter means that the service's store was restored from a backup.
 * @param before the host's previous page; null if it had none
 */
export function counterMonotone(name: string, before: Page | null, after: Page | null): Finding {
  const old = before?.arbiter;
  const now = after?.arbiter;
  if (old === null || old === undefined || now === null || now === undefined) return null;
  if (old.service !== now.service || old.instance !== now.instance) return null;
  if (now.counter >= old.counter) return null;
  return `${name} acts on record ${now.counter} of ${now.service} after record ${old.counter}`;
}

/**
 * stale-never-boots: a host holds a running VM, even a suspended one, only on an up-to-date copy.
 * A VM that has left its host's disk for the peer's is covered by intake-has-right.
 */
export function staleNeverBoots({ name, peek, image }: HostView): Finding {
  if (peek?.isDetached === true) return null;
  const copy = image.page()?.copy;
  if (peek?.running !== true || copy === undefined || copy === "in-sync" || copy === "ahead")
    return null;
  return `${name} runs the VM on a copy that is ${copy}`;
}
