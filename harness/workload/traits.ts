/**
 * The properties of each kind of workload: generated operations, a URL, or a user's `.http` request
 * file. Shared code calls `traitsOf` instead of testing for a kind. The workload's name is enough
 * for that, so a stored run can be checked without the workload's file.
 */
import { allowedLossMsOf } from "../check/requests/allowances.ts";
import type { Address } from "../rig/connection.ts";
import { CLUSTER_HOST } from "./clients/http.ts";
import { isUrl } from "./registry.ts";
import { notesOnSkipping, servicesOf, withoutCommandReads } from "./requests/commands/uses.ts";
import { PERIOD_MS, RequestLoad, type RequestSetting } from "./requests/load.ts";
import { DRAIN_MS } from "./requests/sending/drain.ts";
import { unverifiableIn } from "./requests/sending/setup-record.ts";
import {
  isRequestFile,
  type Origin,
  type RequestFile,
  requestFileAt,
} from "./requests/syntax/file.ts";
import type { SentInputs } from "./requests/syntax/inputs.ts";

export interface WorkloadTraits {
  /** Its HTTP requests take the place of the probe's writes, and it has no other clients. */
  readonly replacesProbe: boolean;
  /** The time between two of those requests, unless the run has another rate. */
  readonly probePeriodMs?: number;
  /**
   * What the history shows of the data. `keys`: reads and writes throughout the run. `ids`: writes
   * that are each sent once, and read only at the end. `none`: only whether requests were served.
   */
  readonly data: "keys" | "ids" | "none";
  /** How long its start may take, if it does more than wait for a first reply. */
  readonly startMs?: number;
  /** Present if a user's file defines its requests. Its members read that file. */
  readonly requests?: {
    /** The origins that the requests go to, each with its line. The write's origin is first. */
    origins(): readonly Origin[];
    /** Notes on the parts of the file that are ignored. */
    notes(): readonly string[];
    /** The options that a plan leaves out unless the user has set them. */
    readonly defaults: Readonly<Record<string, number>>;
    /** The note that names the requests that are not sent, if there are any. */
    ignored(): string | undefined;
    /** The services that its `COUNT` and `EXEC` name, each with its line. */
    services(): readonly Origin[];
    /** See the function of that name. */
    notesOnSkipping(who: string, runsSetup: boolean): readonly string[];
    hasRead(use?: FileUse): boolean;
    /** The longest time of its `@allow loss` lines. */
    allowedLossMs(): number | undefined;
    /** The place of a setup request whose effect a restart could undo unnoticed. */
    unverifiableSetup(): string | undefined;
    /** What another machine needs to read the same file. */
    inputs(): SentInputs;
    open(setting: RequestSetting & FileUse): RequestLoad;
  };
}

/** Which reads of a request file are left out. */
interface FileUse {
  /** All of them: the writes are never read back. */
  readonly isTimedOnly?: boolean;
  /** Those that are a `COUNT` or an `EXEC`. */
  readonly skipsCommands?: boolean | undefined;
}

function fileFor(path: string, { isTimedOnly, skipsCommands }: FileUse = {}): RequestFile {
  const file = requestFileAt(path);
  if (isTimedOnly === true) return { ...file, reads: [] };
  return skipsCommands === true ? withoutCommandReads(file) : file;
}

const OF_OPERATIONS: WorkloadTraits = { replacesProbe: false, data: "keys" };

/** An HTTP request costs more than a write, and may go to a service that others use. */
const OF_URL: WorkloadTraits = { replacesProbe: true, probePeriodMs: 10, data: "none" };

function ofRequestFile(path: string): WorkloadTraits {
  return {
    replacesProbe: true,
    probePeriodMs: PERIOD_MS,
    data: "ids",
    // The start verifies that writes can be read back, which may wait for the application's queues.
    startMs: 600_000,
    requests: {
      origins: () => requestFileAt(path).origins,
      notes: () => requestFileAt(path).notes,
      ignored: () => requestFileAt(path).ignored,
      inputs: () => requestFileAt(path).inputs,
      defaults: { drainMs: DRAIN_MS },
      services: () => servicesOf(requestFileAt(path)),
      notesOnSkipping: (who, runsSetup) => notesOnSkipping(requestFileAt(path), who, runsSetup),
      hasRead: (use) => fileFor(path, use).reads.length > 0,
      allowedLossMs: () => allowedLossMsOf(requestFileAt(path).reads),
      unverifiableSetup: () => unverifiableIn(requestFileAt(path))?.at,
      open: (setting) => new RequestLoad(fileFor(path, setting), setting),
    },
  };
}

export function traitsOf(workload = ""): WorkloadTraits {
  if (isUrl(workload)) return OF_URL;
  return isRequestFile(workload) ? ofRequestFile(workload) : OF_OPERATIONS;
}

export function addressOfUrl(url: string): Address {
  const { hostname, port, protocol } = new URL(url);
  return { address: hostname, port: Number(port || (protocol === "https:" ? 443 : 80)) };
}

/** The hosts that the requests of a file or a URL go to, other than the cluster itself. */
export function originsOf(workload = ""): readonly Address[] {
  const lines = traitsOf(workload).requests?.origins() ?? [];
  const urls = isUrl(workload) ? [workload] : lines.map(({ text }) => text);
  return urls.map(addressOfUrl).filter(({ address }) => address !== CLUSTER_HOST);
}

/** The host that gets the writes. Undefined if it is the cluster itself, or there are no requests. */
export function writeOriginOf(workload = ""): Address | undefined {
  const url = isUrl(workload) ? workload : traitsOf(workload).requests?.origins()[0]?.text;
  const origin = url === undefined ? undefined : addressOfUrl(url);
  return origin?.address === CLUSTER_HOST ? undefined : origin;
}
