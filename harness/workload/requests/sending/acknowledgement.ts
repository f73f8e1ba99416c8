/** Decides whether a reply means success, by the request's rules and by where a form's redirect leads. */
import { HIDDEN } from "../../../support/secrets.ts";
import type { HttpReply } from "../../clients/http.ts";
import { idsIn } from "../ids.ts";
import type { Sent } from "../syntax/conditions.ts";
import { isSecretName } from "../syntax/credentials.ts";
import { objectionTo } from "../syntax/expectations.ts";
import type { RequestFile } from "../syntax/file.ts";
import { formTargetOf, isLoginPage, locationsLike, pageOf } from "../syntax/redirects.ts";
import type { Request } from "../syntax/request.ts";
import type { Values } from "../syntax/variables.ts";
import type { Lessons } from "./lessons.ts";
import type { SetupRecord } from "./setup-record.ts";

interface Known {
  readonly file: RequestFile;
  readonly lessons: Lessons;
  readonly setupRecord: SetupRecord;
}

/** Null if the reply means success. */
export function objectionToReply(
  reply: HttpReply,
  request: Request,
  sent: Sent,
  { file, lessons, setupRecord }: Known,
): string | null {
  const { expectation, method } = request;
  const target = method === "GET" || "by" in request ? undefined : formTargetOf(reply);
  const hasOwnRule = expectation.conditions.some(({ section }) => section === "headers");
  if (target === undefined || hasOwnRule || !file.writes.includes(request))
    return objectionTo(reply, expectation, sent, target !== undefined);
  const isRefusal = setupRecord.refusals.pages.includes(pageOf(target));
  // Without a read, nothing but its name tells a login page from that of a stored write.
  if (isRefusal || (file.reads.length === 0 && isLoginPage(target)))
    return `status ${reply.status} to the login page`;
  const { storedAt } = lessons;
  if (request === file.write && storedAt !== undefined && !locationsLike(storedAt)(target))
    return `status ${reply.status} to another page than usual`;
  return objectionTo(reply, expectation, sent, true);
}

/**
 * An application may store a write, fail to load it again, and reply with an empty object. A read
 * by that object's key finds nothing, which does not show that the write is lost. Call it only if
 * replies usually repeat the id.
 */
export function doubtAbout(
  { status, body }: HttpReply,
  id: number,
  picked: Values,
): string | undefined {
  if (picked.size === 0 || idsIn([body, ...picked.values()].join(" ")).includes(id))
    return undefined;
  const keys = [...picked]
    .map(([part, value]) =>
      JSON.stringify("path" in part && isSecretName(part.path) ? HIDDEN : value),
    )
    .join(", ");
  return `unlike the others, the ${status} reply to this write lacks its id, so the read by ${keys} may miss it. Rule out such replies with # @expect`;
}
