/**
 * Decides which test files run side by side, and in which order.
 *
 * A file that only computes needs a core. A real-time file starts servers or clusters and mostly
 * waits for them. It holds one or more lanes, and no two running files hold the same lane:
 * - `docker`: the engine, with its names, published ports and removal of abandoned projects
 * - `servers`: third-party servers, loop devices and shared memory, which their tests count
 * - `hosts`: the others. Their clusters reserve addresses, so they can run beside the first two
 */
import { existsSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";

const REAL_TIME = [
  /^(e2e|project\/package|node\/io|harness\/(local|workload|servers\/slow\/adapter))\//,
  /^reports\/slow\/limits\/page\./,
  /^long\/(?!simulated\/)/,
];

/** These assert times, or that an address or a port stays unused. They hold every lane. */
const UNDISTURBED = [
  /^(long|node\/io|harness\/(local|workload)|e2e\/(local|node|proxy|failover|quick))\//,
  /^e2e\/(cli\/local|workload\/process)\./,
];

/** These keep both cores busy, and their servers time out beside others. They hold every lane. */
const HEAVY = /^e2e\/(systems\/gallery|native\/image|compose\/(bed|levels|stack))\./;

/** A file's imports from suites/support show what it uses. */
const LANE_BY_IMPORT = {
  // Chromium aborts its requests whenever Docker adds or removes a network interface.
  docker: /support\/(docker|browser|console)\.ts"/,
  servers: /support\/(servers|native|gallery|vm-image)\.ts"/,
};
const ALL_LANES = [...Object.keys(LANE_BY_IMPORT), "hosts"];

/**
 * Empty for a file that only computes.
 *
 * @param path of its source, below suites/
 */
export function lanesOf(path) {
  if (!REAL_TIME.some((pattern) => pattern.test(path))) return [];
  if ([...UNDISTURBED, HEAVY].some((pattern) => pattern.test(path))) return ALL_LANES;
  const source = existsSync(`suites/${path}`) ? readFileSync(`suites/${path}`, "utf8") : "";
  const lanes = Object.keys(LANE_BY_IMPORT).filter((lane) => LANE_BY_IMPORT[lane].test(source));
  return lanes.length === 0 ? ["hosts"] : lanes;
}

const isRealTime = (job) => job.lanes.length > 0;

/**
 * Jobs with more lanes come first, since they need a gap in each. Then comes the lane with the most
 * work left, so that the lanes end together, and within it the longest job.
 */
function inOrder(waiting) {
  const secondsLeftIn = (lane) =>
    waiting.filter((job) => job.lanes[0] === lane).reduce((sum, job) => sum + job.seconds, 0);
  return waiting.toSorted(
    (left, right) =>
      right.lanes.length - left.lanes.length ||
      secondsLeftIn(right.lanes[0]) - secondsLeftIn(left.lanes[0]) ||
      right.seconds - left.seconds,
  );
}

/** Slow real-time files need half of the cores. The quick ones tolerate load. */
const needsCore = (job) => isRealTime(job) && !job.isQuick;

function canStart(job, running, waiting, cores) {
  const sameKind = running.filter((other) => isRealTime(other) === isRealTime(job));
  if (!isRealTime(job))
    return sameKind.length < ([...running, ...waiting].some(needsCore) ? cores / 2 : cores);
  const isLaneHeld = (lane) => running.some((other) => other.lanes.includes(lane));
  // Hosts time out after 200 ms, so no more real-time files run than the machine has cores.
  return sameKind.length < cores && !job.lanes.some(isLaneHeld);
}

/**
 * Runs every job once.
 *
 * @param jobs each with its `lanes`, its expected `seconds`, and whether it `isQuick`
 * @param run gets a job, and whether it must yield its core to the real-time files
 */
export async function runScheduled(jobs, run, cores = availableParallelism()) {
  const waiting = new Set(jobs);
  const running = new Map();
  while (waiting.size + running.size > 0) {
    const job = inOrder([...waiting]).find((next) =>
      canStart(next, [...running.keys()], waiting, cores),
    );
    if (job === undefined) {
      await Promise.race(running.values());
      continue;
    }
    waiting.delete(job);
    const isYielding = !isRealTime(job) && [...running.keys(), ...waiting].some(needsCore);
    running.set(
      job,
      run(job, isYielding).then(() => running.delete(job)),
    );
  }
}
