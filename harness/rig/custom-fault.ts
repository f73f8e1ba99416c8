/** The public contract of a fault that an adapter or a suite adds. See docs/guides/extending.md. */
import * as v from "valibot";
import { type Checker, checkerSchema } from "../check/checker.ts";
import { checkerOf } from "../check/registry.ts";
import type { Micros, RunEvent } from "../record/types.ts";
import { wordSchema } from "../support/user-module.ts";
import type { HostView, NodePlace } from "./system.ts";

/** What need not work during the fault: its target, every host, or nothing. */
export const IMPAIRMENTS = ["target", "cluster", "nothing"] as const;

/** A fault that an adapter or a suite defines. */
export interface CustomFault<Name extends string = string> {
  /** Lower-case letters, digits and `-`. */
  readonly name: Name;
  /** One line for `faultline list`. */
  readonly summary: string;
  /** A default for each field. A list gives the allowed values, the default first. */
  readonly fields?: Readonly<Record<string, string | number | readonly string[]>>;
  /**
   * The check `liveness` demands service from whatever the fault does not impair. Default `target`.
   */
  readonly impairs?: (typeof IMPAIRMENTS)[number];
  /** Starts the fault. */
  inject(context: FaultScope): CustomInjection | Promise<CustomInjection>;
}

/** The cluster and the step's fields, as a custom fault's `inject` gets them. */
export interface FaultScope {
  /** The node that the step's `on` resolved to. Default: the active one. */
  readonly target: string;
  readonly fields: Readonly<Record<string, string | number>>;
  /** The address and folder of a node of an adapter's system. Default: the target. */
  readonly node: (name?: string) => NodePlace;
  /** Injects a built-in fault as part of this one. It is healed with this one, if not before. */
  readonly inject: (step: {
    readonly fault: string;
    readonly [field: string]: unknown;
  }) => Promise<Required<CustomInjection>>;
  /** A number from 0 to below 1. The run's seed decides the sequence. */
  readonly random: () => number;
  readonly hosts: () => readonly HostView[];
  readonly events: () => readonly RunEvent[];
  /** Run clock. Unit: microseconds. */
  readonly now: () => Micros;
}

/** An active custom fault: how to prove its effect, and how to heal it. */
export interface CustomInjection {
  /** Called before the heal. Unless the fault took effect (`hasBitten`), the run is `unknown`. */
  readonly proof: () => { readonly hasBitten: boolean; readonly why: string };
  /** Called once, after the step's `forMs` or at the end of the run. */
  readonly heal?: () => unknown;
}

/** What an adapter or a suite adds to the built-in faults and checkers. */
export interface Extensions<Name extends string = string> {
  /** Faults that scenarios, `inject` and random plans can name. */
  readonly faults?: readonly CustomFault<Name>[] | undefined;
  /** Checks that run besides the built-in ones. */
  readonly checkers?: readonly Checker[] | undefined;
}

/** Steps use these names themselves. */
const STEP_FIELDS =
  /^(fault|operator|on|vm|atMs|when|forMs|during|intoWriteUs|impairs|image|keep|force)$/;

const faultSchema = v.strictObject({
  name: wordSchema,
  summary: v.string(),
  fields: v.optional(
    v.record(
      v.pipe(
        v.string(),
        v.regex(/^[a-z][A-Za-z0-9]*$/, "must be a name such as sizeKB"),
        v.check((name) => !STEP_FIELDS.test(name), "is a field of every step"),
      ),
      v.union([v.string(), v.number(), v.pipe(v.array(v.string()), v.nonEmpty())]),
    ),
  ),
  impairs: v.optional(v.picklist(IMPAIRMENTS)),
  inject: v.function(),
} satisfies Record<keyof CustomFault, v.GenericSchema>);

const ownCheckerSchema = v.pipe(
  checkerSchema,
  v.check(({ name }) => checkerOf(name) === undefined, "has the name of a built-in checker"),
);

function listOf<Item extends v.GenericSchema<unknown, { readonly name: string }>>(item: Item) {
  const isUnique = (all: v.InferOutput<Item>[]): boolean =>
    new Set(all.map(({ name }) => name)).size === all.length;
  return v.optional(v.pipe(v.array(item), v.check(isUnique, "lists a name twice")));
}

export const extensionEntries = { faults: listOf(faultSchema), checkers: listOf(ownCheckerSchema) };
