import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { HardwareFaults } from "../../../../node/core/faults/hardware.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import { EXIT } from "../../../../node/wire/control.ts";
import { LocalBed } from "../../../bed/local/local-bed.ts";
import type { Micros } from "../../../record/types.ts";
import type {
  BrokenDisks,
  DiskSource,
  Hardware,
  OperatorCommand,
  PairRig,
  SavedDisk,
} from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import type { Asked } from "../../vm/real/control-client.ts";
import { blankDisk, flipBits, openFileDisk } from "../../vm/real/file-disk.ts";
import { diskFileOf } from "../../vm/real/run-files.ts";
import { vmsOf } from "../../vm/vms.ts";
import { hasWantedRedundancy } from "../pair-state.ts";
import { copySparse, countDifferent } from "./disk-copy.ts";
import { LocalMachines } from "./local-machines.ts";

/** Lets a host send heartbeats. One long pause for all its VMs would cause a failover. */
const BETWEEN_IMAGES_US = 50_000;
const OPERATOR_DEADLINE_MS = 2_000;

/** The pair as real processes. */
export class LocalRig extends LocalBed implements PairRig {
  /** Paths of the images, by VM. */
  readonly #saved = new Map<SavedDisk, ReadonlyMap<string, string>>();
  /** Null: the service had no store yet. */
  readonly #backups = new Map<SavedDisk, string | null>();
  readonly #machines = new Map<string, LocalMachines>();
  readonly machines = this.machinesOf(this.vm);

  machinesOf(vm: string): LocalMachines {
    const machines =
      this.#machines.get(vm) ??
      new LocalMachines({
        ask: (host, request) => {
          this.run.throwIfBroken();
          this.throwIfDead(host);
          return this.run.ask(host, { ...request, vm }, OPERATOR_DEADLINE_MS);
        },
        isAlive: (host) => this.alive(host),
        now: () => this.now(),
      });
    this.#machines.set(vm, machines);
    return machines;
  }

  readonly brokenDisks: BrokenDisks = {
    set: (host, disk) => this.#setFaults(host, { disk }),
    bitten: (host) => {
      // A host that cannot open its disk exits before it can report the failed call.
      const failedStarts = this.exits().filter(
        ({ process, status }) => process === host && status === EXIT.diskFailed,
      );
      return this.run.hardware.effectOn(host).diskCalls + failedStarts.length;
    },
  };

  readonly hardware: Hardware = {
    setClock: (host, clock) => this.#setFaults(host, { clock }),
    clockError: (host) => this.run.hardware.effectOn(host),
    swapDisk: async (host) => {
      await this.run.whenReady(host);
      await this.#tell(host, { kind: "swap-disk" });
    },
    saveStore: async (service) => {
      const backup: SavedDisk = { host: service, at: this.now() };
      this.#backups.set(backup, this.#storeOf(service).text);
      return backup;
    },
    restoreStore: async (backup) => {
      const saved = this.#backups.get(backup);
      invariant(saved !== undefined, "the backup is of this run");
      const { path, text } = this.#storeOf(backup.host);
      if (saved === null) rmSync(path, { force: true });
      else {
        writeFileSync(`${path}.new`, saved, { mode: 0o600, flush: true });
        renameSync(`${path}.new`, path);
      }
      return saved !== text;
    },
  };

  /** The level that each VM was configured with. */
  get vmLevels(): Readonly<Record<string, number>> {
    return Object.fromEntries(vmsOf(this.run.spec).map(({ vm, level }) => [vm, level]));
  }

  isRedundant(vm?: string): boolean {
    return hasWantedRedundancy(this, this.run.spec, vm);
  }

  async saveDisk(host: string): Promise<SavedDisk> {
    this.run.throwIfBroken();
    const first = this.#diskOf(host);
    const saved: SavedDisk = { host, at: this.now() };
    const images = new Map(this.run.plan.vms.map((vm) => [vm, this.run.newImage(host)]));
    // Pause the host, so that the copy falls between two writes, as after a power loss.
    const isRunning = this.alive(host) && !this.isPaused(host);
    for (const [vm, image] of images) {
      if (vm !== this.vm) await this.until(this.now() + BETWEEN_IMAGES_US);
      if (isRunning) await this.run.standStill(host);
      try {
        await copySparse(diskFileOf(first, vm), image);
      } finally {
        if (isRunning) await this.run.goOn(host);
      }
    }
    this.#saved.set(saved, images);
    return saved;
  }

  async replaceDisk(host: string, by: SavedDisk | null, only?: string): Promise<number> {
    this.run.throwIfBroken();
    const first = this.#diskOf(host);
    const images = by === null ? null : this.#saved.get(by);
    invariant(images !== undefined, "an image is put back into the run that it was made in");
    if (this.alive(host)) {
      throw new HarnessError("BAD_SCENARIO", `${host} is running: its disk cannot be replaced`, {
        hint: "Kill it first.",
      });
    }
    let count = 0;
    for (const vm of only === undefined ? this.run.plan.vms : [only]) {
      const [path, image] = [diskFileOf(first, vm), images?.get(vm) ?? null];
      count += await countDifferent(existsSync(path) ? path : null, image);
      rmSync(path, { force: true });
      if (image !== null) await copySparse(image, path);
    }
    return count;
  }

  async rotDisk(host: string, offsets: readonly number[], vm?: string): Promise<Micros> {
    this.run.throwIfBroken();
    const at = this.now();
    flipBits(diskFileOf(this.#diskOf(host), vm), offsets);
    return at;
  }

  async operator(host: string, command: OperatorCommand, vm?: string): Promise<Micros> {
    this.run.throwIfBroken();
    this.throwIfDead(host);
    const at = this.now();
    const said = command.op === "force-boot" ? { ...command, wallMs: Date.now() } : command;
    await this.run.ask(host, { kind: "operator", command: said, vm }, OPERATOR_DEADLINE_MS);
    return at;
  }

  disks(vm?: string): readonly DiskSource[] {
    // A blank disk has no file before its host starts on it.
    return this.topology.hosts.map((host) => {
      const path = diskFileOf(this.#diskOf(host), vm);
      return existsSync(path) || this.alive(host) ? openFileDisk(host, path) : blankDisk(host);
    });
  }

  async #setFaults(host: string, change: Partial<HardwareFaults>): Promise<Micros> {
    const { hardware } = this.run;
    await this.run.whenReady(host);
    const at = this.now();
    hardware.change(host, change);
    await this.#tell(host, { kind: "hardware", faults: hardware.faultsOf(host) });
    return at;
  }

  async #tell(host: string, request: Asked): Promise<void> {
    if (!this.alive(host)) return;
    const answered = this.run.ask(host, request, OPERATOR_DEADLINE_MS);
    // A paused host reads the request when it resumes, so its reply may time out.
    if (this.isPaused(host)) answered.catch(() => undefined);
    else await answered;
  }

  #storeOf(service: string): { readonly path: string; readonly text: string | null } {
    const path = this.run.files.stores?.get(service);
    invariant(path !== undefined, "a quorum service has a store");
    return { path, text: existsSync(path) ? readFileSync(path, "utf8") : null };
  }

  #diskOf(host: string): string {
    const path = this.run.files.disks.get(host);
    if (path !== undefined) return path;
    throw new HarnessError("BAD_SCENARIO", `${host} is no host`, {
      hint: `Use ${this.topology.hosts.join(", ")}, or a word like "active".`,
    });
  }
}
