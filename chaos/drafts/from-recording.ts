/** Drafts a folder of request files from a recording, and keeps those that pass their trial. */
import { join } from "node:path";
import type { StackNode } from "../../harness/docker/file/stack.ts";
import { entrancesOf } from "../../harness/servers/external/entrances/starters.ts";
import { escapeControls } from "../../harness/support/input/escape.ts";
import { UsageError } from "../../harness/support/usage-error.ts";
import { type Draft, type Drafts, draftsOf, type Obstacle } from "./drafts.ts";
import {
  headingOf,
  isEdited,
  prepareFolder,
  removeDraft,
  secretsIn,
  UNPROVEN,
  withFreeNames,
  writeDraft,
} from "./folder.ts";
import type { Recording } from "./har.ts";
import { hostsOf, maySave } from "./origins.ts";
import type { WithStack } from "./stack.ts";
import { storesOf } from "./stores.ts";
import { type Outcome, type Stage, Trial, type TrialSetting } from "./trial.ts";

export interface Job extends Omit<TrialSetting, "stores"> {
  readonly folder: string;
  /** The containers of the compose file. */
  readonly nodes: readonly StackNode[];
  readonly withStack: WithStack;
  readonly onProgress: (line: string) => void;
}

export interface Result extends Pick<Draft, "name" | "label" | "hasLooseKey"> {
  /** `edited`: the user's own version of the file stays, and was not tried. */
  readonly state: "proven" | "edited" | Obstacle | Stage;
  /** The failure of its trial, with the exchange. It holds no secret. */
  readonly message?: string | undefined;
}

export interface Drafted extends Pick<Drafts, "hasLogin" | "foreignWrites"> {
  /** In the order of the recording. */
  readonly results: readonly Result[];
}

/** @throws UsageError; HarnessError if the stack does not start */
export async function draftFolder(recording: Recording, job: Job): Promise<Drafted> {
  const { nodes, folder, env } = job;
  const entrances = await entrancesOf(nodes, env);
  const entrance = entrances.find(({ url }) => url.startsWith("http"));
  const hosts = hostsOf(recording.entries, nodes, entrance);
  const stores = storesOf(nodes);
  const shell = stores.servers[0]?.service ?? entrance?.service ?? "app";
  const all = draftsOf(recording, hosts, shell, secretsIn(folder));
  const [host] = hosts.values();
  if (host === undefined || all.drafts.length === 0) throw nothingToDraft(recording, hosts.size);
  prepareFolder(folder, all);
  const results = await job.withStack(async (stack) => {
    const trial = new Trial(stack, { ...job, stores });
    for (const each of hosts.values()) await trial.untilServed(each);
    return tryAll(withFreeNames(all.drafts, folder), trial, job);
  });
  return { results, hasLogin: all.hasLogin, foreignWrites: all.foreignWrites };
}

function nothingToDraft({ entries }: Recording, hostCount: number): UsageError {
  if (hostCount > 0 || !entries.some(maySave))
    return new UsageError(
      "the recording has no write to the application that succeeded, apart from a login",
      "Record again, and create, change or delete something. In a browser, switch on Preserve log.",
    );
  return new UsageError(
    "no write of the recording goes to a port that the compose file publishes",
    "Publish the application's port, and record it at http://localhost with that port.",
  );
}

/**
 * A run gives each file an empty stack. Here they share one, so the last is tried first: a draft must
 * not pass because that of an earlier request has left the object that it needs.
 */
async function tryAll(
  drafts: readonly Draft[],
  trial: Trial,
  job: Job,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const draft of drafts.toReversed()) {
    const { name, label, hasLooseKey, obstacle } = draft;
    const path = join(job.folder, `${name}.http`);
    const refused = results.find(({ state }) => state === "login");
    const untried = isEdited(path) ? "edited" : (obstacle ?? refused?.state);
    if (untried !== undefined) {
      results.unshift({ name, label, hasLooseKey, state: untried, message: refused?.message });
      continue;
    }
    job.onProgress(`trying ${name}.http (${results.length + 1} of ${drafts.length})`);
    const outcome = await bestOf(draft, path, trial);
    save(path, outcome);
    const { failure } = outcome;
    const state = failure?.stage ?? "proven";
    results.unshift({ name, label, hasLooseKey, state, message: failure?.message });
  }
  return results;
}

/** A failed draft ends with its reason, which is then known even if `init` is interrupted. */
function save(path: string, { text, failure }: Outcome): void {
  if (failure === undefined) {
    removeDraft(path + UNPROVEN);
    writeDraft(path, text);
  } else if (failure.stage !== "login") {
    const [reason = ""] = failure.message.split("\n");
    writeDraft(path + UNPROVEN, `${text}\n# # Its trial failed: ${escapeControls(reason)}\n`);
  }
}

/** The first way to send it that passes, or else the likeliest. */
async function bestOf(draft: Draft, path: string, trial: Trial): Promise<Outcome> {
  const [first = "", second] = draft.texts.map((text) => headingOf(draft) + text);
  const outcome: Outcome = await trial.run(first, path);
  const mayHelp = ["syntax", "write", "proof"].includes(outcome.failure?.stage ?? "");
  const other = mayHelp && second !== undefined ? await trial.run(second, path) : outcome;
  return other.failure === undefined ? other : outcome;
}
