/**
 * Downtime, time to redundancy and lost writes, written again from docs/reference/results.md. It is
 * slow on purpose, and imports nothing, so that it shares no mistake with the product. Times are in
 * microseconds.
 */

export interface Write {
  readonly sentAt: number;
  readonly endedAt: number;
  /** `info`: the client gave up. */
  readonly type: string;
}

const most = (values: readonly number[]): number => values.reduce((a, b) => Math.max(a, b), 0);
const took = ({ sentAt, endedAt }: Write): number => endedAt - sentAt;

/** The longest time without an acknowledgement that ends after `from`. */
export function longestGap(writes: readonly Write[], from: number, until: number): number {
  const acks = writes.filter(({ type, endedAt }) => type === "ok" && endedAt <= until);
  const times = [...acks.map(({ endedAt }) => endedAt), until].sort((a, b) => a - b);
  return most(times.map((at, index) => (at > from ? at - (times[index - 1] ?? from) : 0)));
}

/**
 * The least and the most that the downtime may be. Both are the longest gap, unless a write waited
 * for longer. Its normal time is then at most the baseline's latency, or 1 s of distance.
 */
export function downtime(
  writes: readonly Write[],
  { from, until, periodUs }: Readonly<Record<"from" | "until" | "periodUs", number>>,
): readonly [number, number] {
  const gap = longestGap(writes, from, until);
  const waits = writes.filter(({ type }) => type === "ok");
  for (const timeout of writes.filter(({ type }) => type === "info")) {
    const last = waits.at(-1);
    if (last?.type !== "info" || timeout.sentAt > last.endedAt) waits.push(timeout);
    else waits.push({ ...last, endedAt: Math.max(last.endedAt, timeout.endedAt) });
  }
  const affected = waits.filter(({ endedAt }) => endedAt > from);
  const baseline = most(writes.filter(({ sentAt }) => sentAt < from).map(took));
  const answered = affected.filter(({ type, endedAt }) => type === "ok" && endedAt <= until);
  const excess = most(answered.map(took)) - Math.max(baseline, 1e6) - Math.max(baseline, periodUs);
  const waited = affected.map(({ sentAt, endedAt }) => Math.min(endedAt, until) - sentAt);
  return [Math.max(gap, excess), Math.max(gap, most(waited))];
}

export interface Report {
  readonly at: number;
  readonly host: string;
  readonly isDuplex: boolean;
}

/** Something stopped `at`. A loss that is reported by `surely`, or else by `perhaps`, began then. */
export type Stop = Readonly<Record<"at" | "surely" | "perhaps", number>>;

/** The sum and the number of the losses that are under way at `from`, or begin before `to`. */
export function timeToRedundancy(
  reports: readonly Report[],
  stops: readonly Stop[],
  { from, to }: Readonly<Record<"from" | "to", number>>,
  withoutClients: readonly (readonly [number, number])[] = [],
): { readonly us: number; readonly losses: number } {
  const isRedundant = (index: number): boolean =>
    ["a", "b"].every(
      (name) => reports.slice(0, index + 1).findLast(({ host }) => host === name)?.isDuplex,
    );
  const returns = reports.filter((_, index) => isRedundant(index) && !isRedundant(index - 1));
  const drops = reports.filter((_, index) => !isRedundant(index) && isRedundant(index - 1));
  const starts = drops.map(({ at }, index) => {
    const since = stops.filter((stop) => stop.at >= Number(returns[index]?.at) && stop.at <= at);
    const sure = since.filter(({ surely }) => at <= surely).map((stop) => stop.at);
    const possible = since.filter(({ perhaps }) => at <= perhaps).map((stop) => stop.at);
    return sure.length > 0 ? Math.min(...sure) : most(possible) || at;
  });
  const reported = [0, ...starts].map((at, index) => [at, returns[index]?.at ?? Infinity] as const);
  const periods = [...reported, ...withoutClients];
  const isEdge = (at: number): boolean => !periods.some(([start, end]) => start < at && at < end);
  const edges = (side: 0 | 1): number[] =>
    [...new Set(periods.map((period) => period[side]))].filter(isEdge).sort((a, b) => a - b);
  const joined = edges(0).map((at) => [at, edges(1).find((end) => end > at) ?? at] as const);
  const lengths = (withoutClients.length === 0 ? reported : joined).flatMap(([start, end]) => {
    return end > from && (start < to || start <= from) ? end - Math.max(start, from) : [];
  });
  return { us: lengths.reduce((sum, us) => sum + us, 0), losses: lengths.length };
}

export interface Request extends Write {
  readonly f: string;
  readonly key: string;
  readonly role: string;
  readonly site: string | undefined;
  readonly value: unknown;
  readonly result: unknown;
}

/** Acknowledged appends, and only writes of a key, that the last read-back did not find. */
export function lostWrites(requests: readonly Request[]): number {
  const keys = new Map<string, Request[]>();
  for (const one of requests.filter(({ type }) => type !== "fail"))
    keys.set(one.key, [...(keys.get(one.key) ?? []), one]);
  return requests.filter((write) => {
    if (write.type !== "ok" || !["write", "append"].includes(write.f)) return false;
    const others = (keys.get(write.key) ?? []).filter((other) => other !== write);
    if (others.some(({ f }) => ["write", "cas", "delete"].includes(f))) return false;
    const read = others.findLast(
      ({ role, type, sentAt }) => role === "readback" && type === "ok" && sentAt >= write.endedAt,
    );
    return read !== undefined && ![read.result].flat().includes(write.value);
  }).length;
}
