/**
 * Serves the web console's pages: the open browser tabs, each with one WebSocket. It pushes the
 * cluster's state and latency chart to them, and performs their requests. With no page open, no
 * probe runs.
 */
import * as v from "valibot";
import type { WebSocket } from "ws";
import { HarnessError } from "../../../../harness/support/errors.ts";
import type {
  ChartView,
  ClusterView,
  Request,
  ServerMessage,
} from "../../../../reports/console/view.ts";
import { seconds } from "../../../../reports/model/format.ts";
import { type CommandPlace, withCommandsAt } from "../commands.ts";
import type { ControlRequest } from "../control/control.ts";
import type { Outcome } from "../operator.ts";
import type { ClusterService } from "../service.ts";
import { isOffered } from "./actions.ts";
import { faultSpansOf } from "./activity.ts";
import { clusterView } from "./cluster-view.ts";
import { divergenceFacts, divergencePoints, lastIncidentFact, sitesFor } from "./incident-view.ts";
import {
  applicationSource,
  type ChartSource,
  type ProbeClient,
  probesFor,
} from "./latency-probe.ts";
import { LinkMeter } from "./link-meter.ts";

const REFRESH_MS = 50;
const REFRESHES_PER_POINT = 5;
const NO_CHART = encode({ chart: null });
/** A WebSocket close code (RFC 6455). */
const POLICY_VIOLATION = 1008;

const messageSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.union([
    v.strictObject({ watch: v.string() }),
    v.strictObject({
      title: v.string(),
      request: v.looseObject({
        op: v.picklist(["fault", "heal", "operator", "distance", "restart-at-level"]),
      }),
    }),
  ]),
);

export interface PageOptions {
  /** Selects the cluster in the commands that error hints suggest. */
  readonly place?: CommandPlace;
  /** The client that measures latency. Without one there is no chart. */
  readonly client?: ProbeClient | undefined;
}

interface Page {
  readonly socket: WebSocket;
  probe: ChartSource | undefined;
  /** The cluster message that was last sent. */
  shown: string;
}

export class Pages {
  readonly #service: ClusterService;
  readonly #place: CommandPlace;
  readonly #links: LinkMeter;
  readonly #probes: readonly ChartSource[];
  readonly #pages = new Set<Page>();
  #timer: NodeJS.Timeout | undefined;
  #refreshes = 0;

  constructor(service: ClusterService, { place = {}, client }: PageOptions) {
    this.#place = place;
    this.#service = service;
    this.#links = new LinkMeter(service.rig);
    const status = service.status();
    const application = applicationSource(service, status);
    const probes = application ? [application] : probesFor(status, service.rig, client);
    // A page shows the first one until it selects another.
    const isAway = ({ target }: ChartSource): number =>
      Number(target?.site !== status.application?.site);
    this.#probes = probes.toSorted((left, right) => isAway(left) - isAway(right));
    for (const { series } of probes)
      series.wasBusyAt = (time) => (service.machine.noiseBefore(time * 1e6) ?? []).length > 0;
  }

  add(socket: WebSocket): void {
    const page: Page = { socket, probe: this.#probes[0], shown: "" };
    this.#pages.add(page);
    this.#timer ??= setInterval(() => this.#refresh(), REFRESH_MS);
    socket.on("message", (data: Buffer) => void this.#receive(page, data.toString()));
    socket.on("close", () => {
      this.#pages.delete(page);
      if (this.#pages.size === 0) this.close();
    });
  }

  /** Tells the pages that the cluster is gone, which a lost connection would leave open. */
  announceStop(): void {
    if (this.#pages.size === 0) return;
    const view = this.#view();
    const at = seconds(this.#service.rig.now());
    const stop = { at, text: "The cluster stopped", isNotable: true };
    const log = { story: [stop, ...view.log.story], detail: [stop, ...view.log.detail] };
    const text = encode({ cluster: { ...view, log }, hasStopped: true });
    for (const { socket } of this.#pages) socket.send(text);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    for (const probe of this.#probes) probe.stop();
  }

  #view(): ClusterView {
    return clusterView(this.#service, this.#links.read(), this.#place);
  }

  #refresh(): void {
    // Every message holds the whole state, so a slow page can skip some and nothing piles up.
    const ready = [...this.#pages].filter(({ socket }) => socket.bufferedAmount === 0);
    const text = encode({ cluster: this.#view() });
    for (const page of ready) {
      if (page.shown !== text) page.socket.send(text);
      page.shown = text;
    }
    if (this.#refreshes % REFRESHES_PER_POINT === 0) this.#sendCharts(ready);
    this.#refreshes += 1;
  }

  #sendCharts(ready: readonly Page[]): void {
    const now = seconds(this.#service.rig.now());
    const faults = faultSpansOf(this.#service.rig, now);
    if (this.#probes.length === 0) for (const { socket } of ready) socket.send(NO_CHART);
    const targets = this.#probes.map(({ name }) => name);
    for (const probe of this.#probes) {
      if (![...this.#pages].some((page) => page.probe === probe)) {
        probe.stop();
        continue;
      }
      probe.start();
      const measured = this.#measure(probe, now, faults);
      const text = encode({ chart: { target: probe.name, targets, now, faults, ...measured } });
      for (const page of ready) if (page.probe === probe) page.socket.send(text);
    }
  }

  #measure(
    { series, target }: ChartSource,
    now: number,
    faults: ChartView["faults"],
  ): Pick<ChartView, "points" | "divergence" | "facts"> {
    if (target === null) return { ...series.advance(now, faults), divergence: [] };
    const { incidents } = this.#service;
    const last = incidents.list().findLast(({ vm }) => vm === target.vm);
    const curve = incidents.recentCurve(target.vm);
    const sites = sitesFor(target, this.#service.status(), incidents.silentSites(target.vm));
    const { points, facts } = series.advance(now, faults, lastIncidentFact(last), sites);
    return {
      points,
      divergence: divergencePoints(curve, now),
      facts: [...facts, ...divergenceFacts(curve, last)],
    };
  }

  async #receive(page: Page, text: string): Promise<void> {
    const { success, output: message } = v.safeParse(messageSchema, text);
    if (!success) page.socket.close(POLICY_VIOLATION, "unknown message");
    else if ("watch" in message) {
      page.probe = this.#probes.find(({ name }) => name === message.watch) ?? page.probe;
    } else {
      const why = await this.#perform(message.request);
      const error = why === null ? null : withCommandsAt(why, this.#place);
      page.socket.send(encode({ outcome: { title: message.title, error } }));
    }
  }

  /** Returns why the request failed, or null. */
  async #perform(request: ControlRequest & Request): Promise<string | null> {
    try {
      // Another page or a command may have acted while this page asked for confirmation.
      if (request.op === "fault" && !isOffered(request, this.#view()))
        return "not done, because its target is already down or has this fault";
      const answer = await this.#service.handle(request);
      if (request.op !== "operator") return null;
      const { proof, hint } = answer as Outcome;
      return proof?.hasBitten === true ? null : `${proof?.why ?? "no answer"}. ${hint}`;
    } catch (error: unknown) {
      return error instanceof HarnessError ? `${error.message}. ${error.hint}` : String(error);
    }
  }
}

function encode(message: ServerMessage): string {
  return JSON.stringify(message);
}
