/**
 * Generates faultline.yml. Given after the user's compose file, it adds the cluster and moves the
 * members into it: the switch of the clients' site takes their names and ports, and their own
 * containers idle, for `depends_on` and `docker compose exec`.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix, relative, sep } from "node:path";
import { readConfig } from "../../../docker/file/config.ts";
import type { Config, Env } from "../../../docker/file/deployment.ts";
import { GENERATED_FILE } from "../../../docker/file/model.ts";
import { sourcesOf } from "../../../docker/file/sources.ts";
import type { SiteName } from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import { traitsOf } from "../../../workload/traits.ts";
import { BUSYBOX, RUNTIME } from "../manifest/layout.ts";
import { manifestOf } from "../plan/launch.ts";
import { inputsOf, mirroredMountsOf } from "../plan/mounts.ts";
import type { PortPlan } from "../plan/ports.ts";
import { composeText, literal, replacing, without } from "../read/compose-yaml.ts";
import { listOf, pathIn, targetOf } from "../read/fields.ts";
import { type ComposeGuest, type Member, refuseGuest } from "../read/members.ts";
import { CHECK, SETUP, type ShippedService } from "../read/shipped.ts";
import { clusterOf } from "./cluster-file.ts";
import { handOversOf, imageVolumesOf, RUNTIME_VOLUME } from "./hand-over.ts";
import { frontNetworksOf, placeAmong, readOnlyMountOf } from "./host-service.ts";
import {
  checkOf,
  earlierDocumentsOf,
  inheritedBy,
  type LayeredGuest,
  problemsOfChecks,
  problemsOfFiles,
  problemsOfHandOvers,
  type Values,
  withoutSecrets,
} from "./inherited.ts";
import { problemsOfProject, problemsOfPublished } from "./refusals.ts";

const JOB_NOTE = "Nothing ran here: this job runs in the guest, at the first `up` after `down`.";
const HEALTHY = { condition: "service_healthy" } as const;
const STARTED = { condition: "service_started" } as const;
/** Compose starts no container of such a service, and no other service waits for it. */
const LEFT_OUT = { scale: 0, deploy: { replicas: 0 }, ...without(["depends_on"]) };

/** What the controller needs to send a request file. It holds no secret. */
export interface LiveRequests {
  /** Absolute. */
  readonly file: string;
  /** That file, and those that it reads. */
  readonly files: readonly string[];
  /** The names of the environment's variables that it reads. */
  readonly variables: readonly string[];
  /** Of the services that it calls. */
  readonly networks: readonly string[];
}

interface Request {
  readonly guest: ComposeGuest;
  readonly ports: PortPlan;
  /** The application's. */
  readonly site: SiteName;
  readonly requests?: LiveRequests | undefined;
  /** The options of the VM at Level 3, as `name=value`. */
  readonly options: readonly string[];
  /** The command that writes the file again. */
  readonly command: string;
}

/** @throws HarnessError BAD_SCENARIO if the cluster does not fit into the user's project */
export async function overlayOf(request: Request, env: Env): Promise<string> {
  const { layers } = sourcesOf({ files: request.guest.files, envFile: [] }, env);
  const guest = { ...request.guest, layers };
  refuseGuest(guest, [...problemsOfProject(guest), ...problemsOfFiles(guest)]);
  // Compose reads a draft, which validates it and gives the values of the user's variables.
  const merged = await mergedWith(guest, textOf(request, guest, {}), env);
  const values = merged.services[CHECK]?.environment ?? {};
  refuseGuest(guest, [
    ...problemsOfPublished(guest, merged).map((text) => ({ text })),
    ...problemsOfHandOvers(guest, merged),
    ...problemsOfChecks(guest, values),
  ]);
  return textOf(request, guest, values);
}

