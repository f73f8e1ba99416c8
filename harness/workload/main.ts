/**
 * Entry point of the process that runs a workload's clients. It is a separate process because
 * spawning blocks the harness for tens of milliseconds, which would look like downtime.
 * harness/vm/real/workload-process.ts starts it.
 *
 * stdin takes one command per line from the harness: `phase calm` (the baseline), `phase fault`,
 * `slow-down`, `crowd on`, `crowd off`, `lone <command>`, `drain <deadline>` or
 * `finish <deadline> [<last fault>]` (run clock, microseconds). Until the clients are ready,
 * `replied <time>` gives the last reply that a switch has seen. EOF means that the harness is
 * gone.
 *
 * stdout has one JSON document per line.
 * - `{"ready":true}` once the application in the VM has replied at every site
 * - `{"inFlightWrites":n}` and `{"probeReplies":n}`, when they change
 * - `{"probeStatus":status}` before `ready`, and when it changes
 * - `{"secret":pattern}` as soon as it learns of one, also before `ready`
 * - `{"drained":true}` after `drain`, once no operation is in flight or the deadline has passed
 * - `{"finishing":true}` every second from `finish` on
 * - `{"progress":line}` while a request file waits for its application, and during a long read-back
 * - `{"failed":message,"hint":text,"code":code}` before it exits, if it finds no service or the
 *   workload is broken
 * - `{"done":true,"operations":{"ok":n,"fail":n,"info":n}}` once the history is complete
 *
 * Exit status: 0 if done, failed, asked to stop or the harness is gone; 3 for a bug; 4 for bad
 * usage.
 */

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import * as v from "valibot";
import { readSecrets } from "../../node/native/secrets.ts";
import { isFields } from "../record/parse.ts";
import { HISTORY_SCHEMA } from "../record/schemas.ts";
import { openHistory } from "../record/writer.ts";
import { LONE_COMMANDS } from "../rig/client.ts";
import { HarnessError } from "../support/errors.ts";
import { addSecretPattern, hideSecrets, onSecret } from "../support/secrets.ts";
import { VALUE_BYTES } from "./builtin/generator.ts";
import { guestEndpoint, KV_CLIENT } from "./clients/guest-endpoint.ts";
import { relayedServices } from "./clients/service-relay.ts";
import type { GuestClient } from "./contract.ts";
import { createRecorder } from "./history/recorder.ts";
import { realClock } from "./real-clock.ts";
import { loadWorkload } from "./registry.ts";
import type { SetupRecord } from "./requests/sending/setup-record.ts";
import { traitsOf } from "./traits.ts";
import { type LoadOptions, RunningLoad } from "./workload.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const positive = v.pipe(v.number(), v.gtValue(0));

const target = v.object({
  address: v.pipe(v.string(), v.nonEmpty()),
  port: v.pipe(count, v.minValue(1), v.maxValue(65_535)),
});

/** The JSON file with which the harness configures this process. */
const WorkloadFileSchema = v.object({
  schema: v.literal(1),
  /** Loose, so that a new load setting reaches the clients without an entry here. */
  spec: v.looseObject({
    kind: v.picklist(["reference", "probe", "none"]),
    clients: v.pipe(count, v.maxValue(1_000)),
    workload: v.optional(v.string()),
    options: v.optional(v.record(v.string(), v.union([v.string(), v.number()]))),
    rate: v.optional(positive),
    timeoutMs: v.optional(positive),
    idleClients: v.optional(count),
    thinkMs: count,
    warmUpMs: count,
    calmMs: count,
    seed: v.pipe(v.number(), v.safeInteger()),
    keys: v.optional(v.picklist(["shared", "disjoint"]), "shared"),
    probePeriodMs: v.optional(positive),
    choosesRate: v.optional(v.boolean()),
    valueBytes: v.optional(v.pipe(count, v.minValue(1)), VALUE_BYTES),
  }),
  /** One for each VM and site. */
  targets: v.pipe(
    v.array(v.object({ site: v.string(), vm: v.optional(v.string()), target })),
    v.minLength(1),
  ),
  client: v.optional(v.custom<GuestClient>(isFields), KV_CLIENT),
  /** Holds a `SetupRecord`, if the harness has sent the request file's setup. */
  setupFile: v.optional(v.string()),
  secretsFile: v.optional(v.string()),
  /** The harness sends `replied`. */
  isTrafficTold: v.optional(v.boolean()),
  historyFile: v.pipe(v.string(), v.minLength(1)),
  /** The run clock's zero on the machine's monotonic clock (`process.hrtime`), in microseconds. */
  runStartUs: count,
  scenario: v.string(),
  /** The scenario's seed, for the history's header; `spec.seed` seeds the clients. */
  seed: v.pipe(v.number(), v.safeInteger()),
});

