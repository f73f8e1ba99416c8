/**
 * Serves requests to a running cluster: one from `faultline up`, or one kept after a failed run. It
 * wraps the rig, the harness's handle on the cluster, opens a control port, and writes the file
 * through which other commands find it.
 */

import { randomBytes } from "node:crypto";
import { guestOf } from "../../../harness/guests/registry.ts";
import { ROUTE_FACTOR } from "../../../harness/record/fibre.ts";
import {
  isReal,
  type RealRig,
  type Rig,
  type SavedDisk,
  saveDisks,
} from "../../../harness/rig/rig.ts";
import { messageOf } from "../../../harness/support/errors.ts";
import type { AnyFault } from "../../faults/registry.ts";
import type { LeftBehind } from "../../run/run.ts";
import { HandFaults } from "../../run/steps/by-hand.ts";
import type { Injection } from "../../run/steps/injections.ts";
import { MachineLog } from "./alerts/machine-log.ts";
import type { LiveApplication } from "./application.ts";
import type { LiveContext } from "./context.ts";
import { clusterFolder, removeClusterFile, writeClusterFile } from "./control/cluster-file.ts";
import { type ClusterStatus, type ControlRequest, unknownRequest } from "./control/control.ts";
import { type ControlServer, startControlServer } from "./control/control-server.ts";
import { retryExited } from "./exits.ts";
import { IncidentWatch } from "./incidents/watch.ts";
import { type Op, REQUESTS } from "./requests.ts";
import { distanceOf, stateOf, statusOf } from "./status.ts";
import { keepWritingBack } from "./write-back.ts";

export interface ServiceOptions
  extends Partial<
    Pick<LiveContext, "planRestart" | "routeFactor" | "unit" | "guest" | "project" | "dataDir">
  > {
  readonly name: string;
  /** Where other commands look for cluster files. */
  readonly folder: string;
  readonly level: number;
  readonly application?: LiveApplication | undefined;
  /** The folder of `--data`. */
  readonly keptIn?: string | undefined;
  /** Faults that a run left active. `heal` ends them too. */
  readonly open?: readonly Injection[];
  /** The faults that can be injected. Default: the built-in ones. */
  readonly known?: readonly AnyFault[];
  /** Receives errors that no request is waiting for, such as that of a timed heal. */
  readonly onError: (message: string) => void;
}

const STATUS_EVERY_US = 200_000;
const SECRET_BYTES = 16;

export class ClusterService implements LiveContext {
  readonly name: string;
  readonly rig: RealRig;
  readonly faults: HandFaults;
  readonly incidents: IncidentWatch;
  readonly machine: MachineLog;
  readonly level: number;
  readonly levels: Map<string, number>;
  readonly routeFactor: number;
  readonly unit: LiveContext["unit"];
  readonly guest: LiveContext["guest"];
  readonly planRestart: LiveContext["planRestart"];
  readonly dataDir: LiveContext["dataDir"];
  readonly project: LiveContext["project"];
  consoleUrl: string | null = null;
  readonly #folder: string;
  #server: ControlServer | null = null;
  #last: Promise<unknown> = Promise.resolve();
  #pendingActs = 0;
  readonly #stopWritingBack: () => void;
  #isStopped = false;
  #isPublished = false;

  /** Starts serving. The caller must `close` the service, and still owns the rig. */
  static async open(rig: RealRig, options: ServiceOptions): Promise<ClusterService> {
    const images = [...(await saveDisks(rig))];
    const service = new ClusterService(rig, images, options);
    try {
      await service.#publish();
    } catch (error: unknown) {
      service.close();
      throw error;
    }
    return service;
  }

  private constructor(rig: RealRig, images: SavedDisk[], options: ServiceOptions) {
    this.name = options.name;
    this.rig = rig;
    this.level = options.level;
    this.levels = new Map(Object.entries(rig.vmLevels ?? {}));
    this.routeFactor = options.routeFactor ?? ROUTE_FACTOR.default;
    this.unit = options.unit ?? "mi";
    this.guest = options.guest ?? guestOf({});
    this.planRestart = options.planRestart;
    this.dataDir = options.dataDir;
    this.project = options.project;
    this.#folder = options.folder;
    this.faults = new HandFaults(
      rig,
      { images, open: options.open ?? [], known: options.known },
      (act) => {
        this.exclusive(act).catch((error: unknown) => {
          options.onError(messageOf(error));
        });
      },
    );
    this.#stopWritingBack = keepWritingBack(rig.guestCache);
    this.machine = new MachineLog(rig);
    this.incidents = new IncidentWatch({
      rig,
      application: options.application,
      status: () => stateOf(this),
      distance: () => distanceOf(this),
      keptIn: options.keptIn,
      isChanging: () => this.#pendingActs > 0,
      onError: options.onError,
    });
  }

  status(): ClusterStatus {
    return statusOf(this);
  }

  handle({ op, ...args }: ControlRequest): Promise<unknown> {
    if (!Object.hasOwn(REQUESTS, op)) return Promise.reject(unknownRequest(op));
    return REQUESTS[op as Op].handle(this, args);
  }

  /** Reports the status periodically until `down` or `signal`. Throws if the rig breaks. */
  async run(signal: AbortSignal, onStatus: (status: ClusterStatus) => void): Promise<void> {
    while (!signal.aborted && !this.#isStopped) {
      onStatus(this.status());
      await retryExited(this);
      for (const id of this.faults.spent()) await this.exclusive(() => this.faults.heal(id));
      await this.rig.until(this.rig.now() + STATUS_EVERY_US);
    }
  }

  exclusive<Value>(act: () => Promise<Value>): Promise<Value> {
    this.#pendingActs += 1;
    const turn = this.#last
      .then(() => this.incidents.quicken())
      .then(act)
      .finally(() => {
        this.#pendingActs -= 1;
      });
    this.#last = turn.catch(() => undefined);
    return turn;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  stop(): void {
    this.#isStopped = true;
  }

  close(): void {
    this.#server?.close();
    this.#stopWritingBack();
    this.incidents.close();
    this.machine.close();
    this.faults.close();
    if (this.#isPublished) removeClusterFile(this.#folder, this.name);
  }

  async #publish(): Promise<void> {
    const { rig, name, level } = this;
    const secret = randomBytes(SECRET_BYTES).toString("hex");
    this.#server = await startControlServer(rig.real.control, secret, (asked) =>
      this.handle(asked),
    );
    writeClusterFile(this.#folder, rig.real.privateDir, {
      schema: 1,
      name,
      pid: process.pid,
      number: rig.real.number,
      level,
      proxy: rig.proxy,
      control: rig.real.control,
      secret,
      clients: [...rig.clients()],
      runDir: rig.real.runDir,
      startedAt: new Date().toISOString(),
    });
    this.#isPublished = true;
  }
}

/** Serves a run's cluster until `use` ends. Does nothing unless it has real processes. */
export async function keepCluster(
  rig: Rig,
  { verdict: { level, seed }, faults: open, known }: LeftBehind,
  { out, onError }: { readonly out: string; readonly onError: (message: string) => void },
  use: (kept: ClusterService) => Promise<unknown>,
): Promise<void> {
  if (!isReal(rig)) return;
  await rig.release();
  const place = { name: `kept-${seed}`, folder: clusterFolder(out) };
  const kept = await ClusterService.open(rig, { ...place, level, open, known, onError });
  try {
    await use(kept);
  } finally {
    kept.close();
  }
}
