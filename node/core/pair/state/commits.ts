/**
 * Submits changes to this host's disk. Callers pass a continuation, which host/durable.ts runs once
 * the change is durable.
 *
 * The metadata page holds the host's protocol state, and has two slots on the disk that are written
 * in turn. `host.pageNext` is the page last submitted, and becomes `host.page` when it is durable.
 */

import type { DiskOp } from "../../disk/ops.ts";
import type { Page } from "../../disk/page.ts";
import { reshaped } from "../../shape.ts";
import { emit } from "./context.ts";
import type { AfterPage, Continuation, ReadContinuation } from "./disk-health.ts";
import type { HostState } from "./host-state.ts";

export function commit(
  host: HostState,
  ops: readonly DiskOp[],
  continuation: Continuation,
): number {
  const token = host.disk.nextToken();
  if (!host.disk.isGood) return token;
  host.disk.submitted(token, continuation, host.now);
  host.corrupt.overwrite(ops, token);
  // Bits that wait to be cleared go first: what `ops` sets stays set.
  emit(host, { kind: "commit", token, ops: [...host.dirty.takeClearings(), ...ops] });
  return token;
}

/** Reads come back as an event with this token. */
export function expectRead(host: HostState, continuation: ReadContinuation): number {
  const token = host.disk.nextToken();
  host.disk.reads.set(token, continuation);
  return token;
}

/** Submits a new page. `ops` go into the same commit, and `after` runs once that is durable. */
export function persistMetadata(
  host: HostState,
  given: Page,
  after: AfterPage,
  ops: readonly DiskOp[] = [],
): void {
  if (!host.disk.isGood) return;
  // A page that is written again keeps its identity.
  const page = given === host.page || given === host.pageNext ? given : reshaped(given);
  host.pageNext = page;
  host.pages.push({ page, after, ops });
  if (host.pages.length === 1) writeNextPage(host);
}

/**
 * Writes both slots before `after`. Use it to change what this host may do without its peer, so
 * that one corrupt slot cannot bring back the old permission.
 */
export function persistBothSlots(
  host: HostState,
  page: Page,
  after: AfterPage,
  ops: readonly DiskOp[] = [],
): void {
  persistMetadata(host, page, { kind: "again", why: after.kind }, ops);
  persistMetadata(host, host.pageNext, after);
}

/** One page at a time: a power failure may tear the slot that is being written, never both. */
function writeNextPage(host: HostState): void {
  const [next] = host.pages;
  if (next === undefined) return;
  const { page, after, ops } = next;
  commit(host, [...ops, { op: "page", page }], { kind: "page", page, after });
}

/** Adopts the page `found` on the disk and writes its successor. */
export function persistStart(
  host: HostState,
  found: Page,
  next: Page,
  ops: readonly DiskOp[],
): void {
  const page = reshaped(next);
  host.page = reshaped(found);
  host.pageNext = page;
  host.pages.push({ page, after: { kind: "nothing" }, ops });
  commit(host, [...ops, { op: "page", page }], { kind: "started" });
}

/** A page is durable in one slot. Returns whether the host may act on it. */
export function pageStored(host: HostState, page: Page, continuation: AfterPage): boolean {
  host.pages.shift();
  writeNextPage(host);
  // Going standalone (`sole`) needs both slots: if this one were corrupted, the dirty map would be
  // ignored.
  if (continuation.kind === "again" && continuation.why === "sole" && host.page.right !== "sole")
    return false;
  host.page = page;
  return true;
}

/** The disk failed. A pending or stored operator decision (`hold`) stays in force without it. */
export function abandonPages(host: HostState): void {
  host.pages.length = 0;
  host.pageNext = reshaped({ ...host.page, hold: host.pageNext.hold });
}