async function mergedWith(
  { compose, files, redact }: ComposeGuest,
  text: string,
  env: Env,
): Promise<Config> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-"));
  const draft = join(folder, GENERATED_FILE);
  const invalid = (why: string): HarnessError =>
    new HarnessError(
      "BAD_SCENARIO",
      `Compose accepts your project, but not with ${GENERATED_FILE}: ${why}`,
      {
        hint: "If an included file has variables of its own, move them to the project's .env. `faultline run` needs no such file.",
      },
    );
  try {
    writeFileSync(draft, text);
    return await readConfig(compose, [...files, draft], { env, redact, invalid });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function textOf(request: Request, guest: LayeredGuest, values: Values): string {
  const { ports } = request;
  const { members } = guest;
  const settings = members.map((member) => ({ ...member.settings, ...inputsOf(member, guest) }));
  const commands = hasCommands(request) && ({ takesCommands: true } as const);
  const manifest = { ...withoutSecrets(manifestOf(guest, ports), guest, values), ...commands };
  const names = commands && { members: members.map(({ name }) => name) };
  const outline = { ...ports.outline, ...commands, ...names };
  const cluster = clusterOf(guest, outline, { ...placeAmong(settings, guest), manifest });
  const { controller, [SETUP]: setup } = cluster.services;
  const frontName = `switch-${request.site}`;
  const front = cluster.services[frontName] as ShippedService;
  const services = {
    ...Object.fromEntries(members.map((member) => [member.name, placeholderOf(member, guest)])),
    ...Object.fromEntries(guest.leftOut.map((name) => [name, LEFT_OUT])),
    ...cluster.services,
    controller: liveControllerOf(controller as ShippedService, request),
    [frontName]: {
      ...front,
      networks: frontNetworksOf(guest, ports),
      ports: [...listOf(front.ports), ...ports.published],
    },
    ...handOversOf(guest, (member) => inheritedBy(member, guest)),
    [SETUP]: { ...setup, depends_on: { [CHECK]: { condition: "service_completed_successfully" } } },
    [CHECK]: { ...setup, ...checkOf(guest, values, request.command) },
  };
  const volumes = { ...cluster.volumes, ...imageVolumesOf(guest) };
  const documents = [...earlierDocumentsOf(guest), { ...cluster, services, volumes }];
  return documents.map(composeText).join("---\n");
}

/** The controller can run commands in the members only if the request file needs that. */
function hasCommands({ requests, guest }: Request): boolean {
  const services = traitsOf(requests?.file).requests?.services() ?? [];
  return services.some(({ text }) => guest.members.some(({ name }) => name === text));
}

/** It does not depend on the application, which depends on it. */
function liveControllerOf(base: ShippedService, request: Request): object {
  const { guest, site, requests } = request;
  const options = [...request.options, ...(site === "b" ? ["siteB=all"] : [])];
  const command = [...listOf(base.command), ...options.map((option) => `--option=${option}`)];
  const controller = { ...base, command, depends_on: { "host-a": STARTED, "host-b": STARTED } };
  if (requests === undefined) return controller;
  const { file, files, variables, networks } = requests;
  const inContainer = placesOf(files);
  // Each file is bound by itself, so the rest of the user's folder stays out of the container.
  const mounts = files.map((path) => ({
    type: "bind",
    source: pathIn(guest, path),
    target: inContainer(path),
    read_only: true,
  }));
  return {
    ...controller,
    command: [...command, literal(`--workload=${inContainer(file)}`)],
    environment: {
      ...Object.fromEntries(variables.map((name) => [name, null])),
      ...base.environment,
    },
    networks: [...base.networks, ...networks],
    volumes: [...listOf(base.volumes), ...literal(mounts)],
  };
}

/** Gives files the same relative paths under /workload, since they refer to each other so. */
function placesOf(files: readonly string[]): (path: string) => string {
  let common = dirname(files[0] ?? "");
  const isOutside = (path: string): boolean => relative(common, path).split(sep)[0] === "..";
  while (files.some(isOutside)) common = dirname(common);
  return (path) => posix.join("/workload", ...relative(common, path).split(sep));
}

/** It keeps the image and the environment, so the image's client programs work there. */
function placeholderOf(member: Member, guest: ComposeGuest): object {
  const awaited = ["controller", "host-a", "host-b", "switch-a", "switch-b"];
  const mirrored = mirroredMountsOf(member, guest);
  const mounts = member.settings.volumes
    .filter((mount) => !mirrored.includes(mount))
    .map((mount) => (mount.type === "bind" ? readOnlyMountOf(mount, guest) : mount));
  // Docker would make an anonymous volume of each, which `down` leaves.
  const covers = mirrored
    .map(targetOf)
    .filter((target) => member.image.config.Volumes.some((it) => posix.resolve("/", it) === target))
    .map((target) => ({ type: "tmpfs", target }));
  // `up --wait` accepts an exit only of a service whose completion another one waits for.
  const mustComplete = Object.values(guest.config.services).some(
    (service) => service.depends_on[member.name]?.condition === "service_completed_successfully",
  );
  return {
    ...without(["ports", "labels", "links"]),
    entrypoint: mustComplete ? [BUSYBOX, "echo", JOB_NOTE] : [BUSYBOX, "sleep", "inf"],
    command: [],
    init: true,
    restart: "no",
    stop_signal: "SIGTERM",
    networks: replacing(["clients"]),
    volumes: replacing([`${RUNTIME_VOLUME}:${RUNTIME}:ro`, ...literal([...mounts, ...covers])]),
    healthcheck: replacing({ test: ["CMD", BUSYBOX, "true"], interval: "2s" }),
    depends_on: {
      ...withoutHealthWaits(member, guest),
      ...Object.fromEntries(awaited.map((name) => [name, HEALTHY])),
    },
  };
}

/**
 * The guest keeps the members' order. Between their placeholders, each wait for health would only
 * add the interval of a check.
 */
function withoutHealthWaits({ settings }: Member, { members }: ComposeGuest): object {
  const waits = Object.entries(settings.depends_on).filter(
    ([name, { condition }]) =>
      condition === HEALTHY.condition && members.some((member) => member.name === name),
  );
  return Object.fromEntries(
    waits.map(([name, wait]) => [name, { ...wait, condition: "service_started" }]),
  );
}