type WorkloadFile = v.InferOutput<typeof WorkloadFileSchema>;

function readWorkloadFile(path: string): WorkloadFile {
  let content: unknown;
  try {
    content = JSON.parse(readFileSync(path, "utf8"));
  } catch (error: unknown) {
    refuse(`cannot read ${path}: ${String(error)}`);
  }
  const parsed = v.safeParse(WorkloadFileSchema, content);
  if (parsed.success) return parsed.output;
  const whys = parsed.issues.map((issue) => `${v.getDotPath(issue) ?? "file"}: ${issue.message}`);
  return refuse(`${path} is no workload file: ${whys.join("; ")}`);
}

const BUG = 3;
const BAD_USAGE = 4;
const TELL_EVERY_MS = 50;
const HEARTBEAT_MS = 1_000;

function refuse(why: string): never {
  process.stderr.write(`workload: ${why}\n`);
  process.exit(BAD_USAGE);
}

function fileFromArguments(): WorkloadFile {
  let path: string | undefined;
  try {
    path = parseArgs({ options: { file: { type: "string" } } }).values.file;
  } catch (error: unknown) {
    refuse(String(error));
  }
  if (path === undefined) refuse("--file <path> is missing");
  return readWorkloadFile(path);
}

/** The harness parses stdout, so what a user's workload prints goes to stderr. */
const toBed = process.stdout.write.bind(process.stdout);
process.stdout.write = process.stderr.write.bind(process.stderr);

function tell(document: unknown, then: () => void = () => undefined): void {
  toBed(`${JSON.stringify(document)}\n`, then);
}

function tellCounts(load: RunningLoad): NodeJS.Timeout {
  const told = { inFlightWrites: -1, probeReplies: 0, probeStatus: "" };
  const tellStatus = (): void => {
    const probeStatus = load.probeStatus();
    const text = JSON.stringify(probeStatus);
    if (text !== told.probeStatus) tell({ probeStatus });
    told.probeStatus = text;
  };
  tellStatus();
  return setInterval(() => {
    tellStatus();
    for (const name of ["inFlightWrites", "probeReplies"] as const) {
      const count = load[name]();
      if (count !== told[name]) tell({ [name]: count });
      told[name] = count;
    }
  }, TELL_EVERY_MS);
}

function crash(error: unknown): never {
  process.stderr.write(`workload: ${error instanceof Error ? error.stack : String(error)}\n`);
  process.exit(BUG);
}

let lastReplyAt = 0;

function takeReply(at: number): void {
  lastReplyAt = at;
}

