/**
 * Tries drafts on one throwaway stack, with the proof that a run starts with. A trial first sends two
 * writes, which show the stores that they change, and then proves the draft with a `COUNT` of each.
 */
import { Comparison } from "../../harness/check/requests/comparison.ts";
import { tablesOf } from "../../harness/check/requests/tables.ts";
import { stepOf } from "../../harness/check/totals/steps.ts";
import { strictOf, tablesIn } from "../../harness/check/totals/tables.ts";
import type { Endpoint } from "../../harness/rig/connection.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { UsageError } from "../../harness/support/usage-error.ts";
import { type HttpReply, HttpSender } from "../../harness/workload/clients/http.ts";
import { realClock } from "../../harness/workload/real-clock.ts";
import { nextId } from "../../harness/workload/requests/ids.ts";
import { RequestLoad, setupSentTo } from "../../harness/workload/requests/load.ts";
import type { Lessons } from "../../harness/workload/requests/sending/lessons.ts";
import { parseRequestFile, type RequestFile } from "../../harness/workload/requests/syntax/file.ts";
import type { Request } from "../../harness/workload/requests/syntax/request.ts";
import { nameOf } from "../../harness/workload/requests/syntax/roles.ts";
import { stamped } from "./folder.ts";
import type { Host } from "./origins.ts";
import type { TrialStack } from "./stack.ts";
import { filesIn, placesOf, renderCounts, type Stores } from "./stores.ts";

/** `login`: a request of setup.http. `setup`: one of the draft's own setup. */
export type Stage = "syntax" | "login" | "setup" | "write" | "store" | "proof";

export interface Outcome {
  /** The draft, with its reads if it came that far. */
  readonly text: string;
  readonly failure?: { readonly stage: Stage; readonly message: string };
}

export interface TrialSetting {
  readonly stores: Stores;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** Hides the secrets of the compose file. */
  readonly redact: (text: string) => string;
  /** How long a refused request is repeated, and how late a worker may store a write. */
  readonly patienceMs?: number | undefined;
}

const PATIENCE_MS = 3_000;
/** The proof then sends eight writes at once, and not the fifty of a run. */
const PERIOD_MS = 125;
const START_MS = 120_000;
const POLL_MS = 250;
const RESENT = /^setup_(login|cookie)/;

export class Trial {
  readonly #stack: TrialStack;
  readonly #setting: TrialSetting;
  readonly #patienceMs: number;
  readonly #clock = realClock(() => 1_000 * performance.now());
  /** A setup may succeed only once on a stack, so later drafts get the replies to the first. */
  readonly #setupReplies = new Map<string, readonly HttpReply[]>();
  readonly #setupId = nextId();

  constructor(stack: TrialStack, setting: TrialSetting) {
    this.#stack = stack;
    this.#setting = setting;
    this.#patienceMs = setting.patienceMs ?? PATIENCE_MS;
  }

