/** Finds the reads of a `.http` request file that show only the latest write, and learns them. */
import type { ReadAnswer } from "../../../record/request-details.ts";
import { awaitShown, type Wait } from "../sending/drain.ts";
import type { Inquiry } from "../sending/inquiry.ts";
import { writeSome } from "../sending/reader.ts";
import { quietMsOf } from "../sending/rest.ts";
import type { Write } from "../sending/write.ts";
import { FIRST_BATCH } from "./whole-writes.ts";

/** @param first every read has found it */
export async function learnOverwrites({ reader, inquiries }: Wait, first: Write): Promise<void> {
  const listings = inquiries.filter(({ read }) => read.by === "listing");
  // One that names two writes keeps more than the latest.
  const candidates = listings.filter(({ listing }) => listing.counts.size === 1);
  if (candidates.length === 0) return;
  const next = await writeSome(reader, 1);
  await awaitShown({ reader, inquiries: candidates }, next);
  for (const inquiry of candidates) await inquiry.ask([first, ...next]);
  const latest = candidates.filter(
    (inquiry) => next.some((write) => inquiry.shows(write)) && !inquiry.shows(first),
  );
  for (const { habits } of latest) habits.description = { ...habits.description, by: "latest" };
  if (latest.length > 0) await learnReplies({ reader, inquiries: latest });
}

async function learnReplies({ reader, inquiries }: Wait): Promise<void> {
  const whole = new Map<Inquiry, ReadAnswer[]>(inquiries.map((inquiry) => [inquiry, []]));
  let turnMs = 0;
  for (let turn = 0; turn < FIRST_BATCH; turn += 1) {
    // A time in seconds must differ between the replies.
    if (turn === 1) await reader.pause(quietMsOf(reader));
    const beganAtMs = reader.now();
    const written = await writeSome(reader, 1);
    for (const inquiry of inquiries) {
      await inquiry.ask(written);
      inquiry.habits.isLagging ||= !written.every((write) => inquiry.shows(write));
    }
    const lagging = inquiries.filter(({ habits }) => habits.isLagging);
    await awaitShown({ reader, inquiries: lagging }, written);
    turnMs += (reader.now() - beganAtMs) / FIRST_BATCH;
    for (const inquiry of inquiries) {
      const shown = written.filter((write) => inquiry.shows(write));
      whole.get(inquiry)?.push(...inquiry.answersFor(shown));
    }
  }
  for (const [inquiry, answers] of whole) inquiry.learnStage(-1, answers);
  reader.application.lessons.turnMs = turnMs;
}
