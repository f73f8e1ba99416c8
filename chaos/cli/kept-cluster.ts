/** A cluster that takes requests of other commands for as long as it is kept: after `up`, or when a run that failed is to be looked at. */
import { randomBytes } from "node:crypto";
import { removeClusterFile, writeClusterFile } from "../../harness/cluster/cluster-file.ts";
import type { ClusterStatus, ControlRequest, FaultView } from "../../harness/cluster/control.ts";
import { type ControlServer, startControlServer } from "../../harness/cluster/control-server.ts";
import { HarnessError } from "../../harness/errors.ts";
import type { LocalRig } from "../../harness/local/local-rig.ts";
import type { SavedDisk } from "../../harness/rig/rig.ts";
import type { Protection } from "../plan/steps.ts";
import { compareDisks } from "../run/compare-disks.ts";
import { HandFaults } from "../timeline/by-hand.ts";
import type { OpenFault } from "../timeline/timeline.ts";
import { drawAgain, renderHosts, statusLines } from "./cluster-text.ts";
import { type Shell, STATUS } from "./shell.ts";

export interface Keeping {
  readonly name: string;
  /** Of the cluster files. */
  readonly folder: string;
  readonly runDir: string;
  /** Of protection, at the start. */
  readonly level: Protection;
  /** What a run has broken before; `heal` mends it too. */
  readonly open?: readonly OpenFault[];
  readonly shell: Shell;
}

/** How often the status is looked at. Unit: microseconds. */
const LOOK_EVERY_US = 200_000;
const SECRET_BYTES = 16;

export class KeptCluster {
  readonly #rig: LocalRig;
  readonly #by: Keeping;
  #faults: HandFaults | null = null;
  #server: ControlServer | null = null;
  /** What is done to the rig, one after the other. */
  #last: Promise<unknown> = Promise.resolve();
  #isDown = false;
  /** The cluster file of its name is this one's. */
  #isNamed = false;
  #level: number;

  constructor(rig: LocalRig, by: Keeping) {
    this.#level = by.level;
    this.#rig = rig;
    this.#by = by;
  }

  /** From here on other commands find it. */
  async open(): Promise<void> {
    const rig = this.#rig;
    const { name, folder, runDir, open = [] } = this.#by;
    const images: SavedDisk[] = [];
    for (const host of rig.topology.hosts) images.push(await rig.saveDisk(host));
    this.#faults = new HandFaults(rig, { images, open }, (act) => {
      this.#inTurn(act).catch((error: unknown) => {
        this.#by.shell.err(`${error instanceof Error ? error.message : String(error)}\n`);
      });
    });
    const secret = randomBytes(SECRET_BYTES).toString("hex");
    this.#server = await startControlServer(rig.control, secret, (asked) => this.#handle(asked));
    writeClusterFile(folder, rig.privateDir, {
      schema: 1,
      name,
      pid: process.pid,
      number: rig.number,
      level: this.#level,
      proxy: rig.proxy,
      control: rig.control,
      secret,
      clients: [...rig.clients()],
      runDir,
      startedAt: new Date().toISOString(),
    });
    this.#isNamed = true;
  }

  /** Until Ctrl-C or `down`. @throws HarnessError when the rig breaks */
  async keep(): Promise<number> {
    const { outScreen, out, signal } = this.#by.shell;
    let shown = "";
    let height = 0;
    while (!signal.aborted && !this.#isDown) {
      const status = this.status();
      const text = renderHosts(status);
      if (outScreen.isTty) {
        const lines = statusLines(status, outScreen);
        out(drawAgain(lines, height));
        height = lines.length;
      } else if (text !== shown) {
        out(`${(status.now / 1_000_000).toFixed(1).padStart(7)} s  ${text}\n`);
      }
      shown = text;
      await this.#rig.until(this.#rig.now() + LOOK_EVERY_US);
    }
    return signal.aborted ? STATUS.interrupted : STATUS.done;
  }

  status(): ClusterStatus {
    const { topology } = this.#rig;
    const others = [...topology.services, ...topology.switches];
    return {
      name: this.#by.name,
      level: this.#level,
      vm: this.#rig.vm,
      proxy: this.#rig.proxy,
      now: this.#rig.now(),
      hosts: this.#rig.hosts(),
      paused: [...topology.hosts, ...others].filter((name) => this.#rig.isPaused(name)),
      others: others.map((name) => ({ name, alive: this.#rig.alive(name) })),
      clients: this.#rig.clients(),
      faults: this.#faults?.list() ?? [],
      runDir: this.#by.runDir,
    };
  }

  /** Nothing more is done to it, and nobody finds it. Idempotent. */
  leave(): void {
    this.#server?.close();
    this.#faults?.close();
    if (this.#isNamed) removeClusterFile(this.#by.folder, this.#by.name);
  }

  #inTurn<Value>(act: () => Promise<Value>): Promise<Value> {
    const turn = this.#last.then(act);
    this.#last = turn.catch(() => undefined);
    return turn;
  }

  #handle(asked: ControlRequest): Promise<unknown> {
    if (asked.op === "status") return Promise.resolve(this.status());
    if (asked.op === "down") {
      if (this.#rig.bed === "compose") {
        const hint = "Run docker compose down.";
        throw new HarnessError("BAD_SCENARIO", "Docker Compose manages this cluster", { hint });
      }
      this.#isDown = true;
      return Promise.resolve(null);
    }
    if (asked.op === "operator") return this.#operate(asked);
    return this.#inTurn(() => this.#perform(asked));
  }

  #faultsNow(): HandFaults {
    if (this.#faults !== null) return this.#faults;
    const hint = "Try again in a moment.";
    throw new HarnessError("CLUSTER_LOST", "the cluster is still starting", { hint });
  }

  async #perform(
    asked: Exclude<ControlRequest, { op: "status" | "down" | "operator" }>,
  ): Promise<unknown> {
    const faults = this.#faultsNow();
    switch (asked.op) {
      case "fault":
        return faults.inject(asked.fields, asked.forMs);
      case "heal":
        return faults.heal(asked.id);
      case "audit":
        return this.#audit();
      default:
        return asked satisfies never;
    }
  }

  /** Its answer may need a fault to end, so nobody's turn is held up by it. */
  async #operate({ host, fields }: ControlRequest & { op: "operator" }): Promise<FaultView> {
    const answer = await this.#inTurn(async () =>
      this.#faultsNow().operate(host ?? this.#anyHost(), fields),
    );
    const told = await answer();
    const { operator, level } = fields;
    const isDone = told.proof?.hasBitten === true;
    if (operator === "level" && isDone && typeof level === "number") this.#level = level;
    return told;
  }

  #anyHost(): string {
    const alive = this.#rig.hosts().find((host) => host.alive);
    if (alive !== undefined) return alive.host;
    const hint = "Run faultline heal to restart the hosts.";
    throw new HarnessError("BAD_SCENARIO", "no host is running", { hint });
  }

  /** Beside a VM that runs: hosts take in no work meanwhile. */
  async #audit(): Promise<unknown> {
    try {
      await this.#rig.quiesce();
      return compareDisks(this.#rig, { name: "divergence", mustBeEqual: false }).check;
    } finally {
      await this.#rig.release();
    }
  }
}
