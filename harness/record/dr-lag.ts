/**
 * The replication lag of a recovery site, for both `status` and the verdict. A host measures it only
 * from its own boot, so this joins the hosts' reports across boots, takeovers and moves.
 */
import { RECOVERY_HOST, RECOVERY_SOURCE } from "./dr.ts";
import { eventsNamed, isEvent } from "./events.ts";
import type { Micros, RunEvent } from "./types.ts";

/** A lag above this raises the alert `dr-copy-stale`. The hosts have the same limit. */
const STALE_MS = 5_000;
export const COPY_STALE = "dr-copy-stale";

export interface LagSample {
  readonly at: Micros;
  readonly epoch: number;
  /** The other site has every write from before `at` minus this. */
  readonly lagMs: number;
  /** The highest lag since the previous sample. */
  readonly worstMs: number;
  /** The disks are older than the events, and may hold an unknown backlog. */
  readonly isLowerBound: boolean;
}

/** The other site has every write of an epoch from before `at`. */
interface Confirmed {
  readonly at: Micros;
  readonly isLowerBound: boolean;
  /** The host that reported it, and the same instant on its clock. */
  readonly by?: { readonly source: string; readonly clockMs: number };
}

interface Report extends Omit<LagSample, "isLowerBound"> {
  readonly source: string;
  readonly isKnown: boolean;
  readonly clockMs: number;
}

/** One instant, on the run's clock and on a host's. */
type Reading = Pick<Report, "at" | "clockMs">;

export class LagTracker {
  readonly #confirmed = new Map<number, Confirmed>();
  /** The epoch of each host that runs the guest or ships its last writes. */
  readonly #writers = new Map<string, number>();
  /** The first report of each of those hosts. It relates the host's clock to the run's. */
  readonly #firstReports = new Map<string, Reading>();
  /** The epoch that each site last reported. */
  readonly #siteEpochs = new Map<string, number>();

  take(event: RunEvent): LagSample | null {
    const { source, at } = event;
    if (isEvent(event, "dr-lag")) return this.#takeReport(event);
    if (event.what === "vm" && event.state === "stopped") return this.#endWriter(source, at);
    if (event.what === "exit") {
      const { process } = event;
      return this.#endWriter(process === RECOVERY_HOST ? RECOVERY_SOURCE : `host ${process}`, at);
    }
    if (!isEvent(event, "dr-role")) return null;
    const { site, role, epoch, isForced, parentEpoch } = event;
    const isPromotion = role === "active" && epoch > (this.#siteEpochs.get(site) ?? epoch);
    this.#siteEpochs.set(site, epoch);
    if (role === "replica") {
      const last = this.#endWriter(source, at);
      return isForced ? last : null;
    }
    if (epoch < this.#latestEpoch()) return null;
    this.#writers.set(source, epoch);
    // A copy of the epoch just before came from the other site, which lacks only what follows.
    const inherited =
      parentEpoch === epoch - 1 ? { at, isLowerBound: false } : this.#confirmed.get(parentEpoch);
    const known = this.#confirmed.get(epoch) ?? (isPromotion ? inherited : undefined);
    this.#confirmed.set(epoch, { at: known?.at ?? at, isLowerBound: known?.isLowerBound ?? true });
    return null;
  }

  /** Samples for the hosts that a promotion replaced, and that never reported their end. */
  replaced(at: Micros): readonly LagSample[] {
    return [...this.#writers.values()]
      .filter((epoch) => epoch < this.#latestEpoch())
      .map((epoch) => this.#sample(epoch, at));
  }

  #latestEpoch(): number {
    return Math.max(0, ...this.#siteEpochs.values());
  }

  /** A host writes until its end, which comes after its last report. */
  #endWriter(source: string, at: Micros): LagSample | null {
    const epoch = this.#writers.get(source);
    this.#writers.delete(source);
    this.#firstReports.delete(source);
    return epoch === undefined ? null : this.#sample(epoch, at);
  }

  #takeReport(report: Report): LagSample | null {
    const { source, epoch, at } = report;
    const before = this.#confirmed.get(epoch);
    if (before === undefined || this.#writers.get(source) !== epoch) return null;
    // A host's first confirmation ends a lag that began before its own meter did.
    const worstMs = before.by?.source === source ? report.worstMs : this.#sample(epoch, at).lagMs;
    const first = this.#firstReports.get(source) ?? report;
    this.#firstReports.set(source, first);
    const earlier = before.by?.source === source ? { ...before.by, at: before.at } : first;
    if (report.isKnown) this.#confirmed.set(epoch, confirmedBy(report, earlier));
    const sample = this.#sample(epoch, at);
    return { ...sample, worstMs: Math.max(worstMs, sample.lagMs) };
  }

  #sample(epoch: number, at: Micros): LagSample {
    const confirmed = this.#confirmed.get(epoch) ?? { at, isLowerBound: true };
    const lagMs = Math.max(0, Math.ceil((at - confirmed.at) / 1_000));
    return { at, epoch, lagMs, worstMs: lagMs, isLowerBound: confirmed.isLowerBound };
  }
}

/** A slow clock would shorten the lag, so it is scaled by the clock's rate since `earlier`. */
function confirmedBy({ source, at, lagMs, clockMs }: Report, earlier: Reading): Confirmed {
  const elapsedMs = clockMs - earlier.clockMs;
  const microsPerMs = elapsedMs > 0 ? (at - earlier.at) / elapsedMs : 1_000;
  const by = { source, clockMs: clockMs - lagMs };
  return { at: at - lagMs * microsPerMs, isLowerBound: false, by };
}

/** The samples up to `to`, in order. */
export function lagSamples(events: readonly RunEvent[], to: Micros): readonly LagSample[] {
  const tracker = new LagTracker();
  const samples = events.flatMap((event) => (event.at <= to ? (tracker.take(event) ?? []) : []));
  return [...samples, ...tracker.replaced(to)];
}

/** When the copy was first stale in this span. No host reports a lag that spans its boot. */
export function staleAt(events: readonly RunEvent[], from: Micros, to: Micros): Micros | null {
  const alerts = eventsNamed(events, "alert").filter(({ code }) => code === COPY_STALE);
  const samples = lagSamples(events, to).filter(({ worstMs }) => worstMs > STALE_MS);
  const times = [...alerts, ...samples].map(({ at }) => at).filter((at) => at >= from && at <= to);
  return times.length === 0 ? null : times.reduce((first, at) => Math.min(first, at));
}
