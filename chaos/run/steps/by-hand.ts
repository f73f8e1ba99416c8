/**
 * Faults that a user injects into a live cluster and heals on request. `HandFaults` validates each
 * request, applies it through the rig (the harness's handle on the cluster), and heals timed faults
 * when they expire.
 */
import * as v from "valibot";
import type { Micros } from "../../../harness/record/types.ts";
import type { Rig, SavedDisk } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import type { Proof } from "../../faults/fault.ts";
import { type AnyFault, FAULTS } from "../../faults/registry.ts";
import { problemsOf } from "../../plan/problems.ts";
import {
  type handFaultSchema,
  handFaultSchemaOf,
  handOperatorSchema,
  isFaultStep,
  nameOfStep,
  type PlanStep,
} from "../../plan/steps.ts";
import { type Injection, Injections } from "./injections.ts";
import { commandHost, untilAccepted } from "./operate.ts";

/** A manually injected fault. */
export interface FaultView {
  readonly id: number;
  readonly fault: string;
  readonly target: string;
  readonly at: Micros;
  readonly state: "active" | "healed";
  /** Null: lasts until it is healed. */
  readonly forMs: number | null;
  /** Evidence of its effect; null while it is too early to check. */
  readonly proof: Proof | null;
}

/** Timeout for an operator command. It allows for the boot that follows when a VM moves. */
const SETTLED_WITHIN_US = 10_000_000;
const LISTED_MAX = 100;
const LIST_HINT = "`faultline fault list` shows the faults and their options.";

/** The plan's form of a fault that is injected now, as opposed to at a planned time. */
export function stepOf(fault: v.InferOutput<typeof handFaultSchema>, atMs: number): PlanStep {
  return { ...fault, forMs: fault.forMs ?? 0, atMs, when: null, intoWriteUs: null };
}

/** Calls must not overlap: await each before making the next. */
export class HandFaults {
  readonly #rig: Rig;
  readonly #injections: Injections;
  readonly #images: readonly SavedDisk[];
  /** Runs the timer's action when no other call is in progress. */
  readonly #whenFree: (act: () => Promise<void>) => void;
  /** The faults that heal by themselves. */
  readonly #timed = new WeakSet<Injection>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /**
   * @param by.images snapshots of the hosts' disks, for `old-disk`
   * @param by.open faults that a scenario left active
   * @param by.known the faults that can be injected. Default: the built-in ones
   */
  constructor(
    rig: Rig,
    by: {
      readonly images: readonly SavedDisk[];
      readonly open: readonly Injection[];
      readonly known?: readonly AnyFault[] | undefined;
    },
    whenFree: (act: () => Promise<void>) => void,
  ) {
    this.#rig = rig;
    this.#injections = new Injections(rig, { faults: by.known ?? FAULTS });
    this.#images = by.images;
    this.#whenFree = whenFree;
    for (const injection of by.open) this.#injections.adopt(injection);
  }

  /** @throws HarnessError BAD_SCENARIO for an unknown fault, field or target */
  async inject(
    fields: Readonly<Record<string, unknown>>,
    forMs: number | null,
  ): Promise<FaultView> {
    const { faults } = this.#injections;
    if (!faults.some(({ name }) => name === fields["fault"])) {
      const message = `there is no fault "${String(fields["fault"])}"`;
      throw new HarnessError("BAD_SCENARIO", message, { hint: LIST_HINT });
    }
    const given = forMs === null ? fields : { ...fields, forMs };
    const isTimed = given["forMs"] !== undefined;
    const step = stepOf(read(handFaultSchemaOf(faults), given), 0);
    const injection = await this.#injections.inject(step, { images: this.#images, isTimed });
    this.#injections.forgetHealed(LISTED_MAX);
    if (isTimed) this.#timed.add(injection);
    this.#setTimer();
    return this.#viewOf(injection);
  }

  /**
   * @param id null heals all active faults
   * @throws HarnessError BAD_SCENARIO for an unknown id
   */
  async heal(id: number | null): Promise<readonly FaultView[]> {
    const meant = this.#injections.all.filter((injection) =>
      id === null ? !injection.isHealed : injection.number === id,
    );
    if (id !== null && meant.length === 0) {
      throw new HarnessError("BAD_SCENARIO", `no fault has the number ${id}`, {
        hint: "`faultline status` lists them.",
      });
    }
    // Undo in reverse order, because a later fault may build on an earlier one.
    for (const injection of meant.toReversed()) await this.#injections.heal(injection);
    return meant.map((injection) => this.#viewOf(injection));
  }

  /**
   * Sends an operator command.
   * @returns a function that waits for the host's reply; other calls may be made meanwhile
   * @throws HarnessError BAD_SCENARIO for a command that does not exist, or a host that is down
   */
  async operate(
    host: string,
    fields: Readonly<Record<string, unknown>>,
  ): Promise<() => Promise<FaultView>> {
    const step = { ...read(handOperatorSchema, { ...fields, on: host }), atMs: 0, when: null };
    const sent = await commandHost(step, this.#rig);
    const given = step.operator === "protect" ? untilAccepted(sent, step, this.#rig) : sent;
    const deadline = this.#rig.now() + SETTLED_WITHIN_US;
    return async () => {
      await this.#rig.waitFor(() => given.isSettled?.() ?? true, deadline);
      const { target, at } = given;
      const proof = given.proof();
      return { id: 0, fault: step.operator, target, at, state: "healed", forMs: null, proof };
    };
  }

  /** The numbers of the unhealed faults that are over by themselves, such as a guest's crash. */
  spent(): readonly number[] {
    return this.#injections.all
      .filter(({ isHealed, active }) => !isHealed && active.isOneShot && active.isSettled?.())
      .map(({ number }) => number);
  }

  list(): readonly FaultView[] {
    return this.#injections.all.map((injection) => this.#viewOf(injection));
  }

  /** Cancels the scheduled heals. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #setTimer(): void {
    clearTimeout(this.#timer);
    const due = this.#injections.nextDue();
    if (due === null || this.#isClosed) return;
    const heal = (): Promise<void> => this.#injections.healDue().finally(() => this.#setTimer());
    this.#timer = setTimeout(this.#whenFree, Math.max(0, (due - this.#rig.now()) / 1_000), heal);
  }

  #viewOf(injection: Injection): FaultView {
    const { number, step, target, at, active, isHealed } = injection;
    const isTimed = this.#timed.has(injection) && isFaultStep(step);
    return {
      id: number,
      fault: nameOfStep(step),
      target,
      at,
      state: isHealed ? "healed" : "active",
      forMs: isTimed ? (active.healAfterMs ?? step.forMs) : null,
      proof: this.#injections.proofOf(injection),
    };
  }
}

function read<Schema extends v.GenericSchema>(
  schema: Schema,
  fields: Readonly<Record<string, unknown>>,
): v.InferOutput<Schema> {
  const parsed = v.safeParse(schema, fields);
  if (parsed.success) return parsed.output;
  const what = String(fields["fault"] ?? fields["operator"]);
  const why = problemsOf(schema, parsed.issues)
    .map(({ text }) => text)
    .join("; ");
  throw new HarnessError("BAD_SCENARIO", `${what}: ${why}`, { hint: LIST_HINT });
}
