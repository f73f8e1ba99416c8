/**
 * The load on an adapter's system, which needs only reads and writes. The probe writes a new key on
 * a fixed timetable, for downtime and durability. The other clients share a few registers, for
 * linearizability.
 */
import { pause } from "../../bed/process/deadline.ts";
import type { HistoryLine, Micros } from "../../record/types.ts";
import type { LineWriter } from "../../record/writer.ts";
import type { Workload, WorkloadSpec } from "../../rig/rig.ts";
import type { Choice, Ending } from "../../workload/choice.ts";
import type { Connection } from "../../workload/connection.ts";
import { forkRandom } from "../../workload/forked-random.ts";
import { VALUE_BYTES } from "../../workload/generator.ts";
import { type LagMeter, startLagMeter } from "../../workload/lag-meter.ts";
import {
  createRecorder,
  createSlotPool,
  type Recorder,
  type Slot,
} from "../../workload/recorder.ts";

const REGISTERS = 4;
const READS_IN_FLIGHT = 16;
const RETRY_MS = 50;
/** The clients share a process with the relays, so they must leave it mostly idle. */
const THINK_MIN_MS = 25;

export interface RegisterLoadOptions {
  readonly spec: WorkloadSpec;
  readonly probePeriodMs: number;
  readonly history: LineWriter<HistoryLine>;
  /** An open connection that follows the primary. */
  readonly probe: Connection;
  /** One for each client of the registers. */
  readonly clients: readonly Connection[];
  readonly now: () => Micros;
  readonly onError: (error: unknown) => void;
}

export class RegisterLoad implements Workload {
  /** When the probe's last write was acknowledged. */
  lastAckAt: Micros;
  isWarmingUp = true;
  readonly #options: RegisterLoadOptions;
  readonly #recorder: Recorder;
  readonly #slots: Slot;
  readonly #lag: LagMeter;
  /** Keys to read back. */
  readonly #written = new Set<string>();
  #stage: "load" | "read-back" | "closed" = "load";

  constructor(options: RegisterLoadOptions) {
    const { history, now, clients, onError } = options;
    this.#options = options;
    this.lastAckAt = now();
    this.#recorder = createRecorder((line) => {
      try {
        history.write(line);
      } catch (error: unknown) {
        onError(error);
      }
    }, now);
    this.#slots = createSlotPool(this.#recorder);
    this.#recorder.phase("warm-up");
    this.#lag = startLagMeter(now, (lagUs) => this.#recorder.lag(lagUs));
    Promise.all([this.#probe(), ...clients.map((it, index) => this.#client(it, index))]).catch(
      onError,
    );
  }

  async phase(name: "calm" | "fault"): Promise<void> {
    this.isWarmingUp = false;
    this.#recorder.phase(name);
  }

  inFlightWrites(): number {
    return this.#recorder.inFlightWrites();
  }

  /** Each reply renews the time until `deadline`, since the keys grow with the length of the run. */
  async finish(deadline: Micros): Promise<void> {
    const { probe, now } = this.#options;
    const isOpen = (): boolean => this.#stage !== "closed";
    const patienceUs = deadline - now();
    let giveUpAt = deadline;
    this.#stage = "read-back";
    await this.#recorder.idle();
    if (isOpen()) this.#recorder.phase("final-reads");
    const keys = this.#written.values();
    const readAll = async (): Promise<void> => {
      for (const key of keys) {
        // Past the deadline each key is still recorded as unanswered, so that durability is unknown.
        while (isOpen()) {
          const isLate = now() > giveUpAt;
          const read = { f: "read", key, value: null, role: "readback" } as const;
          const isRead = (await this.#invoke(read, isLate ? null : probe)) === "ok";
          if (isRead) giveUpAt = now() + patienceUs;
          if (isRead || isLate) break;
          await pause(RETRY_MS);
        }
      }
    };
    await Promise.all(Array.from({ length: READS_IN_FLIGHT }, readAll));
    this.close();
  }

  /** Idempotent. */
  close(): void {
    if (this.#stage === "closed") return;
    this.#stage = "closed";
    const { probe, clients, history, onError } = this.#options;
    for (const connection of [probe, ...clients]) connection.close();
    this.#lag.stop();
    this.#recorder.phase("end");
    try {
      history.close();
    } catch (error: unknown) {
      onError(error);
    }
  }

  async #probe(): Promise<void> {
    const { probe, now, probePeriodMs } = this.#options;
    for (let slot = 0, due = now(); this.#stage === "load"; slot += 1) {
      const write = { f: "write", key: `p${slot}`, value: String(slot), role: "probe" } as const;
      void this.#invoke(write, probe).then((kind) => {
        if (kind === "ok") this.lastAckAt = now();
      });
      due += probePeriodMs * 1_000;
      if (due > now()) await pause(Math.ceil((due - now()) / 1_000));
    }
  }

  /** Every other client only reads, so that reads go on at a node whose writes hang. */
  async #client(connection: Connection, index: number): Promise<void> {
    const { seed, thinkMs, valueBytes = VALUE_BYTES } = this.#options.spec;
    const random = forkRandom(seed, `register client ${index}`);
    const slot = this.#recorder.slot();
    // Short values keep counterexamples readable. Only a workload that asks for bulk pads them.
    const length = valueBytes > VALUE_BYTES ? valueBytes : 0;
    for (let count = 0; this.#stage === "load"; count += 1) {
      const key = `r${random.below(REGISTERS)}`;
      const isWrite = index % 2 === 0 && random.below(2) === 0;
      const value = isWrite ? `${index}-${count}`.padEnd(length, ".") : null;
      const choice = { f: isWrite ? "write" : "read", key, value, role: "load" } as const;
      if (connection.isOpen()) await this.#invoke(choice, connection, slot);
      await pause(random.below(2 * Math.max(thinkMs, THINK_MIN_MS)));
    }
  }

  #invoke(
    choice: Choice,
    connection: Connection | null,
    slot = this.#slots,
  ): Promise<Ending["kind"]> {
    const open = connection?.isOpen() === true ? connection : null;
    if (choice.f === "write" && open !== null) this.#written.add(choice.key);
    return new Promise((resolve) => slot.start(choice, open, ({ kind }) => resolve(kind)));
  }
}
