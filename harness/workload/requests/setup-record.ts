/**
 * Lets a second process continue with a request file's setup, which may only succeed once. It goes
 * through the setup with the first process's replies, and so gets the same cookies and values.
 */
import type { HttpReply, HttpSender } from "../clients/http.ts";

export type Sender = Pick<HttpSender, "send">;

/** Plain data, with credentials. */
export interface SetupRecord {
  readonly id: number;
  /** The values of dynamic variables such as `$guid`, in order. */
  readonly drawn: readonly string[];
  /** For each request of the setup: its reply, after those that redirected it. */
  readonly replies: HttpReply[][];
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
