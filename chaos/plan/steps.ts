/**
 * Schemas of steps: a fault, an operator command or a wait, with its timing. They have three forms.
 * A scenario's step may give ranges. In a plan's step the seed has picked their values. A `hand`
 * step is sent directly to a running cluster, so it has no start time.
 */
import * as v from "valibot";
import { OPERATOR_COMMANDS } from "../../harness/record/events.ts";
import {
  duration,
  type Quantity,
  valueOrMapping,
  wholeNumber,
} from "../../harness/support/input/quantities.ts";
import { customStepEntries } from "../faults/custom-step.ts";
import { optionalSpan, span } from "../faults/fault.ts";
import {
  type AnyFault,
  type BuiltInFault,
  FAULTS,
  faultOf,
  idleFieldIn,
  type Spreadable,
} from "../faults/registry.ts";
import { targetSchema } from "../faults/target.ts";

/** Levels at which a VM is protected. */
export const PROTECTIONS = [2, 3] as const;
export type Protection = (typeof PROTECTIONS)[number];

export const levelSchema = v.pipe(
  v.picklist([...PROTECTIONS, "2", "3"]),
  v.transform((level) => Number(level) as Protection),
);
export const countSchema = wholeNumber();
export const spanSchema = duration();
const percent = wholeNumber(0, 100);

const STEPS_MAX = 1_000;
const INTO_WRITE_LONGEST_US = 10_000_000;

/** The seed picks a value from the range, both ends included. */
const rangeOf = (bound: Quantity) =>
  v.pipe(
    v.strictObject({ from: bound, to: bound }),
    v.check(({ from, to }) => from <= to, "`from` must not be above `to`"),
  );
const drawnSpan = valueOrMapping(spanSchema, rangeOf(spanSchema));
const drawnPercent = valueOrMapping(percent, rangeOf(percent));

/**
 * Events that a step can wait for. `calm` is the end of the baseline phase. See
 * docs/reference/scenarios.md.
 */
const AFTER = [
  "calm",
  "injected",
  "healed",
  "answered",
  "election",
  "takeover",
  "recovering",
  "rename",
  "service",
  "redundant",
  "recovered",
  "duplex",
  "pre-elected",
  "resync",
  "joining",
  "host-dead",
  "stopped",
  "split-brain",
] as const;

/** Number of a step, from 1. */
const stepNumber = wholeNumber(1);

/** Words for a resync's end. The nearest trigger by spelling, `resync`, means its start. */
const RESYNCED = /^(re-?)?sync(h?roni[sz])?ed$|^in-?sync$|^resync-?(done|end|complete|finish)/i;

const scenarioWhen = v.strictObject({
  after: v.picklist(AFTER, ({ input, received, message }) =>
    RESYNCED.test(String(input))
      ? `unknown value ${received}; did you mean "duplex"? "resync" means that a resync is still running`
      : message,
  ),
  /** Only for `injected` and `healed`. Default: the previous step. */
  step: v.optional(stepNumber),
  /** Only for `resync`: the progress to wait for. */
  atPercent: v.optional(drawnPercent),
  plusMs: v.optional(drawnSpan, 0),
  /** If the event has not occurred by then, the step is taken anyway. */
  withinMs: v.optional(drawnSpan),
});

const planWhen = v.strictObject({
  after: v.picklist(AFTER),
  step: v.optional(stepNumber),
  atPercent: v.optional(percent),
  plusMs: countSchema,
  withinMs: v.optional(countSchema),
});

/** With several VMs: the one that the step acts on, and that `active` and `when` refer to. */
const vm = v.optional(v.string());

const operatorEntries = {
  vm,
  /** The operator command sent to the host `on`. */
  operator: v.picklist(OPERATOR_COMMANDS),
  on: targetSchema,
  /** Only for `resolve`: the host whose copy is kept. */
  keep: v.optional(targetSchema),
  /** Only for `resolve` and `force-boot`: accept a copy that may be torn. */
  damaged: v.optional(v.boolean(), false),
  /** For `level`, and for `protect`, where the default is 2. */
  level: v.optional(levelSchema),
  /** Only for `dr-failover` and `dr-failback`: do not wait for the other site. */
  force: v.optional(v.boolean()),
};

/** `outside`: the system must stay safe, but need not recover from this round of faults. */
const budget = v.optional(v.picklist(["inside", "outside"]));

