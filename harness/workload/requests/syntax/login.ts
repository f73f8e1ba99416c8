/**
 * Tells the login apart from the other setup requests of a `.http` file. When a login expires,
 * application.ts sends only its requests again and replaces only credentials. Repeating the whole
 * setup could create a second bucket or project, which would hide the writes in the first.
 */
import type { HttpReply } from "../../clients/http.ts";
import { KEY_PATH } from "./fields.ts";
import { isLoginPage } from "./redirects.ts";
import type { Request } from "./request.ts";
import { nameOf } from "./roles.ts";
import { type Part, render } from "./variables.ts";

const CREDENTIAL = /token|nonce|[cx]srf|session|jwt|auth(?!or(?!iz))|api.?key|secret/i;
/** A ticket is also a thing that applications store, so only a value of that name counts. */
const TICKET = /ticket\W*$/i;
const PASSWORD = /passw|pwd/i;
/**
 * These concern a login by definition; 419 and 440 are Laravel's and IIS's. The proof cannot let a
 * login expire, so it may never see them.
 */
const EXPIRED_STATUSES = [401, 403, 419, 440];

/** @param reply one that did not mean success */
export function showsExpiredLogin({ status }: HttpReply): boolean {
  return EXPIRED_STATUSES.includes(status) || (status >= 300 && status < 400);
}

const goesToLoginPage = ({ block, url }: Request): boolean =>
  isLoginPage(`${nameOf(block)} ${render(url, 0, new Map())}`);
const sendsPassword = ({ body }: Request): boolean => PASSWORD.test(render(body, 0, new Map()));

/** A command is repeated only for its output. Its password may be that of a database. */
function looksLikeLogin(request: Request): boolean {
  return request.command === undefined && (goesToLoginPage(request) || sendsPassword(request));
}

/** A registration or a change of settings may have one of the two signs. */
export function sendsPasswordToLoginPage(request: Request): boolean {
  return request.command === undefined && goesToLoginPage(request) && sendsPassword(request);
}

/**
 * The values of the setup that are named like a credential. Any other value that a login returns
 * or a header carries is one too, unless it is an id.
 */
export function credentialsOf(
  setup: readonly Request[],
  sent: readonly Request[],
): ReadonlySet<Part> {
  const logins = setup.filter(looksLikeLogin).map(({ block }) => block);
  const credentials = new Set<Part>();
  for (const { parts, headers } of sent) {
    const inHeaders = headers.flatMap(([, value]) => value);
    for (const part of parts) {
      if (part.from !== "setup" || KEY_PATH.test(part.path)) continue;
      const isUsedLikeOne = inHeaders.includes(part) || logins.includes(part.source);
      const isId = /id\W*$/i.test(part.path);
      const names = [part.text, part.path];
      const isNamed = names.some((name) => CREDENTIAL.test(name) || TICKET.test(name));
      if ((isUsedLikeOne && !isId) || isNamed) credentials.add(part);
    }
  }
  return credentials;
}

/** A request that sets a cookie belongs to the login too, which only its reply shows. */
export function isLogin(request: Request, credentials: ReadonlySet<Part>): boolean {
  const sources = [...credentials].flatMap((part) => ("source" in part ? part.source : []));
  return sources.includes(request.block) || looksLikeLogin(request);
}
