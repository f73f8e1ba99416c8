/**
 * Benchmarks the overhead of `--ssh`. It runs `faultline limits` on sites emulated in namespaces,
 * with a round trip of 5 ms, and compares that with local processes at the same round trip.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { median } from "simple-statistics";
import { findingsOf } from "../../../chaos/uses/distance/decision/findings.ts";
import { objectivesOf } from "../../../chaos/uses/distance/question/settings.ts";
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { measuredRtt } from "../../../reports/limits/axis.ts";
import { answerOf } from "../../../reports/limits/direct-answer.ts";
import type { Sweep } from "../../../reports/limits/sweep.ts";
import type { Bench } from "./bench.ts";
import { atMost, fact, type Row } from "./row.ts";

/** The default of suites/support/sites/with-sites. */
const RTT_MS = 5;
const QUESTION = ["--request", "12 writes", "--objective", "request p99 < 200ms"];
const WRITES = ["--objective", "write p50 < 50ms", "--samples", "500"];

export async function realSites(bench: Bench): Promise<readonly Row[]> {
  const { Sites, SSH, skipWithoutSites } = await import("../../support/sites.ts");
  if (skipWithoutSites !== false) throw new Error(skipWithoutSites);
  const sites = await Sites.start();
  const latest = join(sites.cwd, ".faultline/limits/latest");
  const limits = async (...flags: readonly string[]): Promise<Sweep> => {
    bench.say(`real-sites: limits ${flags.join(" ")}`);
    const { exitCode, stderr } = await sites.start("faultline", "limits", ...flags).ended;
    // After any other status, `latest` may still be the sweep before this one.
    if (exitCode !== EXIT_STATUS.pass && exitCode !== EXIT_STATUS.unknown)
      throw new Error(`limits ended with status ${exitCode}: ${stderr}`);
    return JSON.parse(readFileSync(join(latest, "sweep.json"), "utf8")) as Sweep;
  };
  try {
    const began = performance.now();
    const asked = await limits("--ssh", SSH, ...QUESTION);
    const seconds = (performance.now() - began) / 1_000;
    const agentBytes = largestAgentIn(join(latest, "points"));
    const real = await limits("--ssh", SSH, ...WRITES);
    const local = await limits("--rtt", `${RTT_MS}ms`, "--quorum-rtt", "20ms", ...WRITES);
    const addedMs = median(real.measurements.map(measuredRtt)) - RTT_MS;
    return [
      ...real.levels.map((level) => compareWrites(level, real, local)),
      fact("Relay and proxy add to a round trip, ms", addedMs.toFixed(2)),
      atMost('`limits --request "12 writes"` at both levels, seconds', seconds, 90),
      answerRow(asked),
      atMost("Peak memory of the largest agent, MB", agentBytes / 1e6, 100),
    ];
  } finally {
    await sites.stop();
  }
}

/** A quick "undecided" is no answer. */
function answerRow(sweep: Sweep): Row {
  const findings = findingsOf(sweep, objectivesOf(sweep.objectives));
  const isMet = findings.isAnswered;
  return fact("Its answer", answerOf(findings), { target: "yes or no", isMet });
}

function compareWrites(level: number, real: Sweep, local: Sweep): Row {
  const p50Of = ({ measurements }: Sweep): number =>
    median(measurements.find((point) => point.level === level)?.writesMs ?? [Number.NaN]);
  const ratio = p50Of(real) / p50Of(local);
  const found = `${ratio.toFixed(2)} (${p50Of(real).toFixed(2)} ms over ${p50Of(local).toFixed(2)} ms)`;
  const aim = { target: "0.8 to 1.2", isMet: Math.abs(ratio - 1) <= 0.2 };
  return fact(`Level ${level}: write p50 over that of \`local\``, found, aim);
}

function largestAgentIn(points: string): number {
  const events = readdirSync(points)
    .flatMap((point) =>
      readFileSync(join(points, point, "events.ndjson"), "utf8")
        .trim()
        .split("\n"),
    )
    .map((line) => JSON.parse(line) as RunEvent);
  const peaks = eventsNamed(events, "agent").map(({ peakBytes }) => Number(peakBytes));
  return peaks.length === 0 ? Number.NaN : Math.max(...peaks);
}
