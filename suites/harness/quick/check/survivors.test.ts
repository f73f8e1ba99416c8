/** If the service that acknowledged a lost write stayed up, the remedy quotes the logs. */
import t from "tap";
import {
  survivorFindingOf,
  survivorRemedyOf,
} from "../../../../harness/check/stories/survivors.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";

const event = (at: number, what: string, fields = {}) =>
  ({ at, source: "harness", what, ...fields }) as RunEvent;
const log = (at: number, process: string, line: string) => event(at, "log", { process, line });
const fault = (at: number) =>
  event(at, "fault", { fault: "kill", target: "db", state: "injected", atInjectUs: at });

const RUN = [
  event(10, "write-receiver", { service: "web" }),
  log(20, "web", "error: no favicon for request 1"),
  fault(100),
  event(101, "exit", { process: "db" }),
  log(120, "db", "FATAL: the database is starting up"),
  log(130, "web", "error: no favicon for request 2"),
  fault(200),
  log(210, "worker", "error of a later fault"),
];

await t.test("only new errors of the services that stayed up are quoted", async (t) => {
  const finding = survivorFindingOf([...RUN, log(140, "worker", "job 7: OperationalError")], 100);
  t.match(
    finding && survivorRemedyOf(finding),
    /^The service web acknowledged the write, and never crashed\. After the fault, worker logged "job 7: OperationalError"\. If that is a job of this write, retry/,
  );
  t.same(survivorFindingOf(RUN, 100), { service: "web", errors: undefined });
});

await t.test("nothing is said of a service that crashed, or that is unknown", async (t) => {
  t.equal(survivorFindingOf([...RUN, event(150, "exit", { process: "web" })], 100), undefined);
  t.equal(survivorFindingOf(RUN.slice(1), 100), undefined);
  t.equal(survivorFindingOf(RUN, undefined), undefined);
});
