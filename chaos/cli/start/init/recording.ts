/** `init --guest --workload ./session.har`: drafts the folder `requests`, and says what became of it. */
import { dirname, join, relative, resolve } from "node:path";
import type { Env } from "../../../../harness/docker/file/deployment.ts";
import { nodesOf } from "../../../../harness/docker/file/stack.ts";
import type { ComposeGuest } from "../../../../harness/guests/compose/read/members.ts";
import { escapeLines } from "../../../../harness/support/input/escape.ts";
import { joinSystem } from "../../../../harness/support/system-flags.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { counted } from "../../../../reports/model/format.ts";
import { type Screen, wrap } from "../../../../reports/support/screen.ts";
import { KINDS_MAX } from "../../../drafts/drafts.ts";
import { PRIVATE_FILE, REQUESTS_FOLDER, UNPROVEN } from "../../../drafts/folder.ts";
import { type Drafted, draftFolder, type Result } from "../../../drafts/from-recording.ts";
import { readRecording } from "../../../drafts/har.ts";
import { BODY_LENGTH_MAX } from "../../../drafts/links.ts";
import { throwawayStack } from "../../../drafts/stack.ts";
import { progressTo } from "../../shared/progress.ts";
import type { Shell } from "../../shared/shell.ts";
import { dispensableUnfitOf } from "./guest-starter.ts";

const SENSITIVE =
  'Chrome has removed the cookies and tokens. In the settings of DevTools, switch on "Allow to generate HAR with sensitive data", and export with sensitive data.';
const RECORD_LOGIN =
  "The recording has no login. If the application needs one, log out and record again.";
const BY_HAND = "Write its file by hand.";

/** Why it was not tried, or has no message, and the next step. */
const UNTRIED: Partial<Record<Result["state"], string>> = {
  "no-body": `The recording lacks its body, as Chromium's does for a form with a file. Record it with Firefox or mitmproxy.`,
  "long-body": `Its body is over ${BODY_LENGTH_MAX / 1_024} KiB. Record a smaller one.`,
  password: `It may change the password of the login. ${BY_HAND}`,
  "no-subject": `No recorded write replies with the key of what it deletes. Record that write too, or write its file by hand.`,
  "long-chain": `It needs too many other requests. ${BY_HAND}`,
  "too-many": `Only the first ${KINDS_MAX} kinds are tried. Record the others separately.`,
  store: "It changes no database or volume that COUNT can read. Add a read, and rename the file.",
};

interface Report extends Drafted {
  readonly isSanitised: boolean;
  /** From the working directory. */
  readonly folder: string;
}

/**
 * Prints the list of drafts.
 * @returns the folder, as an absolute path
 * @throws UsageError if it has no usable file; HarnessError if the stack does not start
 */
export async function draftRequests(
  workload: string,
  guest: ComposeGuest,
  { env, isVerbose }: { readonly env: Env; readonly isVerbose: boolean },
  shell: Shell,
): Promise<string> {
  const { cwd, signal } = shell;
  const recording = await readRecording(resolve(cwd, workload), signal);
  const folder = join(dirname(guest.file), REQUESTS_FOLDER);
  const without = [...guest.leftOut, ...dispensableUnfitOf(guest)];
  const system = joinSystem({ files: guest.files.join(","), without });
  const onProgress = progressTo(shell, { isQuiet: false });
  const drafted = await draftFolder(recording, {
    folder,
    nodes: nodesOf(guest.config).filter(({ service }) => !without.includes(service)),
    withStack: throwawayStack(system, { env, signal, onProgress }),
    env,
    signal,
    redact: guest.redact,
    onProgress,
  });
  const report = { ...drafted, isSanitised: recording.isSanitised, folder: relative(cwd, folder) };
  shell.out(renderDrafts(report, shell.outScreen, isVerbose));
  if (drafted.results.some(isUsable)) return folder;
  throw new UsageError(
    "no draft has passed its trial",
    "Follow the steps above, and run init again.",
  );
}

function isUsable({ state }: Result): boolean {
  return state === "proven" || state === "edited";
}

export function renderDrafts(report: Report, { width }: Screen, isVerbose: boolean): string {
  const { results, folder, foreignWrites } = report;
  const indented = (text: string, margin: string): readonly string[] =>
    escapeLines(text)
      .split("\n")
      .flatMap((line) => wrap(line, width - margin.length))
      .map((line) => margin + line);
  const usable = results.filter(isUsable);
  const column = Math.max(...usable.map(({ name }) => `${name}.http`.length));
  const rowOf = ({ name, label, state }: Result): string =>
    `  ${`${name}.http`.padEnd(column)}  ${state === "edited" ? "kept as you edited it" : label}`;
  const clipped = (row: string): string =>
    row.length > width ? `${row.slice(0, width - 1)}…` : row;
  const refused = results.filter(({ state }) => state === "login");
  const others = results.filter((result) => !isUsable(result) && !refused.includes(result));
  const problemOf = (title: string, result: Result): readonly string[] => [
    ...indented(title, "  "),
    ...indented(adviceOn(result, report, isVerbose), "    "),
  ];
  const foreign = `Dropped ${counted(foreignWrites, "write")} to other origins.`;
  const lines = [
    ...indented(
      `${folder}/ has ${usable.length} of ${counted(results.length, "kind")} of write.`,
      "",
    ),
    ...usable.map(rowOf).map(clipped),
    ...(usable.length === results.length ? [] : ["", "Left out:"]),
    ...refused
      .slice(0, 1)
      .flatMap((it) => problemOf(`${counted(refused.length, "kind")} of write`, it)),
    ...others.flatMap((result) => problemOf(result.label, result)),
    ...(foreignWrites === 0 ? [] : ["", foreign]),
  ];
  return `${lines.join("\n")}\n\n`;
}

function adviceOn(result: Result, report: Report, isVerbose: boolean): string {
  const { name, state, message = "", hasLooseKey } = result;
  const [reason] = message.split("\n");
  const shown = isVerbose ? message : `${reason}.`;
  const correct = `Correct ${name}.http${UNPROVEN}, and rename it.`;
  if (state === "login")
    return `${shown}\nThe empty stack may lack the user. Create it in the compose file, or with an EXEC at the top of setup.http. Check the password in ${PRIVATE_FILE}.`;
  if (state === "proof")
    return `${shown}\nIf it stores something, add a read to ${name}.http${UNPROVEN}, and rename it.`;
  if (state !== "syntax" && state !== "setup" && state !== "write") return UNTRIED[state] ?? "";
  const causes = [
    ...(report.hasLogin ? [] : [RECORD_LOGIN]),
    ...(report.isSanitised ? [SENSITIVE] : []),
    ...(hasLooseKey ? ["It sends a recorded key, which an empty stack may lack."] : []),
  ];
  return `${shown}\n${[...(state === "syntax" ? [] : causes), correct].join(" ")}`;
}
