/** A client that writes one key on a fixed schedule, whether or not earlier writes were answered. */
import type { ClusterStatus } from "../../../harness/cluster/control.ts";
import { siteOf } from "../../../harness/rig/sites.ts";
import {
  type Connection,
  createConnection,
  type Target,
} from "../../../harness/workload/connection.ts";
import { LatencySeries, PROBE_PERIOD_MS } from "../../../reports/console/latency-series.ts";
import { seconds } from "../../../reports/model/format.ts";
import type { LiveContext } from "../context.ts";

/** The key expires, so the console leaves nothing in the user's data. */
const WRITE = ["SET", "faultline:console", "probe", "EX", "5"];

/** One stopped probe for each VM at each site. */
export function probesFor({ vms = [] }: ClusterStatus, rig: LiveContext["rig"]): LatencyProbe[] {
  return vms.flatMap(({ vm, clients }) =>
    clients.map((client) => {
      const site = siteOf(client.site, rig.topology);
      const name = site === null ? vm : `${vm} from site ${site}`;
      return new LatencyProbe(name, client, () => seconds(rig.now()));
    }),
  );
}

export class LatencyProbe {
  readonly name: string;
  readonly series = new LatencySeries();
  readonly #target: Target;
  readonly #now: () => number;
  #connection: Connection | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(name: string, target: Target, now: () => number) {
    this.name = name;
    this.#target = target;
    this.#now = now;
  }

  /** Idempotent, like `stop`. */
  start(): void {
    if (this.#connection !== undefined) return;
    this.series.restart(this.#now());
    this.#connection = createConnection(this.#target);
    this.#timer = setInterval(() => this.#write(), PROBE_PERIOD_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#connection?.close();
    this.#connection = undefined;
  }

  #write(): void {
    const sentAt = this.#now();
    this.#connection?.send(WRITE, (answer) => {
      if (answer.kind === "lost" || answer.reply.kind === "error") this.series.fail();
      else this.series.acknowledge(sentAt, this.#now());
    });
  }
}
