/**
 * Decides whether the reply to a request of a `.http` file means success. By default that is a 2xx
 * without a top-level `errors`, which is how GraphQL reports a failure. A request's `# @expect`
 * lines state any other rule.
 */
import { USUAL_STATUS } from "../../../check/requests/answers.ts";
import type { HttpReply } from "../../clients/http.ts";
import { type Condition, compileCondition, type Sent } from "./conditions.ts";
import { entriesOf, jsonOf, valueAt } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";
import { statusesIn } from "./rule-grammar.ts";
import type { Compiler } from "./variables.ts";

export interface Expectation {
  /** Such as `201` or `2xx`. Empty if the request states none. A command's are exit statuses. */
  readonly statuses: readonly string[];
  readonly conditions: readonly Condition[];
  /** It is that of a request that changes something, so a 207 may report a refusal. */
  readonly isOfChange: boolean;
}

/** Above those of signals, a number is meant as a status of HTTP. */
const EXIT_STATUS_END = 200;
/** Multi-Status (RFC 4918): the body has a status for each part of the request. */
const MULTI_STATUS = 207;
const STATUS_OF_PART = /<(?:[\w.-]+:)?status\b[^<>]*>\s*HTTP\/[\d.]+\s+(\d{3})/g;

/** @throws HarnessError BAD_SCENARIO */
export function parseExpectation(
  lines: readonly Line[],
  compiler: Compiler,
  isOfChange = false,
): Expectation {
  const statuses: string[] = [];
  const conditions: Condition[] = [];
  for (const line of lines) {
    const listed = statusesIn(line.text);
    if (listed) statuses.push(...listed);
    else conditions.push(compileCondition(line, compiler));
  }
  return { statuses, conditions, isOfChange };
}

/**
 * As `parseExpectation`, for a `COUNT` or an `EXEC`.
 * @throws HarnessError BAD_SCENARIO
 */
export function ofCommand(lines: readonly Line[], compiler: Compiler): Expectation {
  const ofStatus = lines.filter(({ text }) => /^status\b/.test(text));
  const statuses = ofStatus.flatMap((line) => {
    const listed = line.text.replace(/^status(\s*==)?\s*/, "").split(/[\s,]+/);
    if (listed.every((it) => /^\d+$/.test(it) && Number(it) < EXIT_STATUS_END)) return listed;
    throw mistake(line, "a command has an exit status", "Success is # @expect status 0.");
  });
  const others = lines.filter((line) => !ofStatus.includes(line));
  const expectation = parseExpectation(others, compiler);
  const ofHeader = expectation.conditions.find(({ section }) => section === "headers");
  if (ofHeader !== undefined) throw mistake(ofHeader, "a command has no headers");
  return { ...expectation, statuses };
}

export function isSuccess(status: number): boolean {
  return status >= 200 && status < 300;
}

/**
 * Says how a reply differs from what is expected. Null if it does not.
 * @param isRedirectAccepted the reply is a redirect that counts like a 2xx
 */
export function objectionTo(
  reply: HttpReply,
  expectation: Expectation,
  sent: Sent,
  isRedirectAccepted: boolean,
): string | null {
  const { statuses, conditions } = expectation;
  const { status, exitStatus } = reply;
  const got = exitStatus === undefined ? `status ${status}` : `exit status ${exitStatus}`;
  const usual = exitStatus === undefined ? USUAL_STATUS : "0";
  const isExpected = hasStatus(reply, statuses) || (statuses.length === 0 && isRedirectAccepted);
  if (!isExpected) return `${got}, expected ${statuses.join(" or ") || usual}`;
  const unmet = conditions.find((condition) => !condition.holds(reply, sent));
  if (unmet !== undefined) return `${got}, expected ${unmet.text}`;
  const failure = failureInBody(reply, expectation);
  return failure === undefined ? null : `status ${status} ${failure}`;
}

/** The path and the value of each field that breaks a condition. */
export function brokenFields(
  reply: HttpReply,
  { conditions }: Expectation,
  sent: Sent,
): readonly (readonly [string, string])[] {
  return conditions.flatMap(({ field, holds }) =>
    field === undefined || holds(reply, sent)
      ? []
      : [[field.path, field.read(reply) ?? "null"] as const],
  );
}

/**
 * The rules whose path matches nothing in the reply, except `== null`. The proof refuses them: with
 * a misspelt path, `!=` and `lacks` would hold for every reply.
 */
export function unmatchedRules(reply: HttpReply, { conditions }: Expectation): readonly Line[] {
  return conditions.filter(({ isUnmatched }) => isUnmatched(reply));
}

/** The rule for the status and then each condition, as a record names them. */
export function rulesOf({ statuses, conditions }: Expectation): readonly string[] {
  const status = statuses.length === 0 ? USUAL_STATUS : `status ${statuses.join(" ")}`;
  return [status, ...conditions.map(({ text }) => text)];
}

/** Whether each of `rulesOf` holds. */
export function resultsOf(reply: HttpReply, expectation: Expectation, sent: Sent): boolean[] {
  const { statuses, conditions } = expectation;
  const isServed = hasStatus(reply, statuses) && failureInBody(reply, expectation) === undefined;
  return [isServed, ...conditions.map((condition) => condition.holds(reply, sent))];
}

function hasStatus({ status, exitStatus }: HttpReply, statuses: readonly string[]): boolean {
  if (statuses.length === 0) return isSuccess(status);
  if (exitStatus !== undefined) return statuses.map(Number).includes(exitStatus);
  return statuses.some((listed) => `${status}`.startsWith(listed.replace("xx", "")));
}

/** How the body of a 2xx reports a failure. A rule on the body replaces this test. */
function failureInBody(reply: HttpReply, expectation: Expectation): string | undefined {
  const hasOwnRule = expectation.conditions.some(({ section }) => section === "body");
  if (hasOwnRule || !isSuccess(reply.status)) return undefined;
  if (hasErrors(reply)) return "with errors";
  if (reply.status !== MULTI_STATUS || !expectation.isOfChange) return undefined;
  const statuses = [...reply.body.matchAll(STATUS_OF_PART)].map(([, status]) => Number(status));
  if (statuses.length === 0) return "without a rule on its body";
  const refused = statuses.find((status) => !isSuccess(status));
  return refused === undefined ? undefined : `with a part of status ${refused}`;
}

export function hasErrors(reply: Pick<HttpReply, "body" | "exitStatus">): boolean {
  // A command reports a failure by its exit status, and a table may have that name.
  if (reply.exitStatus !== undefined) return false;
  // Avoids parsing a long reply that cannot have that field.
  if (!reply.body.includes('"errors"')) return false;
  const errors = valueAt(jsonOf(reply), ["errors"]);
  return typeof errors === "object" ? entriesOf(errors).length > 0 : Boolean(errors);
}
