/** The clients of an adapter's system. They run in the harness process. */
import { join } from "node:path";
import type { RealBed } from "../../bed/local/real-bed.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import { type HistoryLine, RECORD_SCHEMA } from "../../record/types.ts";
import { openHistory } from "../../record/writer.ts";
import type { Clock, DialOptions, Endpoint, SessionDriver } from "../../rig/connection.ts";
import type { Workload, WorkloadSpec } from "../../rig/rig.ts";
import { DriverSession, verified } from "../../workload/clients/driver-session.ts";
import { DRIVER_PACE } from "../../workload/clients/guest-endpoint.ts";
import { realClock } from "../../workload/real-clock.ts";
import { createRecorder } from "../../workload/recorder.ts";
import { RunningLoad } from "../../workload/workload.ts";
import type { Adapter, AdapterNode, Driver } from "./adapter.ts";
import { operationsOfAdapter } from "./members.ts";
import { adapterError } from "./nodes.ts";

export interface ClientsOptions {
  readonly adapter: Adapter;
  readonly scenario: string;
  readonly probePeriodMs: number;
  driver(): Driver;
  /** Without a name: the primary. */
  readonly node: (name?: string) => AdapterNode;
}

type Node = AdapterNode & { readonly port: number };

export class AdapterClients {
  readonly clock: Clock;
  /** Null until the workload starts. */
  load: RunningLoad | null = null;
  readonly #bed: RealBed;
  readonly #options: ClientsOptions;
  readonly #followers: DriverSession<Node>[] = [];
  readonly #nodes = new Map<AdapterNode, Node>();
  #closeHistory = (): void => undefined;

  constructor(bed: RealBed, options: ClientsOptions) {
    this.#bed = bed;
    this.#options = options;
    this.clock = realClock(() => bed.now());
  }

  /** A connection follows the primary, unless it is a load client's and any node can serve it. */
  dial(options: DialOptions = {}): DriverSession<Node> {
    const { nodes, servedBy } = this.#options.adapter;
    const { client, driver = this.#systemDriver() } = options;
    const isPinned = servedBy === "any" && client !== undefined;
    // A writer and a reader for each node in turn.
    const name = isPinned ? nodes[Math.floor(client / 2) % nodes.length] : undefined;
    const session = new DriverSession<Node>(driver, this.#node(name), options);
    if (!isPinned) this.#followers.push(session);
    return session;
  }

  followPrimary(): void {
    for (const session of this.#followers) session.moveTo(this.#node());
  }

  async start(spec: WorkloadSpec): Promise<Workload> {
    const { adapter, scenario, probePeriodMs } = this.#options;
    const onError = (error: unknown): void => this.#bed.breakBy(error);
    const guarded = (act: () => void): void => {
      try {
        act();
      } catch (error: unknown) {
        onError(error);
      }
    };
    const history = openHistory(join(this.#bed.real.runDir, RUN_FILES.history));
    const write = (line: HistoryLine): void => guarded(() => history.write(line));
    this.#closeHistory = () => guarded(() => history.close());
    write({ type: "header", schema: RECORD_SCHEMA, scenario, seed: spec.seed });
    const target: Endpoint = {
      operations: operationsOfAdapter(adapter),
      pace: DRIVER_PACE,
      address: () => this.#node(),
      dial: (options) => this.dial(options),
    };
    const load = new RunningLoad({
      spec: { ...spec, probePeriodMs: spec.probePeriodMs ?? probePeriodMs },
      targets: [{ site: "", target }],
      recorder: createRecorder(write, this.clock.now),
      clock: this.clock,
      onError,
    });
    this.load = load;
    await load.start();
    return {
      phase: (name) => load.phase(name),
      inFlightWrites: () => load.inFlightWrites(),
      finish: (deadline) => load.finish(deadline).finally(() => this.#endHistory()),
    };
  }

  close(): void {
    this.#endHistory();
    for (const session of this.#followers) session.close();
  }

  #endHistory(): void {
    this.load?.close();
    this.#closeHistory();
    this.#closeHistory = () => undefined;
  }

  #node(name?: string): Node {
    const { ports, clientPort: port = ports[0] ?? 0 } = this.#options.adapter;
    const node = this.#options.node(name);
    const known = this.#nodes.get(node) ?? { ...node, port };
    this.#nodes.set(node, known);
    return known;
  }

  #systemDriver(): SessionDriver<Node> {
    const { adapter, node } = this.#options;
    const driver = this.#options.driver();
    return {
      connect: async ({ name }) => verified(driver.connect(node(name)), (client) => client.role()),
      isRefusal: (error) => driver.isRefusal?.(error),
      onMisuse: (message) => this.#bed.breakBy(adapterError(adapter, message)),
    };
  }
}
