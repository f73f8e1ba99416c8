/**
 * Runs a workload's clients in a process of their own, so that the harness's work cannot delay
 * them. `startWorkloadProcess` returns a `Workload` that sends commands to its stdin, and reads its
 * progress as JSON lines from its stdout.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { RunClock } from "../../bed/local/real-time.ts";
import { type Child, lastLines, spawnChild } from "../../bed/process/child.ts";
import { within } from "../../bed/process/deadline.ts";
import { readLines } from "../../bed/process/lines.ts";
import { nameOfExit } from "../../bed/process/ready.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import type { Micros } from "../../record/types.ts";
import type { ProbeStatus } from "../../rig/client.ts";
import { WORKLOAD_PROCESS, type Workload, type WorkloadSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { addSecretPattern } from "../../support/secrets.ts";
import type { GuestClient } from "../../workload/contract.ts";
import type { SiteTarget } from "../../workload/places.ts";
import { slowerPeriodUs } from "../../workload/probe/capacity.ts";
import { readyMsOf } from "../../workload/readiness.ts";
import { traitsOf } from "../../workload/traits.ts";
import { parseWith } from "./control-messages.ts";

/**
 * The start timeout, as a multiple of the clients' own deadline for a first reply. They then give
 * up first, with a reason.
 */
const READY_FACTOR = 2.5;
/** After their deadline, the clients may be silent for this long. */
const FINISH_GRACE_MS = 5_000;
/** A switch reports its traffic this often. */
const TELL_TRAFFIC_EVERY_MS = 20;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const probeStatus = v.object({
  periodUs: v.number(),
  replies: count,
  failures: count,
  isSteady: v.boolean(),
  servedSince: v.nullable(v.number()),
  settledTo: v.number(),
  fastestUs: v.nullable(v.number()),
  backlogUs: v.number(),
  rateLimited: v.number(),
  timedOut: v.number(),
  crowd: v.optional(v.picklist(["off", "changing", "full"])),
  lone: v.optional(
    v.object({
      stoppedAt: v.number(),
      pausedAt: v.number(),
      nextValue: v.string(),
      last: v.optional(v.object({ endedAt: v.number(), isServed: v.boolean() })),
    }),
  ),
});
const LineSchema = v.union([
  v.object({ ready: v.literal(true), probeTimeoutMs: v.optional(v.number()) }),
  v.object({ inFlightWrites: count }),
  v.object({ probeReplies: count }),
  v.object({ probeStatus: v.nullable(probeStatus) }),
  v.object({ drained: v.literal(true) }),
  v.object({ done: v.literal(true) }),
  v.object({ finishing: v.literal(true) }),
  v.object({ progress: v.string() }),
  v.object({ secret: v.object({ source: v.string(), flags: v.string() }) }),
  v.object({ failed: v.string(), hint: v.string(), code: v.optional(v.string()) }),
]);

export interface WorkloadOptions {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly spec: WorkloadSpec;
  readonly targets: readonly SiteTarget<Endpoint>[];
  readonly client: GuestClient;
  readonly setupFile?: string | undefined;
  readonly secretsFile?: string;
  readonly runDir: string;
  readonly clock: RunClock;
  readonly scenario: string;
  readonly seed: number;
  /** As that of an `Endpoint`. The clients need it only until they are ready. */
  readonly lastReplyAt?: () => Micros;
  /** Called with the process as soon as it exists, before it is ready. */
  readonly onSpawn: (child: Child) => void;
  readonly onChange: () => void;
  readonly onProgress?: ((line: string) => void) | undefined;
  /** The workload broke its contract, or found no service. */
  readonly onError: (error: HarnessError) => void;
}

/**
 * Starts the clients in their own process and waits for the first reply.
 * @throws HarnessError WORKLOAD_FAILED if it exits, sends an invalid message or times out
 */
