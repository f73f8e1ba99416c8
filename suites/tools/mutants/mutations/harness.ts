/** Mutants of the harness, which would report a wrong figure or blame a correct system. */
import type { Mutation } from "./mutation.ts";

export const HARNESS_MUTATIONS: readonly Mutation[] = [
  {
    name: "availability counts refused probe writes as served",
    rule: "availability",
    edits: [
      {
        file: "harness/check/recovery/recovery.ts",
        find: 'end.kind === "ok" && end.at - invokedAt <= PROBE_DEADLINE_US',
        replace:
          '(end.kind === "ok" || end.kind === "fail") && end.at - invokedAt <= PROBE_DEADLINE_US',
      },
    ],
    beyondPlans: {
      why: "A figure that is too high fails no check",
      suite: "suites/harness/quick/check/availability.test.ts",
    },
  },
  {
    name: "a later outage replaces a longer one",
    rule: "figures",
    edits: [
      {
        file: "harness/check/recovery/gaps.ts",
        find: "lengthOf(gap) > lengthOf(best)",
        replace: "2 * lengthOf(gap) > lengthOf(best)",
      },
    ],
    beyondPlans: {
      why: "A figure that is too low fails no check",
      suite: "suites/chaos/quick/oracle/incidents.test.ts",
    },
  },
  {
    name: "only the first loss of redundancy counts",
    rule: "figures",
    edits: [
      {
        file: "harness/check/recovery/redundancy.ts",
        find: "own.reduce(",
        replace: "own.slice(0, 1).reduce(",
      },
    ],
    beyondPlans: {
      why: "A figure that is too low fails no check",
      suite: "suites/chaos/quick/oracle/runs.test.ts",
    },
  },
  {
    name: "a changed value is not a lost write",
    rule: "figures",
    edits: [
      {
        file: "harness/check/durability/read-back.ts",
        find: "found === write.value",
        replace: "found !== null",
      },
    ],
    beyondPlans: {
      why: "A figure that is too low fails no check",
      suite: "suites/chaos/quick/oracle/runs.test.ts",
    },
  },
  {
    name: "errors of a driver without isRefusal are recorded as definite failures",
    rule: "history",
    edits: [
      {
        file: "harness/workload/clients/driver-session.ts",
        find: "isRefusal?.(error) === true",
        replace: "isRefusal?.(error) !== false",
      },
    ],
    beyondPlans: {
      why: "The simulator runs no adapters",
      suite: "suites/harness/servers/slow/adapter/refusals.test.ts",
    },
  },
  {
    name: "a PostgreSQL shutdown is taken for a rollback",
    rule: "history",
    edits: [
      {
        file: "harness/servers/protocols/postgres.ts",
        find: "|57P03|",
        replace: "|57P0.|",
      },
    ],
    beyondPlans: {
      why: "The simulator runs no PostgreSQL",
      suite: "suites/harness/workload/definite-failures.test.ts",
    },
  },
];
