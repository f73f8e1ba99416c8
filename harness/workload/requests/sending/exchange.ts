/** One request of a `.http` file with its reply, and the shortened copy that a write keeps of it. */
import { hideSecrets } from "../../../support/secrets.ts";
import type { HttpFailure, HttpReply } from "../../clients/http.ts";
import type { Line } from "../syntax/mistake.ts";
import type { Request } from "../syntax/request.ts";
import type { Values } from "../syntax/variables.ts";

export interface Exchange {
  readonly request: Request;
  readonly id: number;
  readonly values: Values;
  /** Null without a complete reply. */
  readonly reply: HttpReply | null;
  /** Null if the reply means success. */
  readonly failure: HttpFailure | null;
  /** The values of this exchange that later requests refer to. */
  readonly picked: Values;
  /** For a write: the values that were generated for all its requests. */
  readonly drawn?: Values | undefined;
  /** A variable of a later request that the reply lacks; until the first write, also a rule's path. */
  readonly missing?: Line | undefined;
  /** Why the values picked from a write's reply may not lead to that write. */
  readonly doubt?: string | undefined;
  /** It was refused like a request whose login has expired. */
  readonly isLoggedOut?: true;
}

/** Several times what a quote shows, so that no secret is cut before it is hidden. */
const LOGGED_MAX = 2_000;

export function addToLog(log: Exchange[], exchange: Exchange): void {
  const { request, reply, failure } = exchange;
  if (log.at(-2)?.request === request) log.pop();
  const { status = 0, headers: { location } = {}, body = "" } = reply ?? {};
  // A slice of a string would keep all of it in memory.
  const start =
    body.length <= LOGGED_MAX
      ? body
      : Buffer.from(hideSecrets(body).slice(0, LOGGED_MAX)).toString();
  log.push({
    ...exchange,
    reply: reply && { status, headers: location ? { location } : {}, body: start },
    failure: failure && { kind: failure.kind, error: failure.error },
  });
}
