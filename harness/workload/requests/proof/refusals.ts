/**
 * Learns how an application refuses a request without a valid login, by sending the write and the
 * reads with missing and with invalid credentials. An expired login cannot be provoked, and may be
 * refused in other words, so only the status and a redirect's page are kept.
 */
import type { Exchange } from "../sending/exchange.ts";
import type { Reader } from "../sending/reader.ts";
import type { Session } from "../sending/session.ts";
import { formTargetOf, pageOf } from "../syntax/redirects.ts";

/** @param first an acknowledged write; null if the load was closed */
export async function learnRefusals(reader: Reader, first: Exchange | null): Promise<void> {
  if (first === null) return;
  const { application, via } = reader;
  const { refusals } = application.setupRecord;
  const statesStatus = first.request.expectation.statuses.length > 0;
  // If a write is acknowledged without a redirect, no redirect leads where a stored one does.
  if (formTargetOf(first.reply) === undefined && !statesStatus) application.lessons.storedAt = [];
  const strangers = application.invalidSessions();
  if (strangers.length === 0) return;
  const usualPages = pagesOf(await application.writeIn(via));
  const statuses = await readStatuses(reader, strangers, first);
  const pages: string[] = [];
  for (const session of strangers) {
    const exchanges = await application.writeIn(via, session);
    statuses.push(...failedStatusesOf(exchanges));
    const unusual = pagesOf(exchanges).filter((page) => !usualPages.includes(page));
    // Such a write may be accepted, and lead to a page of its own. A refusal's page repeats.
    const again = unusual.length === 0 ? [] : pagesOf(await application.writeIn(via, session));
    pages.push(...unusual.filter((page) => again.includes(page)));
  }
  refusals.statuses = [...new Set(statuses)];
  refusals.pages = [...new Set(pages)];
  await restoreLogin(reader);
}

/** A read that fails with the login too, as before a worker has run, shows nothing. */
async function readStatuses(
  { application, via }: Reader,
  strangers: readonly Session[],
  write: Exchange,
): Promise<number[]> {
  const exchanges: Exchange[] = [];
  for (const read of application.file.reads.filter(({ command }) => command === undefined)) {
    if ((await application.readIn(via, read, write)).failure !== null) continue;
    for (const session of strangers)
      exchanges.push(await application.readIn(via, read, write, session));
  }
  return failedStatusesOf(exchanges);
}

/** An application may end a session that has sent an invalid form token. */
async function restoreLogin({ application, via }: Reader): Promise<void> {
  const exchanges = await application.writeIn(via);
  if (exchanges.every(({ failure }) => failure === null)) return;
  await application.renewLogin(via);
  // A page to which a new login leads too, such as the next one of a list, is no refusal.
  const validPages = pagesOf(await application.writeIn(via));
  const { refusals } = application.setupRecord;
  refusals.pages = refusals.pages.filter((page) => !validPages.includes(page));
}

function failedStatusesOf(exchanges: readonly Exchange[]): number[] {
  return exchanges.flatMap(({ reply, failure }) => (reply && failure ? reply.status : []));
}

function pagesOf(exchanges: readonly Exchange[]): readonly string[] {
  return exchanges.flatMap(({ reply }) => formTargetOf(reply) ?? []).map(pageOf);
}
