/** Parses the output of `fping -c` and `fping -C`. */
import { inOrder, NUMBER, numberOf, type Refuse, type Replies } from "./run.ts";

const HOST = String.raw`^(?:\[.*?\] )?(\S+)(?: \(\S+\))? : `;
const FPING_PROBE = new RegExp(String.raw`${HOST}\[(\d+)\], (?:\d+ bytes, ${NUMBER} ms)?`);
const FPING_LIST = new RegExp(String.raw`${HOST}(?!.*\d-|\d+$|.*\.\d+\.)([-\d][-\d., ]*)$`);
const FPING_COUNTS = new RegExp(
  String.raw`${HOST}xmt/rcv/%\w+ = (\d+)/(\d+)/(?:.*max = ${NUMBER}/${NUMBER}/${NUMBER})?`,
);

/** What `-s` adds. */
const STATISTICS =
  /^[\d.]+ (?:targets|alive|unreachable|unknown|timeouts|(?:other )?ICMP|(?:ms|sec) \()/;

export function isFpingReply(line: string): boolean {
  return FPING_PROBE.exec(line)?.[3] !== undefined;
}

/** Null for another tool. */
export function readFping(lines: readonly string[], refuse: Refuse): Replies | null {
  const matching = (form: RegExp): RegExpExecArray[] =>
    lines.map((line) => form.exec(line)).filter((found) => found !== null);
  const probes = matching(FPING_PROBE);
  const lists = matching(FPING_LIST);
  const counts = matching(FPING_COUNTS);
  const hosts = new Set([...probes, ...lists, ...counts].map(([, host]) => host));
  if (hosts.size === 0) return null;
  if (hosts.size > 1) refuse(`has ${hosts.size} targets: keep the lines of the other site`);
  if (lists.length + counts.length > 1) refuse("holds several summaries of fping: keep one run");
  const listed = lists[0]?.[2]?.split(" ") ?? probes.map(([, , , ms]) => ms ?? "-");
  const times = listed.map(numberOf).filter((ms) => ms >= 0);
  // Some versions of fping print nothing for a probe that timed out.
  const span = Number(probes.at(-1)?.[2] ?? 0) - Number(probes[0]?.[2] ?? 0) + 1;
  const given = (counts[0] ?? []).map((text?: string) =>
    text === undefined ? text : numberOf(text),
  );
  const [, , sent = Math.max(span, listed.length), received = times.length] = given;
  const [min, mean = 0, max = 0] = given.slice(4);
  const numbers = lists.length > 0 ? [...listed.keys()] : probes.map(([, , at]) => Number(at));
  const replies = listed.map((ms, index) => ({ number: numbers[index] ?? 0, ms: numberOf(ms) }));
  const answered = probes.filter(([, , , ms]) => ms !== undefined).length;
  if (answered > times.length)
    refuse(`lists ${answered} replies, but its summary counts ${times.length}: keep one whole run`);
  const forms = [FPING_PROBE, FPING_LIST, FPING_COUNTS, STATISTICS];
  return {
    sent,
    received,
    times,
    summary: min === undefined ? null : { min, mean, max },
    pings: inOrder(replies, sent, refuse),
    isTotalled: lists.length + counts.length > 0,
    unread: lines.filter((line) => !forms.some((form) => form.test(line))),
  };
}
