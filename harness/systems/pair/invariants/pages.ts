/**
 * The invariants on durable pages: lineage, single-arbiter, counter-monotone and stale-never-boots.
 */
import type { Page } from "../../../../node/core/disk/page.ts";
import type { Finding, HostView, PairView } from "./view.ts";

/** Unless a host is standalone, the generations are equal or one step apart (D11 to D14). */
export function lineage({ hosts }: PairView): Finding {
  if (hosts.some(({ isUntrusted }) => isUntrusted)) return null;
  const [low, high] = hosts.map(({ image }) => image.page());
  if (!isJoint(low) || !isJoint(high) || low.gen?.id === high.gen?.id) return null;
  const [open, ceded] = low.right === "ceded" ? [high, low] : [low, high];
  const isStep = open.gen?.id === ceded.parent?.id || open.parent?.id === ceded.gen?.id;
  if (open.right === "open" && ceded.right === "ceded" && isStep) return null;
  return `the hosts persisted different generations: ${low.right} in ${low.gen?.n} and ${high.right} in ${high.gen?.n}`;
}

function isJoint(page: Page | null | undefined): page is Page {
  return page?.right === "open" || page?.right === "elected" || page?.right === "ceded";
}

/** Each generation has one quorum service. */
export function singleArbiter({ hosts }: PairView): Finding {
  if (hosts.some(({ isUntrusted }) => isUntrusted)) return null;
  const [low, high] = hosts.map(({ image }) => image.page());
  if (low?.right !== "open" || high?.right !== "open" || low.gen?.id !== high.gen?.id) return null;
  const [one, other] = [low.arbiter, high.arbiter];
  if (one?.service === other?.service && one?.instance === other?.instance) return null;
  return `one generation has two quorum services: ${one?.service ?? "none"} and ${other?.service ?? "none"}`;
}

/** @param before the host's page until now; null: it had none */
export function counterMonotone(name: string, before: Page | null, after: Page | null): Finding {
  const [old, now] = [before?.arbiter, after?.arbiter];
  if (old === null || old === undefined || now === null || now === undefined) return null;
  if (old.service !== now.service || old.instance !== now.instance) return null;
  if (now.counter >= old.counter) return null;
  return `${name} acts on record ${now.counter} of ${now.service} after record ${old.counter}`;
}

/** Suspended or not: a VM runs over a copy that is current. */
export function staleNeverBoots({ name, peek, image }: HostView): Finding {
  const copy = image.page()?.copy;
  if (peek?.running !== true || copy === undefined || copy === "in-sync" || copy === "ahead")
    return null;
  return `${name} runs the VM over a copy that is ${copy}`;
}
