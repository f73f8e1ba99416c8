/**
 * The connections of one proof or one read-back in a live cluster. A disturbance of the cluster
 * closes them, and what they have read since the last result is discarded.
 */
import type { Clock, Endpoint } from "../../../../harness/rig/connection.ts";
import { hideSecrets } from "../../../../harness/support/secrets.ts";
import { HttpSender } from "../../../../harness/workload/clients/http.ts";
import type { Application } from "../../../../harness/workload/requests/sending/application.ts";
import {
  LAG_MS,
  READ_TIMEOUT_MS,
  type Reader,
} from "../../../../harness/workload/requests/sending/reader.ts";

/** A shorter request cannot hold up a ping or a write for long enough to look like an outage. */
const SLOW_MS = 300;
/** For a `COUNT`, and for any request to an emulated VM. */
const LONG_TIMEOUT_MS = 120_000;
/** The proof's second round has as many writes as that of a run. */
const PROOF_RATE = 50;

export interface ErrandSetting {
  readonly clock: Clock;
  readonly target: Endpoint;
  readonly isEmulated: boolean;
  /** Default: `LAG_MS`. */
  readonly lagMs?: number;
}

type Result = Awaited<ReturnType<HttpSender["send"]>>;
type Watch = (result: Promise<Result>) => Promise<Result>;

class WatchedSender extends HttpSender {
  readonly #watch: Watch;

  /** An idle connection would block a server without threads. */
  constructor(target: Endpoint, timeoutMs: number, watch: Watch) {
    super(target, timeoutMs, false);
    this.#watch = watch;
  }

  override send(...request: Parameters<HttpSender["send"]>): Promise<Result> {
    return this.#watch(super.send(...request));
  }

  override run(...command: Parameters<HttpSender["run"]>): Promise<Result> {
    return this.#watch(super.run(...command));
  }
}

export class Errand {
  readonly reader: Reader;
  readonly #pending = new Set<{ readonly sentAtMs: number }>();
  readonly #onSlowFailure: () => void;
  #isClosed = false;

  /** @param onSlowFailure a slow request has got no reply, so an outage may have held it up */
  constructor(application: Application, setting: ErrandSetting, onSlowFailure: () => void) {
    const { clock, target, isEmulated, lagMs = LAG_MS } = setting;
    const isClosed = (): boolean => this.#isClosed;
    const watch: Watch = (result) => this.#watch(result);
    this.#onSlowFailure = onSlowFailure;
    this.reader = {
      application,
      via: new WatchedSender(target, isEmulated ? LONG_TIMEOUT_MS : READ_TIMEOUT_MS, watch),
      countVia: new WatchedSender(target, LONG_TIMEOUT_MS, watch),
      isEmulated,
      lagMs,
      rate: PROOF_RATE,
      now: () => clock.now() / 1_000,
      pause: (ms) => clock.until(isClosed, clock.now() + ms * 1_000),
      isClosed,
      // The user chooses the faults here, and may aim them at any service.
      hasReached: async () => true,
      hideSecrets,
    };
  }

  /** A request is under way that may hold up the application's other clients. */
  isSlow(): boolean {
    const nowMs = this.reader.now();
    return !this.#isClosed && [...this.#pending].some(({ sentAtMs }) => nowMs - sentAtMs > SLOW_MS);
  }

  close(): void {
    this.#isClosed = true;
    this.reader.via.close();
    this.reader.countVia.close();
  }

  async #watch(request: Promise<Result>): Promise<Result> {
    const entry = { sentAtMs: this.reader.now() };
    this.#pending.add(entry);
    const result = await request;
    if ("error" in result && this.isSlow()) this.#onSlowFailure();
    this.#pending.delete(entry);
    return result;
  }
}
