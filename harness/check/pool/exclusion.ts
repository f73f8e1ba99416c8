/**
 * Checks that a pool never runs a VM twice, and that a former owner never writes to its disk.
 *
 * A pool (Level 1) restarts the VMs of a failed host on other hosts, from shared storage. The
 * storage accepts only a VM's latest fencing token.
 */
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { faultsOf, healedAt, nameOf, numberField, textField } from "../shared/events.ts";

/** One boot of a VM, and the period in which it could execute. */
interface Instance {
  readonly vm: string;
  readonly host: string;
  readonly from: Micros;
  readonly to: Micros;
}

const ms = (at: Micros): string => `${(at / 1_000).toFixed(1)} ms`;

export function checkOneInstance(events: readonly RunEvent[]): CheckResult {
  const name = "one-instance";
  const instances = events
    .filter((event) => event.what === "vm" && event.state === "booting")
    .sort((left, right) => left.at - right.at)
    .map((booting) => instanceOf(booting, events));
  for (const [index, { vm, host, from }] of instances.entries()) {
    const older = instances.slice(0, index).find((other) => other.vm === vm && other.to > from);
    if (older === undefined) continue;
    const why = `${vm} booted on host ${host} at ${ms(from)} while it still ran on host ${older.host}`;
    return { name, verdict: "fail", why };
  }
  if (instances.length === 0) return { name, verdict: "unknown", why: "no VM booted" };
  return { name, verdict: "pass", why: `${instances.length} boots, never two of a VM at once` };
}

/**
 * An instance ends when its host stops it, dies, or suspends it and never resumes it. A host that
 * hangs executes nothing, so a hang directly before that end does not count. Input that the switch
 * saw answered always counts.
 */
function instanceOf(booting: RunEvent, events: readonly RunEvent[]): Instance {
  const host = nameOf(booting.source, "host") ?? booting.source;
  const own = events.filter((event) => event["boot"] === booting["boot"]);
  const changes = own.filter(({ what }) => what === "vm");
  const stop = changes
    .slice(changes.findLastIndex(({ state }) => state === "resumed") + 1)
    .find(({ state }) => state === "stopped" || state === "suspended");
  const end = stop === undefined ? lastRunOf(host, booting.at, events) : stop.at - stallOf(stop);
  const to = own
    .filter(({ what }) => what === "outputs")
    .reduce((last, event) => Math.max(last, numberField(event, "maxIntakeAtUs")), end);
  return { vm: textField(booting, "vm"), host, from: booting.at, to };
}

/** The host measured the stall on a clock that may be 1 % slow. */
function stallOf(stop: RunEvent): Micros {
  return (1_000 * numberField(stop, "stalledMs")) / 0.99;
}

/** When the process that ran at `since` died, or began a pause from which it never resumed. */
function lastRunOf(host: string, since: Micros, events: readonly RunEvent[]): Micros {
  const exit = events.find(
    (event) => event.what === "exit" && event.process === host && event.at >= since,
  );
  return faultsOf(events)
    .filter(({ fault, target, at }) => fault === "pause-host" && target === host && at >= since)
    .reduceRight(
      (end, pause) => (pause.at < end && healedAt(pause, events) >= end ? pause.at : end),
      exit?.at ?? Number.POSITIVE_INFINITY,
    );
}

/** The storage reports each change of writer. Tokens that have written must only grow. */
export function checkFencing(events: readonly RunEvent[]): CheckResult {
  const name = "fencing";
  const newest = new Map<string, { readonly token: number; readonly host: string }>();
  let rejected = 0;
  for (const event of events) {
    if (event.what !== "token") continue;
    if (event.state === "rejected") rejected += 1;
    if (event.state !== "wrote") continue;
    const vm = textField(event, "vm");
    const host = textField(event, "host");
    const token = numberField(event, "token");
    const last = newest.get(vm) ?? { token, host };
    if (token < last.token || (token === last.token && host !== last.host)) {
      const why = `host ${host} wrote to ${vm} with token ${token} at ${ms(event.at)}, after host ${last.host} had written with token ${last.token}`;
      return { name, verdict: "fail", why };
    }
    newest.set(vm, { token, host });
  }
  if (newest.size === 0) return { name, verdict: "unknown", why: "the storage saw no write" };
  return { name, verdict: "pass", why: `no stale token wrote; ${rejected} requests rejected` };
}
