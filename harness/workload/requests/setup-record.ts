/**
 * Lets a second process continue with a request file's setup, which may only succeed once. It goes
 * through the setup with the first process's replies, and so gets the same cookies and values.
 *
 * At Level 3 the application restarts between the two, and loses what it kept only in memory.
 */
import type { HttpFailure, HttpReply, HttpSender } from "../clients/http.ts";
import type { RequestFile } from "./file.ts";
import type { Lessons } from "./lessons.ts";
import { isLogin } from "./login.ts";
import type { Request } from "./request.ts";

export type Sender = Pick<HttpSender, "send">;

/** Plain data, with credentials. */
export interface SetupRecord {
  readonly id: number;
  /** The values of dynamic variables such as `$guid`, in order. */
  readonly drawn: readonly string[];
  /** For each request of the setup: its reply, after those that redirected it. */
  readonly replies: HttpReply[][];
  /**
   * Present if the application has restarted since. With `lessons`, a write and its reads must show
   * that the setup has survived. Without them the setup is sent again, and an earlier reply only
   * stands in for a refusal.
   */
  readonly restart?: { readonly lessons?: Lessons } | undefined;
}

/** A proxy replies with these while its application starts. */
const UNAVAILABLE = [404, 502, 503, 504];

/** Whether the application has refused to do something twice. Some report that with a 500. */
export function isRefusedRepeat(exchange: {
  readonly reply: HttpReply | null;
  readonly failure: HttpFailure | null;
}): boolean {
  const { reply, failure } = exchange;
  return failure !== null && reply !== null && !UNAVAILABLE.includes(reply.status);
}

/**
 * The first request of the setup whose effect a restart could undo unnoticed, such as a change of a
 * setting. The loss of a login, or of something whose key later requests use, makes those fail.
 */
export function unverifiableIn({ setup, writes, reads }: RequestFile): Request | undefined {
  const parts = [...setup, ...writes, ...reads].flatMap((request) => request.parts);
  const sources = parts.flatMap((part) => ("source" in part ? part.source : []));
  return setup.find(
    (request) =>
      request.method !== "GET" && !sources.includes(request.block) && !isLogin(request, new Set()),
  );
}

/** Replies from `earlier` while it lasts, and then sends. Appends every reply to `received`. */
export function recording(via: Sender, received: HttpReply[], earlier: HttpReply[] = []): Sender {
  return {
    async send(request) {
      const reply = earlier.shift() ?? (await via.send(request));
      if (!("error" in reply)) received.push(reply);
      return reply;
    },
  };
}