  /** A service without a health check may still be starting. It gets two minutes. */
  async untilServed({ url }: Host): Promise<void> {
    const { signal } = this.#setting;
    const via = new HttpSender(this.#endpoint({}), START_MS, false);
    const deadline = this.#clock.now() + 1_000 * START_MS;
    const request = {
      method: "GET",
      url: new URL(url),
      headers: {},
      body: "",
      isBodyIgnored: true,
    };
    while (this.#clock.now() < deadline) {
      const reply = await via.send(request);
      if ("status" in reply && ![502, 504].includes(reply.status)) return;
      await this.#clock.until(() => signal.aborted, this.#clock.now() + 1_000 * POLL_MS);
      signal.throwIfAborted();
    }
    throw new HarnessError("WORKLOAD_FAILED", `${url} gave no reply within ${START_MS / 1_000} s`, {
      hint: "Check that `docker compose up` serves it with empty volumes.",
    });
  }

  /** @param path where the file will be, beside its setup.http */
  async run(draft: string, path: string): Promise<Outcome> {
    const { stores } = this.#setting;
    const { services } = this.#stack;
    let text = draft;
    const failure = await this.#withLoad(draft, path, "write", async (load) => {
      await load.prove(this.#patienceMs);
      const before = await filesIn(stores, services);
      await load.prove(this.#patienceMs);
      const after = await filesIn(stores, services);
      const places = await placesOf(stores, services, before, after);
      text += await renderCounts(places, services, () => load.prove(this.#patienceMs));
    });
    if (failure !== undefined) return { text, failure };
    if (text === draft) return { text, failure: { stage: "store", message: "no store was found" } };
    const unproven = await this.#withLoad(text, path, "proof", async (load, file, identity) => {
      await load.prove(this.#patienceMs);
      const { lessons } = setupSentTo(identity) ?? {};
      if (lessons !== undefined && !showsLastRequest(file, lessons))
        throw new UsageError(`${file.write.at}: this request changes no store`, "Correct it.");
    });
    return unproven === undefined ? { text } : { text, failure: unproven };
  }

  /** @param stage that of a failure after the setup */
  async #withLoad(
    text: string,
    path: string,
    stage: Stage,
    use: (load: RequestLoad, file: RequestFile, identity: object) => Promise<void>,
  ): Promise<Outcome["failure"]> {
    const { env, signal } = this.#setting;
    const identity = {};
    let file: RequestFile | undefined;
    try {
      file = parseRequestFile(stamped(text), path, env);
      const load = this.#loadOf(file, identity);
      const close = (): void => load.close();
      signal.throwIfAborted();
      signal.addEventListener("abort", close);
      await use(load, file, identity).finally(() => {
        signal.removeEventListener("abort", close);
        close();
      });
      signal.throwIfAborted();
      this.#rememberSetup(file, identity);
      return undefined;
    } catch (error: unknown) {
      if (!(error instanceof HarnessError || error instanceof UsageError)) throw error;
      if (file === undefined) return { stage: "syntax", message: error.message };
      const refused = this.#rememberSetup(file, identity);
      const ofSetup = refused?.at.startsWith("setup.http:") ? "login" : "setup";
      return { stage: refused === undefined ? stage : ofSetup, message: error.message };
    }
  }

  #loadOf(file: RequestFile, identity: object): RequestLoad {
    const replies = file.setup.map((request) => [
      ...(this.#setupReplies.get(keyOf(request)) ?? []),
    ]);
    return new RequestLoad(file, {
      clock: this.#clock,
      target: this.#endpoint(identity),
      probePeriodMs: PERIOD_MS,
      // This hands out what the proof has learnt.
      precedesRestart: true,
      options: { drainMs: this.#patienceMs },
      earlierSetup: {
        id: this.#setupId,
        drawn: [],
        replies,
        refusals: { statuses: [], pages: [] },
      },
    });
  }

  /** @returns the first request of the setup that has not succeeded */
  #rememberSetup({ setup }: RequestFile, identity: object): Request | undefined {
    const { replies = [] } = setupSentTo(identity) ?? {};
    for (const [index, request] of setup.entries()) {
      const received = replies[index];
      if (received === undefined) return request;
      const isResent = request.method === "GET" || RESENT.test(nameOf(request.block));
      if (!isResent) this.#setupReplies.set(keyOf(request), received);
    }
    return undefined;
  }

  #endpoint(identity: object): Endpoint {
    return {
      ...this.#stack,
      operations: [],
      pace: { connections: 1, window: 1, retryMs: POLL_MS },
      dial() {
        throw new Error("a trial sends only HTTP requests");
      },
      deployment: { identity, redact: this.#setting.redact },
    };
  }
}

/** The request that creates an update's subject would pass the proof alone. */
function showsLastRequest(
  { writes: { length } }: RequestFile,
  { habits, totals }: Lessons,
): boolean {
  const reads = habits.map(({ description }) => description);
  const tables = totals === undefined ? [] : tablesIn(totals, reads);
  return (
    length === 1 ||
    strictOf(tables).some((total) => stepOf(total, length - 1) !== stepOf(total, length)) ||
    reads
      .flatMap((read) => tablesOf(read, reads))
      .some((it) => new Comparison(it).tellsApart(length))
  );
}

/** The request as it is written, without the variables, whose names differ between drafts. */
function keyOf({ block }: Request): string {
  const lines = [block.start, ...block.rest].map(({ text }) => text);
  return lines.join("\n").replace(/\{\{%?setup_\w+\./g, "{{");
}