const scenarioTiming = {
  atMs: v.optional(drawnSpan),
  when: v.optional(scenarioWhen),
};
const scenarioFaultTiming = {
  ...scenarioTiming,
  vm,
  budget,
  /** Time from the fault instant to the heal. Absent: healed when the run ends. */
  forMs: v.optional(drawnSpan),
  /** Once due, the fault waits for a write that is in flight. */
  during: v.optional(v.literal("unfinished-write")),
  /** Only with `during`: the offset of the fault into the write. Absent: random. */
  intoWriteUs: v.optional(duration({ unit: "us", max: INTO_WRITE_LONGEST_US })),
};

const planTiming = {
  /** Measured from the end of the baseline phase. */
  atMs: v.nullable(countSchema),
  when: v.nullable(planWhen),
  /** The `wait` steps before this one. */
  waitBeforeMs: v.optional(countSchema),
};
const planFaultTiming = {
  ...planTiming,
  vm,
  budget,
  /** Null: healed when the run ends. */
  forMs: v.nullable(countSchema),
  /** Offset of the fault into an in-flight write. Null: the fault does not wait for a write. */
  intoWriteUs: v.nullable(countSchema),
  /** In a series: the fault follows a flush of the guest, where a host can hold one. */
  isAimed: v.optional(v.literal(true)),
};

type WithSpan<Fields, Span extends v.GenericSchema> = {
  readonly [Field in keyof Fields]: Fields[Field] extends typeof span
    ? Span
    : Fields[Field] extends typeof optionalSpan
      ? v.OptionalSchema<Span, 0>
      : Fields[Field];
};

/** The types know only the built-in faults. A user's fault has the timing fields and `on`. */
type StepSchema<
  Timing extends v.ObjectEntries,
  Span extends v.GenericSchema,
  Of extends BuiltInFault = BuiltInFault,
> = Of extends unknown
  ? v.StrictObjectSchema<
      Omit<Timing, keyof Of["fields"]> & {
        readonly fault: v.LiteralSchema<Of["name"], undefined>;
      } & WithSpan<Of["fields"], Span>,
      undefined
    >
  : never;

/**
 * One object schema per fault. A fault's own fields override the timing fields.
 * @param duration replaces the schema of each required duration
 */
function faultSchema<Timing extends v.ObjectEntries, Span extends v.GenericSchema>(
  timing: Timing,
  duration: Span,
  faults: readonly AnyFault[] = FAULTS,
) {
  const spans = new Map<unknown, v.GenericSchema>([
    [span, duration],
    [optionalSpan, v.optional(duration, 0)],
  ]);
  const schemas: unknown[] = faults.map(({ name, fields }) => {
    const own = Object.entries(fields).map(([key, it]) => [key, spans.get(it) ?? it] as const);
    return v.strictObject({ ...timing, fault: v.literal(name), ...Object.fromEntries(own) });
  });
  return v.variant("fault", schemas as StepSchema<Timing, Span>[]);
}

const scenarioFault = faultSchema(scenarioFaultTiming, drawnSpan);
const scenarioOperator = v.strictObject({ ...scenarioTiming, ...operatorEntries });

/** Lets the load run on. It has no step number, and a plan folds it into the next step. */
const waitStep = v.strictObject({ wait: spanSchema });
export type WaitStep = v.InferOutput<typeof waitStep>;

export function isAction<Step extends object>(step: Step | WaitStep): step is Step {
  return !("wait" in step) || "fault" in step;
}

const planFault = faultSchema(planFaultTiming, countSchema);
const planCustomFault = v.objectWithRest(
  { ...planFaultTiming, ...customStepEntries },
  v.union([v.string(), v.number()]),
) as unknown as typeof planFault;
const planOperator = v.strictObject({ ...planTiming, ...operatorEntries });

const handTiming = { vm, forMs: v.optional(spanSchema) };
/** A fault injected into a running cluster. Without `forMs` it lasts until it is healed. */
export function handFaultSchemaOf(faults: readonly AnyFault[]) {
  const schema = faultSchema(handTiming, v.optional(spanSchema, 0), faults);
  return v.lazy((input) => refusing(schema, idleFieldIn(input) ?? laterImageIn(input)));
}
export const handFaultSchema = handFaultSchemaOf(FAULTS);
/** An operator command sent manually to a host of a running cluster. */
export const handOperatorSchema = v.strictObject(operatorEntries);
/** A fault and its fields (docs/reference/faults.md), without `atMs` and `when`. */
export type HandFault = Spreadable<v.InferInput<typeof handFaultSchema>>;
/** An operator command and its fields (docs/reference/scenarios.md), without `atMs` and `when`. */
export type HandOperator = v.InferInput<typeof handOperatorSchema>;

/** A step of a scenario. */
export type ScenarioStep =
  | v.InferOutput<typeof scenarioFault>
  | v.InferOutput<typeof scenarioOperator>;
