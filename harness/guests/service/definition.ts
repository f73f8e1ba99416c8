/**
 * Makes a guest of the services of a user's compose file: `--guest ./compose.yml`, or `#app,db`.
 * harness/guests/compose plans and runs them.
 */

import * as v from "valibot";
import { DATA_DIR } from "../../../node/block/sandbox-script.ts";
import { serviceOf } from "../../bed/compose/layout.ts";
import type { Env } from "../../docker/file/deployment.ts";
import { HarnessError } from "../../support/errors.ts";
import {
  COMMAND_PORT,
  commandSocketOf,
  HOLD_FILE,
  LOGIN_FILE,
  OUTLINE_VARIABLE,
  type Outline,
  SCRIPTS,
  START_MS,
} from "../compose/manifest/layout.ts";
import { BOOT_ORDERS } from "../compose/manifest/manifest.ts";
import { badClient, defaultClientOf } from "../compose/plan/client.ts";
import { problemsOfMembers } from "../compose/plan/launch.ts";
import {
  APPLICATION_OPTIONS,
  limitsOfApplication,
  siteOfApplication,
} from "../compose/project/application.ts";
import { chooseMembers, levelOf, type Options, refuseGuest } from "../compose/read/members.ts";
import { shortNameOf, splitGuest } from "../compose/read/name.ts";
import type { ServiceGuest } from "../guest.ts";
import { CHECKPOINTED, UNSUPPORTED_AT_LEVEL_2 } from "../image/checkpoints.ts";
import { EMULATED_PACE } from "../image/qemu.ts";
import type { NativeProgram } from "../native/contract.ts";
import { NATIVE_EXCEPTIONS, recordedNative } from "../native/definition.ts";
import { clientOfUrl, parseGuestUrl, readinessOf } from "../native/url-client.ts";
import { type Exceptions, supportExcept } from "../support.ts";
import { inVm, VM_OPTIONS } from "./in-vm.ts";

/** Stands for a client port that only the requests will show. It offers no built-in workload. */
const UNKNOWN_CLIENT = "tcp://vm:1";
const IN_DOCKER = {
  why: "a service needs its container",
  instead:
    "Use --bed compose with `run` or `limits`. For a live cluster, use `faultline init --guest`.",
};
const EXCEPTIONS: Exceptions = {
  ...NATIVE_EXCEPTIONS,
  level3: undefined,
  steps: { ...NATIVE_EXCEPTIONS.steps, ...UNSUPPORTED_AT_LEVEL_2 },
  compose: undefined,
  local: IN_DOCKER,
  sim: IN_DOCKER,
  ssh: IN_DOCKER,
};
/** It has no default here, so that a plan holds it only if it was given. */
export const BOOT_OPTION = { boot: v.optional(v.picklist(BOOT_ORDERS)) };
/** A boot of the kernel and of every member under the emulator. */
const VM_BOOT_MS = 120_000;

/** Enough to check a stored run. The compose file is not read. */
export function recordedService(guest: string): ServiceGuest {
  return {
    ...recordedNative(shortNameOf(splitGuest(guest).listed)),
    kind: "service",
    ...supportExcept(EXCEPTIONS),
    atLevel3: {
      ...supportExcept({ ...EXCEPTIONS, ...CHECKPOINTED }),
      ...EMULATED_PACE,
      bootMs: VM_BOOT_MS,
    },
    hasApplication: true,
    ports: [],
  };
}

/**
 * The controller's container has no Docker, so the generated file describes the service to it.
 *
 * @throws HarnessError BAD_SCENARIO, NO_DOCKER
 */
export async function loadServiceGuest(
  guest: string,
  cwd: string,
  env: Env,
): Promise<ServiceGuest> {
  const described = env[OUTLINE_VARIABLE];
  if (described !== undefined) {
    const outline = JSON.parse(described) as Outline;
    const definition = defineService(guest, outline.client, () => outline);
    return {
      ...definition,
      validate(spec) {
        definition.validate?.(spec);
        requireContainersFor(levelOf(spec), outline);
      },
    };
  }
  const { readSource } = await import("../compose/read/source.ts");
  const source = await readSource(guest, env, { cwd, isIsolated: true });
  const clientWith = (options: Options): string =>
    defaultClientOf(chooseMembers(source, options), []);
  // That of several members depends on `--without` and on the requests.
  const fixedClient = source.listed.length === 1 ? clientWith({}) : "";
  const definition = defineService(guest, fixedClient, (options) => ({
    client: clientWith(options) || UNKNOWN_CLIENT,
  }));
  return {
    ...definition,
    source,
    validate(spec) {
      definition.validate?.(spec);
      const chosen = chooseMembers(source, spec.options, levelOf(spec));
      refuseGuest(chosen, problemsOfMembers(chosen));
      siteOfApplication(chosen, spec.options);
    },
  };
}

/** `FAULTLINE_LEVEL` may ask for a level whose containers faultline.yml does not have. */
function requireContainersFor(wanted: number, { level = 2 }: Outline): void {
  if (wanted === level || (wanted === 2 && level === 3)) return;
  throw new HarnessError("BAD_SCENARIO", `faultline.yml was written for Level ${level}`, {
    hint: `Run the \`init\` command from its top again, with --level ${wanted}.`,
  });
}

/** @param outlineWith needs more than the client only in the controller, which starts the cluster */
function defineService(
  guest: string,
  defaultClient: string,
  outlineWith: (options: Options) => Pick<Outline, "client"> & Partial<Outline>,
): ServiceGuest {
  const recorded = recordedService(guest);
  const program: NativeProgram = {
    name: recorded.name,
    port: 0,
    options: { client: defaultClient },
    startTimeoutMs: START_MS,
    command: () => ["sh", `${SCRIPTS}/boot.sh`, DATA_DIR],
  };
  return {
    ...recorded,
    program,
    options: { ...APPLICATION_OPTIONS, ...BOOT_OPTION, ...VM_OPTIONS },
    withOptions(options, isCheckpointed) {
      const outline = outlineWith(options);
      const { client: given = "" } = options;
      const url = parseGuestUrl(String(given) || outline.client);
      if ("problem" in url) throw badClient(url.problem);
      const { ports = [], published = [], memberPorts = [], clientMember = "" } = outline;
      const { client, ...rest } = clientOfUrl(url, { loginFile: LOGIN_FILE });
      const application = { published, memberPorts, startMs: limitsOfApplication(options).startMs };
      const takesCommands = isCheckpointed && outline.takesCommands === true;
      const vmPorts = takesCommands ? [...ports, COMMAND_PORT] : ports;
      const hosted = { ...program, ...readinessOf(url), port: ports[0] ?? 0 };
      return {
        ...(isCheckpointed ? inVm(hosted, vmPorts, options) : { program: hosted }),
        ports,
        ...(takesCommands && { privateSocketOf: (name) => commandSocketOf(serviceOf(name)) }),
        volumes: outline.volumes ?? [],
        supervised: { isContainer: true, clientMember, loginFile: LOGIN_FILE, holdFile: HOLD_FILE },
        ...rest,
        ...(client && { client: { ...client, application } }),
      };
    },
  };
}
