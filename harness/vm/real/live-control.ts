/**
 * The control channel to one process of a live cluster. In a run, a lost channel breaks the run.
 * Here the user may disconnect a container, so the channel notices silence and attaches again.
 */

import {
  type Asked,
  attachControl,
  type ControlClient,
  type ControlOptions,
  lost,
} from "./control-client.ts";

const PING_EVERY_MS = 250;
/** A second. Pings are counted instead of time, so that a stall of the harness blames no process. */
const UNANSWERED_MAX = 4;
/** These requests set a state and have no result, so they can wait for the first connection. */
const SETTINGS: readonly Asked["kind"][] = ["release", "resume-machine", "hardware", "clear-links"];
const SETTING_WITHIN_MS = 10_000;

export class LiveControl {
  readonly #options: Omit<ControlOptions, "onLost">;
  readonly #timer: NodeJS.Timeout;
  /** A replaced connection stays open until these have their replies. */
  readonly #requests = new Set<Promise<unknown>>();
  readonly #deferred: Asked[] = [];
  #client: ControlClient | null = null;
  #unanswered = 0;
  #repliedAt: number | null = null;
  #lastSeq = 0;
  #isLost = false;
  #isAttaching = false;
  #isClosed = false;

  /** @param isPaused a process that is known to be paused is not expected to reply */
  constructor(options: Omit<ControlOptions, "onLost">, isPaused: () => boolean) {
    this.#options = options;
    this.#timer = setInterval(() => {
      if (this.#unanswered > 0 && isPaused()) return;
      this.#unanswered += 1;
      if (!this.isUnreachable()) this.#client?.ping();
      if (this.isUnreachable() || this.#isLost) void this.attach();
    }, PING_EVERY_MS).unref();
  }

  isUnreachable(): boolean {
    return this.#unanswered > UNANSWERED_MAX;
  }

  /** The time since the process last replied; null if it never has. */
  silentMs(): number | null {
    return this.#repliedAt === null ? null : Math.round(performance.now() - this.#repliedAt);
  }

  /** Makes one attempt. A silent connection stays until it is replaced, since it may recover. */
  async attach(): Promise<void> {
    if (this.#isAttaching) return;
    this.#isAttaching = true;
    const client = await attachControl({
      ...this.#options,
      onEvent: (event) => {
        // The process replays its events on each new connection.
        if (this.#isClosed || event.seq <= this.#lastSeq) return;
        this.#lastSeq = event.seq;
        this.#options.onEvent(event);
      },
      onPong: () => this.#noteReply(),
      onLost: () => {
        this.#isLost = true;
      },
    }).catch(() => null);
    this.#isAttaching = false;
    // The process sends its checksums only to the newest connection, even one that then failed.
    this.#isLost = client === null;
    if (client === null) return;
    const old = this.#client;
    void Promise.allSettled(this.#requests).then(() => old?.close());
    this.#client = client;
    this.#noteReply();
    if (this.#isClosed) client.close();
    for (const request of this.#deferred.splice(0))
      this.ask(request, SETTING_WITHIN_MS).catch(() => undefined);
  }

  ask(request: Asked, withinMs: number): ReturnType<ControlClient["ask"]> {
    if (this.#client === null && SETTINGS.includes(request.kind)) {
      this.#deferred.push(request);
      return Promise.resolve({});
    }
    if (this.#client === null)
      return Promise.reject(lost(this.#options.process, "it is unreachable"));
    const reply = this.#client.ask(request, withinMs);
    this.#requests.add(reply);
    return reply.finally(() => this.#requests.delete(reply));
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#client?.close();
  }

  #noteReply(): void {
    this.#unanswered = 0;
    this.#repliedAt = performance.now();
  }
}