export async function startWorkloadProcess(options: WorkloadOptions): Promise<Workload> {
  const { spec, targets, client, setupFile, secretsFile, runDir, clock, scenario, seed } = options;
  const history = { historyFile: join(runDir, RUN_FILES.history), runStartUs: clock.startUs };
  const files = { setupFile, secretsFile, isTrafficTold: options.lastReplyAt !== undefined };
  const content = { schema: 1, spec, targets, client, ...files, ...history, scenario, seed };
  const file = join(runDir, "workload.json");
  writeFileSync(file, `${JSON.stringify(content, null, 2)}\n`);
  const child = await spawnChild({
    name: WORKLOAD_PROCESS,
    command: [...options.command, "--file", file],
    env: options.env,
    stderrFile: join(runDir, "workload.stderr"),
    stdout: "pipe",
  });
  options.onSpawn(child);
  const received = listen(child, options);
  tellTraffic(child, options, received.ready);
  const readyMs = traitsOf(spec.workload).startMs ?? READY_FACTOR * readyMsOf(spec);
  await within(received.ready, readyMs, () =>
    failed(child, `no answer of the guest within ${readyMs} ms`),
  );
  return {
    phase(name) {
      child.stdin.write(`phase ${name}\n`);
      return Promise.resolve();
    },
    inFlightWrites: () => received.inFlightWrites,
    probeReplies: () => received.probeReplies,
    probeStatus: () => received.probeStatus,
    probeTimeoutMs: received.probeTimeoutMs,
    slowDown() {
      const status = received.probeStatus;
      child.stdin.write("slow-down\n");
      received.probeStatus = status && {
        ...status,
        periodUs: slowerPeriodUs(status.periodUs, spec.warmsEmulator),
      };
    },
    crowd(isOn) {
      child.stdin.write(`crowd ${isOn ? "on" : "off"}\n`);
    },
    lone(command) {
      child.stdin.write(`lone ${command}\n`);
    },
    async stop() {
      child.kill();
      await within(child.ended, FINISH_GRACE_MS, () => failed(child, "it did not stop"));
    },
    async drain(deadline) {
      child.stdin.write(`drain ${deadline}\n`);
      const spanMs = Math.max(0, deadline - clock.now()) / 1_000 + FINISH_GRACE_MS;
      await within(received.drained, spanMs, () => failed(child, "it did not stop its load"));
    },
    async finish(deadline, onProgress, lastFaultAt) {
      if (onProgress !== undefined) received.onProgress = onProgress;
      child.stdin.write(`finish ${deadline} ${Math.round(lastFaultAt ?? clock.now())}\n`);
      const spanMs = Math.max(0, deadline - clock.now()) / 1_000 + FINISH_GRACE_MS;
      const late = failed(child, `silent for ${FINISH_GRACE_MS} ms after its deadline`);
      for (let waitMs = spanMs, seen = 0; ; waitMs = FINISH_GRACE_MS, seen = received.heartbeats) {
        try {
          return await within(received.done, waitMs, () => late);
        } catch (error: unknown) {
          if (error !== late || received.heartbeats === seen) throw error;
        }
      }
    },
  };
}

function tellTraffic(child: Child, { lastReplyAt }: WorkloadOptions, ready: Promise<void>): void {
  if (lastReplyAt === undefined) return;
  const tell = (): boolean => child.stdin.write(`replied ${lastReplyAt()}\n`);
  const timer = setInterval(tell, TELL_TRAFFIC_EVERY_MS).unref();
  const stop = (): void => clearInterval(timer);
  ready.then(stop, stop);
}

function listen(child: Child, { onChange, onError, onProgress }: WorkloadOptions) {
  const ready = settleable();
  const drained = settleable();
  const done = settleable();
  // `heartbeats`: how often it has reported that it is still reading back.
  const counts = { inFlightWrites: 0, probeReplies: 0, heartbeats: 0 };
  const received = {
    ...counts,
    probeTimeoutMs: undefined as number | undefined,
    probeStatus: null as ProbeStatus | null,
    onProgress,
    ready: ready.promise,
    drained: drained.promise,
    done: done.promise,
  };
  const fail = (why: string): void => {
    for (const waiting of [ready, drained, done]) waiting.reject(failed(child, why));
  };
  const onLine = (text: string): void => {
    const line = parseWith(LineSchema, text);
    if (!line.ok) {
      fail(`it said "${text.slice(0, 100)}": ${line.why}`);
      return;
    }
    if ("probeTimeoutMs" in line.value) received.probeTimeoutMs = line.value.probeTimeoutMs;
    if ("ready" in line.value) ready.resolve();
    if ("inFlightWrites" in line.value) received.inFlightWrites = line.value.inFlightWrites;
    if ("probeReplies" in line.value) received.probeReplies = line.value.probeReplies;
    if ("probeStatus" in line.value) received.probeStatus = line.value.probeStatus;
    if ("drained" in line.value) drained.resolve();
    if ("finishing" in line.value) received.heartbeats += 1;
    if ("secret" in line.value) addSecretPattern(line.value.secret);
    if ("progress" in line.value) received.onProgress?.(line.value.progress);
    if ("failed" in line.value) {
      const code = line.value.code === "BAD_REQUESTS" ? line.value.code : "WORKLOAD_FAILED";
      const error = new HarnessError(code, line.value.failed, line.value);
      child.expectEnd();
      for (const waiting of [ready, drained, done]) waiting.reject(error);
      onError(error);
    }
    if ("done" in line.value) {
      child.expectEnd();
      done.resolve();
    }
    onChange();
  };
  const { stdout } = child;
  if (stdout === null) throw failed(child, "its stdout is no pipe");
  readLines(stdout, onLine, () => fail("it wrote an endless line"));
  void child.ended.then((exit) => {
    const report = () => fail(`it ended with ${nameOfExit(exit)}: ${lastLines(child.stderrFile)}`);
    // Its last lines may still be in the pipe.
    if (stdout.closed) report();
    else stdout.once("close", report);
  });
  return received;
}

function settleable() {
  let resolve: () => void = () => undefined;
  let reject: (error: Error) => void = () => undefined;
  const promise = new Promise<void>((onResolved, onRejected) => {
    resolve = onResolved;
    reject = onRejected;
  });
  // Avoids an unhandled rejection if the process exits while nothing awaits it.
  promise.catch(() => undefined);
  return { promise, resolve, reject };
}

function failed(child: Child, why: string): HarnessError {
  return new HarnessError("WORKLOAD_FAILED", `workload: ${why}`, {
    hint: `Read ${child.stderrFile}.`,
  });
}