/** Null after an error, which `onError` has been told. */
async function startLoad(
  { spec, targets, client, setupFile, isTrafficTold }: WorkloadFile,
  by: Pick<LoadOptions, "recorder" | "clock" | "onError">,
): Promise<RunningLoad | null> {
  try {
    // The harness wrote the file, and has checked that the user named this workload.
    await loadWorkload(spec.workload, process.cwd());
    const endpoints = targets.map((target) => ({
      ...target,
      target: {
        ...guestEndpoint(target.target, client, by.onError),
        services: relayedServices(),
        lastReplyAt: isTrafficTold ? () => lastReplyAt : undefined,
      },
    }));
    const earlierSetup =
      setupFile === undefined
        ? undefined
        : (JSON.parse(readFileSync(setupFile, "utf8")) as SetupRecord);
    const { application } = client;
    const isOfApplication = application && traitsOf(spec.workload).startMs !== undefined;
    const patience = isOfApplication ? { readyMs: application.startMs } : {};
    const load = new RunningLoad({ ...by, ...patience, spec, earlierSetup, targets: endpoints });
    await load.start((progress) => tell({ progress }));
    return load;
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    by.onError(error);
    return null;
  }
}

async function main(): Promise<void> {
  const file = fileFromArguments();
  for (const pattern of readSecrets(file.secretsFile)) addSecretPattern(pattern);
  // The harness saves and quotes logs, which may repeat a token that only the clients have seen.
  onSecret((secret) => tell({ secret }));
  const now = (): number => Number(process.hrtime.bigint() / 1_000n) - file.runStartUs;
  const history = openHistory(file.historyFile);
  const { scenario, seed } = file;
  history.write({ type: "header", schema: HISTORY_SCHEMA, scenario, seed });
  const leave = (): void => {
    history.close();
    process.exit(0);
  };
  process.on("SIGTERM", leave);
  process.on("SIGINT", leave);
  process.stdout.on("error", leave);
  const recorder = createRecorder((line) => history.write(line), now);
  let workload: RunningLoad | null = null;
  let isFinishing = false;

  async function finish(
    running: RunningLoad,
    deadline: number,
    lastFaultAt?: number,
  ): Promise<void> {
    setInterval(() => tell({ finishing: true }), HEARTBEAT_MS);
    await running.finish(deadline, (progress) => tell({ progress }), lastFaultAt);
    clearInterval(telling);
    history.close();
    tell({ done: true, operations: recorder.counts() }, () => process.exit(0));
  }

  createInterface({ input: process.stdin })
    .on("line", (line) => {
      if (line === "slow-down") return workload?.slowDown();
      if (line === "crowd on" || line === "crowd off") return workload?.crowd(line === "crowd on");
      const lone = LONE_COMMANDS.find((command) => line === `lone ${command}`);
      if (lone !== undefined) return workload?.lone(lone);
      const [word = "", argument = "", lastFault] = line.trim().split(/\s+/);
      const deadline = Number(argument);
      if (word === "replied") return takeReply(Number(argument));
      const isPhase = word === "phase" && (argument === "calm" || argument === "fault");
      const hasDeadline = argument !== "" && Number.isSafeInteger(deadline);
      const isStop = (word === "drain" || word === "finish") && hasDeadline;
      if (!isPhase && !isStop) refuse(`no such command: ${JSON.stringify(line)}`);
      if (workload === null) refuse(`${JSON.stringify(line)} came before the guest answered`);
      if (isFinishing) refuse(`${JSON.stringify(line)} came after \`finish\``);
      if (isPhase) {
        void workload.phase(argument);
        return;
      }
      if (word === "drain") {
        workload.stopLoops(deadline).then(() => tell({ drained: true }), crash);
        return;
      }
      isFinishing = true;
      finish(workload, deadline, lastFault === undefined ? undefined : Number(lastFault)).catch(
        crash,
      );
    })
    .on("close", leave);

  const onError = ({ message, hint, code }: HarnessError): void =>
    tell({ failed: hideSecrets(message), hint, code }, leave);
  workload = await startLoad(file, { recorder, clock: realClock(now), onError });
  if (workload === null) return;
  const telling = tellCounts(workload);
  tell({ ready: true, probeTimeoutMs: workload.probeTimeoutMs });
}

process.on("uncaughtException", crash);
process.on("unhandledRejection", crash);
main().catch(crash);
