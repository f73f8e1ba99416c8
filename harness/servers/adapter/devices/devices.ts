/**
 * Power losses and disk faults of a cluster whose data nodes are on block devices.
 *
 * Each data node gets a simulated disk (node-disk.ts). A power loss drops unflushed writes, or
 * tears them by keeping only a part. It can also undo changes of file names whose folder was not
 * synced (unsynced-names.ts).
 */
import { join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import type { RealBed } from "../../../bed/local/real-bed.ts";
import { pause } from "../../../bed/process/deadline.ts";
import { mounterHere, withSystemFolders } from "../../../bed/process/mount-tools.ts";
import type { Supervisor } from "../../../bed/process/supervisor.ts";
import type { EventFields } from "../../../record/event-fields.ts";
import type { Micros } from "../../../record/types.ts";
import type { Drives } from "../../../rig/bed.ts";
import type { System } from "../../../rig/system.ts";
import { noHost } from "../../../rig/targets.ts";
import type { Storage } from "./choice.ts";
import { canRelayNames } from "./name-relay.ts";
import { NodeDisk } from "./node-disk.ts";

/**
 * How long a node outlives its disk in a power loss. To the node this is one slow flush, during
 * which a correct server acknowledges nothing new. A server that replies too early is then caught
 * whatever the speed of the disk.
 */
const LAST_FLUSH_MS = 50;
/** A power loss waits this long for a write that it can tear. */
const AIM_MS = 300;

interface Settings {
  readonly storage: Storage;
  readonly isUnprivileged: boolean;
  readonly path: string | undefined;
  /** Null if writes are not torn. */
  readonly tearSeed: number | null;
  /** The user has asked that no file name be undone. */
  readonly keepsNames: boolean;
}

type Members = Partial<Drives> & Pick<System, "cutPower" | "withoutDevices">;

export class Devices {
  readonly isUsed: boolean;
  /** A power loss undoes the renames whose folder was not synced. */
  readonly relaysNames: boolean;
  /** Nodes with a damaged file. Refusing to run is a correct response to that. */
  readonly damaged = new Set<string>();
  readonly #settings: Settings;
  readonly #disks = new Map<string, NodeDisk>();
  #isClosed = false;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.isUsed = settings.storage.kind === "device";
    this.relaysNames = this.#undoesNames && canRelayNames(withSystemFolders(settings.path));
  }

  get #tearsSectors(): boolean {
    return this.isUsed && this.#settings.tearSeed !== null && mounterHere() === "loop";
  }

  get #undoesNames(): boolean {
    return this.#tearsSectors && !this.#settings.keepsNames;
  }

  /** What the event `system` says about the devices. */
  get facts(): Partial<EventFields["system"]> {
    if (!this.isUsed) return {};
    const isHiding = this.#undoesNames && !this.relaysNames;
    return { mount: mounterHere(), ...(isHiding ? { hidesFolderSyncs: true } : {}) };
  }

  /**
   * Call it once the cluster is ready. No power loss then undoes its first file creations and
   * renames.
   */
  settleNames(): void {
    for (const disk of this.#disks.values()) disk.settleNames();
  }

  /** Lets `act` use the folder of a dead node, whatever fault its disk has. */
  whileMounted<Result>(name: string, act: () => Promise<Result>): Promise<Result> {
    return this.#disks.get(name)?.whileMounted(act) ?? act();
  }

  /**
   * A process blocked in a flush takes no signal, so a kill or pause briefly lifts its disk fault.
   */
  supervise(base: Supervisor): Supervisor {
    const unblock = (name: string, until: Promise<unknown>): void => {
      const disk = this.#disks.get(name);
      // The caller of `until`, or the disk itself, reports any error.
      disk?.whileWorking(() => until).catch(() => undefined);
    };
    return {
      ...base,
      spawn: async (launch) => {
        const child = await base.spawn(launch);
        const isFailing = this.#disks.get(child.name)?.fault.kind === "error";
        if (isFailing || this.damaged.has(child.name)) child.expectEnd();
        const kill = (): void => {
          child.kill();
          if (child.exit() === null) unblock(child.name, child.ended);
        };
        return { ...child, kill };
      },
      pause(child, onBegin) {
        const paused: ReturnType<Supervisor["pause"]> = base.pause(child, () => {
          onBegin();
          unblock(child.name, paused);
        });
        return paused;
      },
      // The adapter's `close` comes next, and may use the folders.
      release: async () => {
        const disks = [...this.#disks.values()];
        await Promise.allSettled(disks.map((disk) => disk.setFault({ kind: "none" })));
        return base.release();
      },
    };
  }

  /** The command that starts a node. At its first start, a data node's folder moves to its disk. */
  async commandOf(
    { name, dir }: { readonly name: string; readonly dir: string },
    bed: RealBed,
    build: () => readonly string[],
  ): Promise<readonly string[]> {
    if (!this.isUsed || !bed.plan.topology.hosts.includes(name)) return build();
    invariant(!this.#isClosed, "no node starts after the teardown");
    const disk =
      this.#disks.get(name) ??
      new NodeDisk({
        name,
        dir,
        isUnprivileged: this.#settings.isUnprivileged,
        tearSeed: this.#settings.tearSeed,
        relaysNames: this.relaysNames,
        onTorn: (changes) => bed.report("torn", { process: name, changes }),
        path: withSystemFolders(this.#settings.path),
        logFile: join(bed.real.runDir, `${name}.disk.log`),
        onError: (error) => bed.breakBy(error),
      });
    this.#disks.set(name, disk);
    return disk.commandOf(build);
  }

  /** The power and disk operations that the devices offer to faults. */
  membersOf(bed: RealBed): Members {
    const { storage } = this.#settings;
    if (storage.kind === "folder") return { withoutDevices: storage };
    const diskOf = (host: string): NodeDisk => {
      const disk = this.#disks.get(host);
      if (disk === undefined) throw noHost(host, bed.plan.topology);
      return disk;
    };
    return {
      cutPower: (...names) => this.#cutPower(names, bed),
      replaceDisk(host, by) {
        invariant(by === null && !bed.alive(host), "only a dead node gets a disk, and a blank one");
        return diskOf(host).cut(true);
      },
      brokenDisks: {
        async set(host, fault) {
          const disk = diskOf(host);
          const at = bed.now();
          // Exiting is a correct response to an I/O error.
          if (fault.kind === "error") bed.processes.child(host).expectEnd();
          await disk.setFault(fault);
          return at;
        },
        bitten: (host) => diskOf(host).affected,
      },
    };
  }

  /** Call it once the nodes have ended. Names what is left. */
  async close(): Promise<readonly string[]> {
    this.#isClosed = true;
    return (await Promise.all([...this.#disks.values()].map((disk) => disk.close()))).flat();
  }

  async #cutPower(names: readonly string[], bed: RealBed): Promise<Micros> {
    const disks = names.flatMap((name) => this.#disks.get(name) ?? []);
    const writing = names
      .flatMap((name) => (this.#tearsSectors && bed.alive(name) && this.#disks.get(name)) || [])
      .filter(({ fault }) => fault.kind === "none");
    await holdLastFlush(disks, writing);
    // The signals go first, or a node could see I/O errors. It ends only once its disk is gone.
    const [at] = await Promise.all([bed.kill(...names), ...disks.map((disk) => disk.cut())]);
    return at;
  }
}

/**
 * Begins a power loss: no flush of these disks completes until they are cut.
 * @param writing those that first wait for a write that can be torn
 */
export async function holdLastFlush(
  disks: readonly NodeDisk[],
  writing: readonly NodeDisk[],
): Promise<void> {
  if (writing.length > 0) await Promise.race([pause(AIM_MS), ...writing.map((disk) => disk.aim())]);
  // The other nodes are about to write the same record.
  if (writing.length > 1) await pause(LAST_FLUSH_MS / 2);
  await Promise.all(disks.map((disk) => disk.hold()));
  await pause(LAST_FLUSH_MS);
}
