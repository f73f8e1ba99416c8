/** Where a request file has a `COUNT` or an `EXEC`, and what remains of it where they are skipped. */
import type { RequestFile } from "../syntax/file.ts";
import { type Line, mistake } from "../syntax/mistake.ts";
import type { Read } from "../syntax/request.ts";

const LIST = new Intl.ListFormat("en-GB");

/** The service of each command, with its line. */
export function servicesOf({ setup, reads }: RequestFile): readonly Line[] {
  return [...setup, ...reads].flatMap(({ command, at }) =>
    command === undefined ? [] : { text: command.service, at },
  );
}

/** The reads that are commands, and those that need the reply of one. */
function skippedOf({ reads }: RequestFile): readonly Read[] {
  const isSkipped = ({ command, parts }: Read): boolean =>
    command !== undefined ||
    parts.some(
      (part) => "source" in part && reads.some((it) => it.block === part.source && isSkipped(it)),
    );
  return reads.filter(isSkipped);
}

export function withoutCommandReads(file: RequestFile): RequestFile {
  const skipped = skippedOf(file);
  return {
    ...file,
    reads: file.reads.filter((read) => !skipped.includes(read)),
    isOnlyTimed: true,
  };
}

/** @throws HarnessError BAD_SCENARIO for a command in the setup */
export function refuseCommandInSetup({ setup }: RequestFile, who: string): void {
  const step = setup.find(({ command }) => command !== undefined);
  const hint = "Use an HTTP request, or let the application's own start do this step.";
  if (step !== undefined) throw mistake(step, `${who} cannot run an EXEC in the setup`, hint);
}

/**
 * Says once which reads `limits` or a console skips. Empty if there are none.
 * @param who such as `limits`
 * @param runsSetup it can run a command in the setup
 * @throws HarnessError BAD_SCENARIO for a command in the setup that it cannot run
 */
export function notesOnSkipping(
  file: RequestFile,
  who: string,
  runsSetup: boolean,
): readonly string[] {
  if (!runsSetup) refuseCommandInSetup(file, who);
  const skipped = skippedOf(file);
  const names = LIST.format(skipped.map(({ name }) => name));
  return skipped
    .slice(0, 1)
    .map(({ at }) => `${at}: ${who} skips ${names}, since it runs no COUNT or EXEC as a read`);
}
