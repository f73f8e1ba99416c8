/**
 * Lets a second process continue with a request file's setup, which may only succeed once. It goes
 * through the setup with the first process's replies, and so gets the same cookies and values.
 *
 * At Level 3 the application restarts between the two, and loses what it kept only in memory.
 */
import type { HttpFailure, HttpReply, HttpSender } from "../../clients/http.ts";
import type { RequestFile } from "../syntax/file.ts";
import { sendsPasswordToLoginPage } from "../syntax/login.ts";
import type { Request } from "../syntax/request.ts";
import type { Lessons } from "./lessons.ts";

export type Sender = Pick<HttpSender, "send" | "run">;

/** Plain data, with credentials. */
export interface SetupRecord {
  readonly id: number;
  /** The values of dynamic variables such as `$guid`, in order. */
  readonly drawn: readonly string[];
  /** For each request of the setup: its reply, after those that redirected it. */
  readonly replies: HttpReply[][];
  /** How requests without a valid login were refused, and to which pages they were redirected. */
  readonly refusals: { statuses: readonly number[]; pages: readonly string[] };
  /** Of a proof before a restart. A write and its reads must show that the setup has survived. */
  readonly lessons?: Lessons | undefined;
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
      request.method !== "GET" &&
      !sources.includes(request.block) &&
      !sendsPasswordToLoginPage(request),
  );
}

/** Replies from `earlier` while it lasts, and then sends. Appends every reply to `received`. */
export function recording(via: Sender, received: HttpReply[], earlier: HttpReply[] = []): Sender {
  const next = async (
    send: () => Promise<HttpReply | HttpFailure>,
  ): Promise<HttpReply | HttpFailure> => {
    const reply = earlier.shift() ?? (await send());
    if (!("error" in reply)) received.push(reply);
    return reply;
  };
  return {
    send: (request) => next(() => via.send(request)),
    run: (errand) => next(() => via.run(errand)),
  };
}
