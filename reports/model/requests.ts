/** Counts the requests of a run that did not succeed. */
import type { VerdictDocument } from "../../harness/record/types.ts";
import type { Fact } from "./fact.ts";
import { whole } from "./format.ts";
import { sum } from "./lists.ts";

type Replies = readonly { readonly status: string; readonly count: number }[];

const label = "requests";

const countAll = (replies: Replies): number => sum(replies.map(({ count }) => count));

export function describeReplies(replies: Replies): string {
  return replies.map(({ status, count }) => `${whole(count)} × ${status}`).join(", ");
}

/** Empty unless the verdict has the reply of every failed request. */
export function failedByReply({ system, recovery, operations }: VerdictDocument): readonly Fact[] {
  const isComplete = (replies: Replies = []): boolean =>
    countAll(replies) === operations.fail + operations.info;
  const replies = system?.failures ?? recovery.map((entry) => entry.replies).find(isComplete) ?? [];
  if (countAll(replies) === 0) return [];
  return [{ label, value: `${whole(countAll(replies))} failed`, detail: describeReplies(replies) }];
}

/** Empty for a run without requests. */
export function failedRequests(document: VerdictDocument): readonly Fact[] {
  const { ok, fail, info } = document.operations;
  const byReply = failedByReply(document);
  if (byReply.length > 0 || ok + fail + info === 0) return byReply;
  // As above, a request has failed if its client got no success, whether or not it took effect.
  const open = info === 0 ? "" : `; ${whole(info)} may have taken effect`;
  const detail = fail + info === 0 ? "" : `in the whole run${open}`;
  return [{ label, value: `${whole(fail + info)} failed`, detail }];
}
