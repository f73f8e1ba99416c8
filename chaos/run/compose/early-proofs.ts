/**
 * Sends the proofs of request files from the worker, before a run's load. The run's clients then
 * continue with the setup of their own file, and prove that file as always.
 */
import { configuredGuestOf } from "../../../harness/guests/registry.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { guestEndpoint } from "../../../harness/workload/clients/guest-endpoint.ts";
import type { HttpReply } from "../../../harness/workload/clients/http.ts";
import { relayedServices } from "../../../harness/workload/clients/service-relay.ts";
import { switchesOf } from "../../../harness/workload/places.ts";
import { READY_MS } from "../../../harness/workload/readiness.ts";
import { realClock } from "../../../harness/workload/real-clock.ts";
import { nextId } from "../../../harness/workload/requests/ids.ts";
import { RequestLoad, setupSentTo } from "../../../harness/workload/requests/load.ts";
import { requestFileAt } from "../../../harness/workload/requests/syntax/file.ts";
import type { Request } from "../../../harness/workload/requests/syntax/request.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { Plan } from "../../plan/plan.ts";
import { outlineOf, type ProofOutline } from "./proof-outline.ts";

export class EarlyProofs {
  readonly #rig: Rig;
  readonly #plan: Plan;
  readonly #signal: AbortSignal;
  /** A setup request may succeed only once, so later files get the replies to the first. */
  readonly #replies = new Map<string, readonly HttpReply[]>();
  /** What the setups have generated. A later file may use a name from it without sending it. */
  readonly #generated: string[] = [];
  #hasServed = false;

  constructor(rig: Rig, plan: Plan, signal: AbortSignal) {
    this.#rig = rig;
    this.#plan = plan;
    this.#signal = signal;
  }

  /** @throws HarnessError BAD_REQUESTS, WORKLOAD_FAILED */
  async prove({ name, spec, probePeriodMs }: Plan["workload"]): Promise<ProofOutline> {
    const rig = this.#rig;
    const file = requestFileAt(name);
    const { client } = configuredGuestOf(this.#plan.topology);
    const [site] = switchesOf(spec, rig.topology);
    const address = rig.clients?.().find((it) => it.site === site);
    invariant(address !== undefined && client !== undefined, "a compose guest has clients");
    invariant(rig.real !== undefined, "a compose guest runs on a real test bed");
    const identity = name === this.#plan.workload.name ? rig.real : {};
    const replies = file.setup.map((request) => [...(this.#replies.get(keyOf(request)) ?? [])]);
    const load = new RequestLoad(file, {
      ...spec,
      probePeriodMs,
      clock: realClock(() => rig.now()),
      target: {
        ...guestEndpoint(address, client, () => undefined),
        services: relayedServices(),
        deployment: { identity },
      },
      earlierSetup: { id: nextId(), drawn: [], replies, refusals: { statuses: [], pages: [] } },
      // This hands out what the proof has learnt.
      precedesRestart: true,
    });
    const close = (): void => load.close();
    this.#signal.throwIfAborted();
    this.#signal.addEventListener("abort", close);
    try {
      await load.prove((this.#hasServed ? undefined : client.application?.startMs) ?? READY_MS);
    } finally {
      this.#signal.removeEventListener("abort", close);
      close();
    }
    const setup = setupSentTo(identity);
    this.#signal.throwIfAborted();
    invariant(setup?.lessons !== undefined, "a proof that ends has its lessons");
    this.#hasServed = true;
    for (const [index, request] of file.setup.entries())
      this.#replies.set(keyOf(request), setup.replies[index] ?? []);
    this.#generated.push(String(setup.id), ...setup.drawn);
    const received = setup.replies
      .flat()
      .flatMap(({ body, headers }) => [body, headers.location ?? ""]);
    const reads = setup.lessons.habits.map(({ description }) => description);
    return outlineOf(reads, setup.lessons.totals, { generated: this.#generated, received });
  }
}

function keyOf({ block }: Request): string {
  return [block.start, ...block.rest].map(({ text }) => text).join("\n");
}
