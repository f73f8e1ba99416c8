/** The paths, variables and addresses that the generated compose file shares with its containers. */
import { STATE } from "../../../bed/compose/layout.ts";
import type { GuestVolume } from "../../../check/native/volume-blocks.ts";
import type { MemberPort, PublishedPort } from "../../../docker/file/published.ts";

/** Holds the controller's `Outline`, as JSON. */
export const OUTLINE_VARIABLE = "FAULTLINE_SERVICE";
/** Holds the hosts' `Manifest`, as JSON. */
export const MANIFEST_VARIABLE = "FAULTLINE_MANIFEST";

/** Holds the manifest's member at this index. Linux limits one variable to 128 KiB. */
export function memberVariableOf(index: number): string {
  return `${MANIFEST_VARIABLE}_${index}`;
}

/** A volume with BusyBox, and with what the members have handed over. */
export const RUNTIME = "/.faultline";
export const BUSYBOX = `${RUNTIME}/busybox`;
/** A volume with the files of each image. */
export const ROOTS = `${RUNTIME}/roots`;
/** The only folder of Faultline's image that a generated file may name (.config/entry-points.mjs). */
export const ENTRY_POINTS = "/app/dist/bin/entry";
/** The guest's scripts in that image. */
export const SCRIPTS = "/app/dist/harness/guests/compose/scripts";
/** A host writes the supervisor's plan here, in memory. */
export const PLAN = "/tmp/plan";
/** The supervisor's own folder, which ends with each boot. */
export const RUN = "/dev/shm/guest";
/** Hosts leave the client's login here for the controller. */
export const LOGIN_FILE = `${STATE}/login.json`;
/** While the controller keeps this file, the members of a native set-up keep running. */
export const HOLD_FILE = `${STATE}/hold-set-up`;
/** If this archive of an earlier first boot exists, scripts/boot.sh starts from its files. */
export const COPY_FILE = `${STATE}/first-boot.tar`;
/** In `extra_hosts`, Docker replaces this with its machine's address. A host knows that by this name. */
export const HOST_GATEWAY = "host-gateway";
/** The deadline of a boot. Init scripts may load a large dump. */
export const START_MS = 600_000;

export function handOverFolderOf(member: string): string {
  return `${RUNTIME}/members/${member}`;
}

/** The VM takes a run's commands on it. It is one of the cluster's, so no member's port has it. */
export const COMMAND_PORT = 7_001;

/**
 * Where a run's members take commands. Natively it is the socket of their host's container. For a VM
 * it is that of a switch, which has no TCP port for them.
 */
export function commandSocketOf(container: string): string {
  return `${STATE}/commands-${container}.sock`;
}

/** The host name at which switches reach the guest of a host. */
export function guestAddressOf(host: string): string {
  return `faultline-guest-${host}`;
}

/** What the controller knows of the guest. It holds no secret. */
export interface Outline {
  /** The URL of the port whose reply ends a boot. */
  readonly client: string;
  /** The member behind that port. */
  readonly clientMember: string;
  /** The TCP ports that the switches forward, with the client's first. */
  readonly ports: readonly number[];
  readonly memberPorts: readonly MemberPort[];
  /** The level that the containers are for. Default: 2. */
  readonly level?: number;
  readonly volumes?: readonly GuestVolume[];
  /** As in the manifest. */
  readonly takesCommands?: true;
  /** The names of the members that take them. Only a live cluster needs these. */
  readonly members?: readonly string[];
  /** By any service of the user's file. */
  readonly published: readonly PublishedPort[];
}
