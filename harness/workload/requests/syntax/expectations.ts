/**
 * Decides whether the reply to a request of a `.http` file means success. By default that is a 2xx
 * without a top-level `errors`, which is how GraphQL reports a failure. A request's `# @expect`
 * lines state any other rule.
 */
import { USUAL_STATUS } from "../../../check/requests/showing.ts";
import type { HttpReply } from "../../clients/http.ts";
import { type FieldReader, fieldReader, valueReader } from "./fields.ts";
import { entriesOf, jsonOf, valueAt } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";

/** One rule. `text` is as the file has it. */
interface Condition extends Line {
  readonly section: "body" | "headers";
  readonly holds: (reply: HttpReply) => boolean;
  /** Whether its path matches nothing, although the rule is not `== null`. */
  readonly isUnmatched: (reply: HttpReply) => boolean;
  /** The header or the value in the body that it tests. Undefined if it tests the whole body. */
  readonly field: { readonly path: string; readonly read: FieldReader } | undefined;
}

export interface Expectation {
  /** Such as `201` or `2xx`. Empty if the request states none. */
  readonly statuses: readonly string[];
  readonly conditions: readonly Condition[];
}

const STATUSES = /^status(?:\s*==)?((?:[\s,]+[1-5](?:\d\d|xx))+)$/;
const CONDITION = /^(body|header\s+[\w-]+|\$\S*)\s+(==|!=|contains|lacks)\s+(.+)$/;
const EXAMPLES =
  'Examples: # @expect status 201 409, # @expect $.ok == true, # @expect body contains "Saved".';

/** @throws HarnessError BAD_SCENARIO */
export function parseExpectation(lines: readonly Line[]): Expectation {
  const statuses: string[] = [];
  const conditions: Condition[] = [];
  for (const line of lines) {
    const listed = STATUSES.exec(line.text)?.[1]?.match(/\w+/g);
    if (listed) statuses.push(...listed);
    else conditions.push(parseCondition(line));
  }
  return { statuses, conditions };
}

function parseCondition(line: Line): Condition {
  const [, subject, operator, operand = ""] = CONDITION.exec(line.text) ?? [];
  if (subject === undefined || operand.includes("{{"))
    throw mistake(line, `cannot read the rule "${line.text}"`, EXAMPLES);
  const header = /^header\s+(.+)/.exec(subject)?.[1];
  const section = header === undefined ? "body" : "headers";
  const path = header ?? (subject === "body" ? "*" : subject);
  const read: FieldReader = fieldReader({ section, path }, line);
  const wanted = operand === "null" ? undefined : operand.replace(/^(["'])(.*)\1$/, "$2");
  const isNegated = operator === "!=" || operator === "lacks";
  const matches = (found: string | undefined): boolean =>
    operator === "==" || operator === "!="
      ? found === wanted
      : (found?.includes(wanted ?? operand) ?? false);
  const field = path === "*" ? undefined : { path, read };
  const value = valueReader({ section, path }, line);
  const mayBeMissing = operator === "==" && operand === "null";
  return {
    text: line.text,
    at: line.at,
    isUnmatched: (reply) => !mayBeMissing && value(reply) === undefined,
    section,
    holds: (reply) => matches(read(reply)) !== isNegated,
    field,
  };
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
  { statuses, conditions }: Expectation,
  isRedirectAccepted: boolean,
): string | null {
  const { status } = reply;
  const isExpected = hasStatus(reply, statuses) || (statuses.length === 0 && isRedirectAccepted);
  if (!isExpected) return `status ${status}, expected ${statuses.join(" or ") || "2xx"}`;
  const unmet = conditions.find((condition) => !condition.holds(reply));
  if (unmet !== undefined) return `status ${status}, expected ${unmet.text}`;
  return reportsErrors(reply, conditions) ? `status ${status} with errors` : null;
}

/** The path and the value of each field that breaks a condition. */
export function brokenFields(
  reply: HttpReply,
  { conditions }: Expectation,
): readonly (readonly [string, string])[] {
  return conditions.flatMap(({ field, holds }) =>
    field === undefined || holds(reply) ? [] : [[field.path, field.read(reply) ?? "null"] as const],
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
export function resultsOf(reply: HttpReply, { statuses, conditions }: Expectation): boolean[] {
  const isServed = hasStatus(reply, statuses) && !reportsErrors(reply, conditions);
  return [isServed, ...conditions.map((condition) => condition.holds(reply))];
}

function hasStatus({ status }: HttpReply, statuses: readonly string[]): boolean {
  if (statuses.length === 0) return isSuccess(status);
  return statuses.some((listed) => `${status}`.startsWith(listed.replace("xx", "")));
}

/** A rule on the body replaces the rule on `errors`. */
function reportsErrors(reply: HttpReply, conditions: readonly Condition[]): boolean {
  const hasOwnRule = conditions.some(({ section }) => section === "body");
  return isSuccess(reply.status) && !hasOwnRule && hasErrors(reply);
}

export function hasErrors(reply: { readonly body: string }): boolean {
  // Avoids parsing a long reply that cannot have that field.
  if (!reply.body.includes('"errors"')) return false;
  const errors = valueAt(jsonOf(reply), ["errors"]);
  return typeof errors === "object" ? entriesOf(errors).length > 0 : Boolean(errors);
}
