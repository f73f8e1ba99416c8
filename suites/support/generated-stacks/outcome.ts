/** Runs generated stacks under plain Compose or as a guest, and observes the same facts of both. */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import { runImage } from "../../../harness/bed/compose/image-tag.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { waitFor } from "../command.ts";
import { docker } from "../docker.ts";
import { edit, ProtectedStack } from "../protected-stack.ts";
import { CLIENT, composeFileOf, HOURLY, IMAGE, type Service, type Stack } from "./generate.ts";

interface ServiceOutcome {
  /** The marks that the file orders before its start, as far as it found them. Null: no start. */
  readonly after: readonly string[] | null;
  readonly starts?: number;
  /** `running`, `healthy`, `unhealthy` or `exited 3`. */
  readonly end?: string | undefined;
  readonly wasChecked?: boolean;
}

export interface Outcome {
  /** The service that is blamed if the start fails. */
  readonly culprit: string | null;
  readonly services: Readonly<Record<string, ServiceOutcome>>;
}

type States = ReadonlyMap<string, string>;

const SETTLED_WITHIN_MS = 120_000;
const POLL_MS = 1_500;
/** A host's log also has its events, and `guest-progress` repeats the guest's last line. */
const HOST_EVENTS = /^\{"level":.*$/gm;

/** BusyBox and service.sh. It needs no registry. */
export async function buildServiceImage(folder: string): Promise<void> {
  copyFileSync(`${process.env["FAULTLINE_VM_PARTS"]}/bin/busybox`, join(folder, "busybox"));
  const script = join(packageRoot(), "suites/support/generated-stacks/service.sh");
  copyFileSync(script, join(folder, "service.sh"));
  const steps = ["FROM scratch", "COPY busybox /bin/", "COPY service.sh /", "WORKDIR /tmp"];
  writeFileSync(join(folder, "Dockerfile"), steps.join("\n"));
  await docker("build", "-q", "-t", IMAGE, folder);
}

/** The last mark of each dependency that must precede the service's start, also through others. */
export function marksBefore({ needs }: Service): readonly string[] {
  const marks = needs.flatMap(({ on, condition }) => {
    const { name, exits, check, fails } = on;
    if (condition === "started") return marksBefore(on);
    const checks = fails === true ? check?.retries : check?.results.length;
    const isExit = condition !== "healthy" || (fails === true && exits.length > 0);
    return [
      ...marksBefore(on),
      isExit ? `${name}.exit-${exits.length}` : `${name}.check-${checks}`,
    ];
  });
  return [...new Set(marks)];
}

function linesOf(log: string, { name }: Service, kind: string): readonly string[] {
  return log.match(new RegExp(`@${name} ${kind}\\b.*`, "g")) ?? [];
}

function afterOf(log: string, service: Service): ServiceOutcome["after"] {
  const found = linesOf(log, service, "start")[0]?.split(" ");
  return found === undefined ? null : marksBefore(service).filter((mark) => found.includes(mark));
}

/** It has ended, or stays and has had enough checks with its last result. */
function isSettled(service: Service, log: string, states: States): boolean {
  const { name, check } = service;
  if (states.get(name)?.startsWith("exited") === true) return true;
  const checks = check === undefined || check.interval === HOURLY ? 0 : check.retries + 1;
  return (
    linesOf(log, service, "stays").length > 0 &&
    linesOf(log, service, "final-check").length >= checks
  );
}

interface Observer {
  log(): Promise<string>;
  states(): Promise<States>;
}

/** @throws Error if a service does not settle */
async function settledOutcome(services: readonly Service[], observer: Observer): Promise<Outcome> {
  let unsettled = "";
  const read = async (): Promise<Outcome | null> => {
    await pause(POLL_MS);
    // A state is read after the lines that settle it, and an exit before the lines that it ends.
    const earlierLog = await observer.log();
    const states = await observer.states();
    unsettled = services
      .filter((service) => !isSettled(service, earlierLog, states))
      .map(({ name }) => `${name} (${states.get(name)})`)
      .join(", ");
    if (unsettled !== "") return null;
    const log = await observer.log();
    const outcomeOf = (service: Service): ServiceOutcome => ({
      after: afterOf(log, service),
      starts: linesOf(log, service, "start").length,
      end: states.get(service.name),
      ...(service.check?.interval === HOURLY && {
        wasChecked: linesOf(log, service, "(final-)?check").length > 0,
      }),
    });
    const outcomes = services.map((service) => [service.name, outcomeOf(service)] as const);
    return { culprit: null, services: Object.fromEntries(outcomes) };
  };
  return waitFor(read, () => unsettled, SETTLED_WITHIN_MS);
}

/** How far the others had come when the start failed is a race, so their ends are left out. */
function failedOutcome(services: readonly Service[], error: string, log: string): Outcome {
  const outcomes = services.map((service) => [service.name, { after: afterOf(log, service) }]);
  const culprit = services.find(({ name }) => error.includes(name))?.name ?? error;
  return { culprit, services: Object.fromEntries(outcomes) as Outcome["services"] };
}

function projectOf(folder: string, stacks: readonly Stack[]): ProtectedStack {
  mkdirSync(folder);
  writeFileSync(join(folder, "compose.yml"), composeFileOf(stacks));
  return new ProtectedStack(folder);
}

const INSPECTED = `{{index .Config.Labels "com.docker.compose.service"}} {{.State.Status}} \
{{.State.ExitCode}} {{with index .State "Health"}}{{.Status}}{{end}}`;

export async function underCompose(folder: string, stacks: readonly Stack[]): Promise<Outcome> {
  const project = projectOf(folder, stacks);
  project.env["COMPOSE_FILE"] = "compose.yml";
  const services = stacks.flatMap((stack) => stack.services);
  const log = (): Promise<string> => project.compose("logs");
  const states = async (): Promise<States> => {
    const containers = (await project.compose("ps -aq")).split("\n");
    const lines = (await docker("inspect", "--format", INSPECTED, ...containers)).split("\n");
    const entries = lines.map((line) => {
      const [name = "", status = "", code, health = ""] = line.split(" ");
      if (status === "exited") return [name, `exited ${code}`] as const;
      return [name, status === "running" && health.endsWith("healthy") ? health : status] as const;
    });
    return new Map(entries);
  };
  try {
    const error = await project.compose("up -d").then(
      () => null,
      (failure: unknown) =>
        (failure as { readonly stderr: string }).stderr.trim().split("\n").at(-1) ?? "",
    );
    if (error !== null) return failedOutcome(services, error, await log());
    return await settledOutcome(services, { log, states });
  } finally {
    await project.compose("down -v -t 0");
  }
}

/** A live cluster, without the idle containers of its members. */
export async function asGuest(folder: string, stacks: readonly Stack[]): Promise<Outcome> {
  const project = projectOf(folder, stacks);
  const services = stacks.flatMap((stack) => stack.services);
  const log = async (): Promise<string> =>
    (await project.compose("logs --no-log-prefix host-a host-b")).replaceAll(HOST_EVENTS, "");
  const states = async (): Promise<States> => {
    const status = JSON.parse(await project.faultline("status --json")) as ClusterStatus;
    const entries = (status.vms?.[0]?.members ?? []).map(({ name, state, exitStatus = 0 }) => {
      const hasEnded = state === "exited" || state === "completed";
      return [name, hasEnded ? `exited ${exitStatus}` : state] as const;
    });
    return new Map(entries);
  };
  let output = "";
  const endOfStart = async (): Promise<RegExpExecArray | null> => {
    await pause(POLL_MS);
    output = (await project.compose("logs --no-log-prefix controller")).replaceAll(/\s+/g, " ");
    return /hint: (?<hint>.*?\.( |$))|runs the VM/.exec(output);
  };
  await project.init(`--guest ./compose.yml --option client=tcp://${CLIENT}:80`);
  try {
    // A stall of a busy machine must not start the members a second time.
    edit(
      folder,
      "faultline.yml",
      "- --controller",
      "- --controller\n      - --failure-timeout=10s",
    );
    project.env["FAULTLINE_IMAGE"] = runImage();
    if ((await docker("images", "-q", `${runImage()}-mounts`)) === "")
      await project.compose("build controller");
    await project.compose("up -d controller switch-a switch-b");
    const { hint } = (await waitFor(endOfStart, () => output, SETTLED_WITHIN_MS)).groups ?? {};
    if (hint !== undefined) return failedOutcome(services, hint, await log());
    return await settledOutcome(services, { log, states });
  } finally {
    await project.compose("down -v -t 0");
  }
}