type PlanFault = v.InferOutput<typeof planFault>;
/** An operator's command in a plan. */
export type OperatorStep = v.InferOutput<typeof planOperator>;

/** A step of a plan. */
export type PlanStep = PlanFault | OperatorStep;

export function isFaultStep(step: PlanStep): step is PlanFault {
  return "fault" in step;
}

/** The step's name in records: its fault or operator command. */
export function nameOfStep(step: PlanStep): string {
  return isFaultStep(step) ? step.fault : step.operator;
}

/** The system must reach this state, so a timeout is its failure and not the plan's. */
export function isRequired({ after }: NonNullable<PlanStep["when"]>): boolean {
  return ["service", "redundant", "recovered", "duplex", "pre-elected"].includes(after);
}

const hasField = (input: unknown, field: string): input is object =>
  typeof input === "object" && input !== null && field in input;

/** A step as a person writes it. */
const scenarioStepSchema = (fault: typeof scenarioFault) =>
  v.pipe(
    v.lazy((input) =>
      hasField(input, "operator") ? scenarioOperator : refusing(fault, idleFieldIn(input)),
    ),
    v.check(hasOneInstant, "needs either `atMs` or `when`"),
    v.check(
      (step) => !("force" in step) || step.operator.startsWith("dr-"),
      "`force` needs `operator: dr-failover` or `dr-failback`",
    ),
    v.check(
      ({ when }) => when?.atPercent === undefined || when.after === "resync",
      "`atPercent` needs `after: resync`",
    ),
    v.check(
      ({ when }) =>
        when?.step === undefined || when.after === "injected" || when.after === "healed",
      "`step` needs `after: injected` or `after: healed`",
    ),
    v.check(
      (step) =>
        !("operator" in step) || (step.operator === "resolve") === (step.keep !== undefined),
      "`keep` and `operator: resolve` must be used together",
    ),
    v.check(
      (step) =>
        !("operator" in step) ||
        step.operator === "protect" ||
        (step.operator === "level") === (step.level !== undefined),
      "`level` and `operator: level` must be used together",
    ),
    v.check(
      (step) => conflictIn(step) === null,
      ({ input }) => conflictIn(input) ?? "",
    ),
    v.check(
      (step) => !("fault" in step) || step.intoWriteUs === undefined || step.during !== undefined,
      "`intoWriteUs` needs `during: unfinished-write`",
    ),
  );

/** All steps of a scenario; each names only steps before it. */
export const scenarioStepsSchemaOf = (faults: readonly AnyFault[]) => {
  const action = scenarioStepSchema(
    faults === FAULTS ? scenarioFault : faultSchema(scenarioFaultTiming, drawnSpan, faults),
  );
  return v.pipe(
    v.array(v.lazy((input) => (hasField(input, "wait") && !isAction(input) ? waitStep : action))),
    v.maxLength(
      STEPS_MAX,
      ({ received }) => `must have at most ${STEPS_MAX} steps, got ${received}`,
    ),
    v.check(
      (steps) => steps.filter(isAction<ScenarioStep>).every(namesEarlierSteps),
      "a step can refer only to steps before it",
    ),
  );
};

export const planStepsSchema = v.array(
  v.lazy((input) => {
    if (hasField(input, "operator")) return planOperator;
    const isBuiltIn =
      hasField(input, "fault") && faultOf(String(Reflect.get(input, "fault"))) !== undefined;
    return !isBuiltIn && hasField(input, "impairs") ? planCustomFault : planFault;
  }),
);

/** The same schema, which also refuses a valid step if there is a reason. */
function refusing<Schema extends v.GenericSchema>(schema: Schema, why: string | null): Schema {
  if (why === null) return schema;
  return v.pipe(
    schema,
    v.check(() => false, why),
  ) as v.GenericSchema as Schema;
}

/** A running cluster has saved its disks only once. */
function laterImageIn(input: unknown): string | null {
  if (typeof input !== "object" || input === null || !("image" in input)) return null;
  const isFirst: boolean = input.image === undefined || input.image === "calm";
  return isFirst ? null : "`image` can name a step only in a scenario";
}

function conflictIn(step: ScenarioStep): string | null {
  return "fault" in step ? (faultOf(step.fault)?.conflict?.(step) ?? null) : null;
}

function hasOneInstant({ atMs, when }: ScenarioStep): boolean {
  return (atMs === undefined) !== (when === undefined);
}

function namesEarlierSteps(step: ScenarioStep, index: number): boolean {
  const image = "image" in step ? step.image : "calm";
  const named = [step.when?.step, image === "calm" ? undefined : image];
  return named.every((number) => number === undefined || number <= index);
}
