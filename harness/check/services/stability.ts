/**
 * The check `stability`: no service that Docker runs keeps crashing, by the rule of restarts.ts.
 * `watchStability` observes the services at the end of a run, and `checkStability` reads its event.
 */
import { eventsNamed, type FieldsOf, isEvent } from "../../record/events.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { faultsOf } from "../shared/events.ts";
import {
  afterExit,
  hasRelapsedTwice,
  mayStayUp,
  NO_RESTARTS,
  type Restarts,
  STARTED_AFTER_US,
  STAYS_UP_WITHIN_US,
  staysUpAt,
} from "./restarts.ts";

/** Extra time for Docker's back-off between two starts. */
const BACK_OFF_US = 5_000_000;

interface Service extends Restarts {
  readonly name: string;
  readonly isRunning: boolean;
  /** Its last exit was a crash that a restart policy covers. */
  readonly hasCrashed: boolean;
  /** Since the last fault. */
  readonly crashes: number;
  readonly status: number | null;
}

export interface Watched {
  events(): readonly RunEvent[];
  now(): Micros;
  waitFor(isMet: () => boolean, deadline: Micros): Promise<boolean>;
  report(what: "stability", fields: FieldsOf<"stability">): void;
}

export interface StabilityOptions {
  readonly stableMs?: number;
  /** The run's own time for a recovery, where that is longer than two starts take. */
  readonly deadlineMs?: number;
  /** Whether Docker will start a service that is down. Default: if it has crashed. */
  readonly isRestartDue?: (service: string) => boolean;
  /** Default: every process that the events name. */
  readonly isService?: (process: string) => boolean;
  readonly signal?: AbortSignal | undefined;
  readonly onWait?: (services: readonly string[]) => void;
}

/** Those that have exited or started during the run. */
function servicesIn(events: readonly RunEvent[]): readonly Service[] {
  // A fault is reported once it has taken effect, which may be after an exit that it causes.
  const heals = eventsNamed(events, "fault").filter(({ state }) => state !== "injected");
  const changes = [...faultsOf(events), ...heals].map(({ at }) => at);
  const services = new Map<string, Service>();
  for (const event of events) {
    if (!(isEvent(event, "exit") || isEvent(event, "started")) || event.source !== "harness")
      continue;
    const { process: name = "", at } = event;
    const fresh = { name, isRunning: true, hasCrashed: false, crashes: 0, status: null };
    const before = services.get(name) ?? { ...NO_RESTARTS, ...fresh };
    if (isEvent(event, "started")) {
      services.set(name, { ...before, isRunning: true, startedAt: at });
      continue;
    }
    const { status, isCrash: hasCrashed = false } = event;
    const faultAt = Math.max(0, ...changes.filter((change) => change <= at));
    const isCounted = changes.every((change) => change <= at);
    const { relapses, ...last } = hasCrashed ? afterExit(before, event, faultAt) : before;
    const counts = isCounted && hasCrashed && { relapses, crashes: before.crashes + 1 };
    services.set(name, { ...before, ...last, ...counts, isRunning: false, hasCrashed, status });
  }
  return [...services.values()];
}

function faultPhaseEndIn(events: readonly RunEvent[]): Micros | undefined {
  return events.findLast(({ what }) => what === "converged" || what === "not-converged")?.at;
}

/** Waits until each service that started during the run has stayed up, or keeps crashing. */
export async function watchStability(run: Watched, options: StabilityOptions = {}): Promise<void> {
  const { stableMs = STARTED_AFTER_US / 1_000, deadlineMs = 0, signal } = options;
  const stableUs = 1_000 * stableMs;
  const from = faultPhaseEndIn(run.events()) ?? run.now();
  const deadline = from + Math.max(1_000 * deadlineMs, 2 * stableUs + BACK_OFF_US);
  const all = (): readonly Service[] =>
    servicesIn(run.events()).filter(({ name }) => options.isService?.(name) ?? true);
  const isSettled = (service: Service): boolean => {
    if (hasRelapsedTwice(service)) return false;
    if (service.isRunning) return run.now() >= staysUpAt(service, stableUs);
    return !(options.isRestartDue?.(service.name) ?? service.hasCrashed);
  };
  const isOpen = (service: Service): boolean =>
    !isSettled(service) && mayStayUp(service, run.now(), deadline);
  const open = (): readonly string[] => all().flatMap((it) => (isOpen(it) ? it.name : []));
  if (open().length > 0) options.onWait?.(open());
  const giveUpAt = Math.max(deadline, run.now()) + stableUs + STAYS_UP_WITHIN_US;
  await run.waitFor(() => open().length === 0 || signal?.aborted === true, giveUpAt);
  const isCutShort = signal?.aborted === true && open().length > 0;
  const crashing = all()
    .filter((service) => !isSettled(service) && !(isCutShort && isOpen(service)))
    .map(({ name, crashes, status }) => ({ service: name, crashes, status }));
  const restarted = all().flatMap(({ name, startedAt }) => (startedAt === undefined ? [] : name));
  if (restarted.length + crashing.length > 0)
    run.report("stability", { stableMs, restarted, crashing, isCutShort });
}

/** Empty if no service restarted. */
export function checkStability(events: readonly RunEvent[]): readonly CheckResult[] {
  const name = "stability";
  return eventsNamed(events, name).map(
    ({ stableMs = 0, restarted = [], crashing = [], ...event }) => {
      if (crashing.length > 0) return failureOf(crashing);
      if (event.isCutShort === true)
        return { name, verdict: "unknown", why: "the run was interrupted" };
      const why = `no crash loop within ${stableMs / 1_000} s of the start of ${restarted.join(", ")}`;
      return { name, verdict: "pass", why };
    },
  );
}

/** For the services around a guest. If the run broke off before the wait, their exits decide. */
export function checkApplication(events: readonly RunEvent[]): readonly CheckResult[] {
  if (eventsNamed(events, "application").length === 0) return [];
  if (eventsNamed(events, "stability").length > 0) return checkStability(events);
  const recoveredAt = faultPhaseEndIn(events) ?? Number.POSITIVE_INFINITY;
  const late = servicesIn(events.filter(({ at }) => at > recoveredAt));
  const crashing = servicesIn(events)
    .filter(({ name }) => late.some((it) => it.name === name && it.crashes > 1))
    .map(({ name, crashes, status }) => ({ service: name, crashes, status }));
  return crashing.length === 0 ? [] : [failureOf(crashing)];
}

function failureOf(crashing: FieldsOf<"stability">["crashing"]): CheckResult {
  const reasons = crashing.map(({ service, crashes, status }) =>
    crashes > 1
      ? `${service} keeps crashing: ${crashes} times after the last fault, with status ${status}`
      : `${service} did not stay up after the last fault`,
  );
  return { name: "stability", verdict: "fail", why: reasons.join("; ") };
}
