/** The request file and the workflow that `faultline init --guest` adds beside a compose file. */
import { existsSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { isApplication } from "../../../../harness/docker/file/kinds.ts";
import { refusedServicesOf } from "../../../../harness/docker/file/refusals.ts";
import { contentOf, sourcesOf } from "../../../../harness/docker/file/sources.ts";
import { nodesOf } from "../../../../harness/docker/file/stack.ts";
import { applicationOf } from "../../../../harness/guests/compose/project/application.ts";
import type { ComposeGuest, Level } from "../../../../harness/guests/compose/read/members.ts";
import { guestNameIn } from "../../../../harness/guests/compose/read/source.ts";
import { countedOf, entrancesOf } from "../../../../harness/servers/external/entrances/starters.ts";
import { quoted } from "../../../../harness/support/command-line.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { escapeControls } from "../../../../harness/support/input/escape.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { PRIVATE_FILE } from "../../../drafts/folder.ts";
import type { Shell } from "../../shared/shell.ts";
import { type Needed, notesOnCheckout } from "./checkout.ts";
import { projectAt } from "./project.ts";
import {
  adviceOn,
  bodiesOf,
  REQUESTS_FILE,
  requestsFor,
  settingsBeside,
  stepsFor,
} from "./requests.ts";
import { createAll, type Starter } from "./starter.ts";
import {
  envFieldsOf,
  FAILOVER_SCENARIOS,
  guestWorkflow,
  PRIVATE_FIELD,
  PRIVATE_SECRET,
  type RequestFolder,
} from "./workflows.ts";

export interface GuestChoices {
  readonly service: ComposeGuest;
  /** `--workload` as it was typed: a request file, a recording or a URL. */
  readonly workload?: string | undefined;
  /** The folder that was drafted from that recording, as an absolute path. */
  readonly drafted?: string | undefined;
  /** The other words that `run` needs, such as `--site b=app`. */
  readonly flags?: readonly string[];
  readonly level?: Level;
  /** Of `--env-file`, as absolute paths. */
  readonly envFiles?: readonly string[];
}

const NO_REQUESTS =
  "Faultline found only a database, so the workflow sends no requests: it tests that database with its own client. To test an application, delete the workflow, and run init again with --workload ./requests.http.";

const LIVE_REQUESTS = `To measure the application in the live cluster too, run init again with --workload. The cluster then keeps sending the write in ${REQUESTS_FILE}.`;

const OLD_WORKFLOW = "Delete the kept workflow to get one that uploads its report after a timeout.";

interface GuestStarter extends Required<Starter> {
  /** On the request file. It matters less than the notes. */
  readonly advice: readonly string[];
  readonly details: readonly string[];
}

interface WorkflowChoices extends Pick<GuestChoices, "level" | "envFiles"> {
  readonly inFolder: RequestFolder | undefined;
}

type Part = Required<Pick<Starter, "files" | "notes">> & Pick<Starter, "steps">;

/**
 * Never overwrites a file. The protected service works without these files, so one that cannot be
 * written gives a note.
 *
 * @returns paths and commands for the working directory
 */
export async function writeGuestStarter(
  choices: GuestChoices,
  { cwd, env }: Pick<Shell, "cwd" | "env">,
): Promise<GuestStarter> {
  const { service, workload: given, drafted, flags = [], level = 2, envFiles = [] } = choices;
  const folder = dirname(service.file);
  const unfit = dispensableUnfitOf(service);
  const nodes = nodesOf(service.config).filter(
    (node) => ![...service.leftOut, ...unfit].includes(node.service),
  );
  const entrances = given === undefined ? await entrancesOf(nodes, env) : [];
  const url = entrances[0]?.url ?? "";
  const isDatabase = /^(?!https?:)./.test(url);
  const isOffered = given === undefined && !isDatabase;
  const workload = isOffered ? join(folder, REQUESTS_FILE) : (drafted ?? given);
  // Without requests a run starts only the members.
  const isWhole = workload !== undefined || service.listed.length === 0;
  const without = isWhole ? [...service.leftOut, ...unfit] : [];
  const flagsIn = (place: string): readonly string[] => {
    const shown = (path: string): string =>
      relative(place, resolve(cwd, path)).replace(/^(?!\.\.\/)/, "./");
    const requests =
      workload === undefined
        ? []
        : ["--workload", workload.includes("://") ? workload : shown(workload)];
    const leaving = without.length === 0 ? [] : ["--without", without.join(",")];
    return ["--guest", guestNameIn(place, service), ...requests, ...flags, ...leaving];
  };
  const offerRequests = (): Part => {
    const counted = countedOf(nodes);
    const files = createAll(folder, { [REQUESTS_FILE]: requestsFor(entrances[0], counted) });
    const steps = stepsFor(join(folder, REQUESTS_FILE), entrances, counted, env);
    return { files, notes: [adviceOn(entrances)], steps };
  };
  const requests = workload === undefined || drafted !== undefined ? [] : [resolve(cwd, workload)];
  const needed = neededBy(service, requests, env);
  const inFolder = drafted === undefined ? undefined : folderOf(drafted);
  const offer: Part = isOffered ? orNote("request file", offerRequests) : { files: [], notes: [] };
  const workflow = orNote("workflow", () =>
    addWorkflow(folder, flagsIn(folder), needed, { level, envFiles, inFolder }),
  );
  const words = ["faultline", "run", FAILOVER_SCENARIOS[level][0], ...flagsIn(cwd)];
  return {
    files: [...offer.files, ...workflow.files].map(({ path, state }) => ({
      path: relative(cwd, join(folder, path)),
      state,
    })),
    notes: [
      ...(workload === undefined ? [NO_REQUESTS] : notesOnRun(service, unfit)),
      ...workflow.notes,
      ...notesOnProfiles(service),
    ],
    advice: offer.notes,
    steps: offer.steps ?? stepsAfterDrafting(choices, inFolder, cwd),
    details: isOffered ? [LIVE_REQUESTS] : [],
    commands: [escapeControls(words.map(quoted).join(" "))],
  };
}

function neededBy({ files }: ComposeGuest, requests: readonly string[], env: Shell["env"]): Needed {
  const sources = sourcesOf({ files, envFile: [] }, env);
  // An override that Git ignores usually holds passwords.
  const overrides = files.slice(1);
  const shared = sources.files.filter((path) => !overrides.includes(path));
  return {
    files: [...shared, ...sources.dockerfiles, ...requests, ...requests.flatMap(bodiesOf)],
    privateFiles: [...overrides, ...sources.privateFiles, ...requests.flatMap(settingsBeside)],
  };
}

function folderOf(drafted: string): RequestFolder {
  const privateFile = join(drafted, PRIVATE_FILE);
  return existsSync(privateFile) ? { privateFile } : {};
}

function stepsAfterDrafting(
  { workload = "" }: GuestChoices,
  inFolder: RequestFolder | undefined,
  cwd: string,
): readonly string[] {
  if (inFolder === undefined) return [];
  const { privateFile } = inFolder;
  const read = `Read the drafts before you commit them: they hold what you typed. Do not commit ${workload} if it has a real password or session.`;
  if (privateFile === undefined) return [read];
  const path = quoted(relative(cwd, privateFile));
  return [
    read,
    `Git ignores the passwords in ${path}. For the workflow, store that file as the repository's secret ${PRIVATE_SECRET}.`,
  ];
}

/** The services outside the guest that a run refuses, and that the workflow can leave out. */
export function dispensableUnfitOf({ config, outside }: ComposeGuest): readonly string[] {
  const nodes = nodesOf(config);
  return refusedServicesOf(config).filter(
    (name) => outside.includes(name) && !isApplication(name, nodes),
  );
}

/** A run isolates the stack from the machine, so it refuses more than a live cluster does. */
function notesOnRun(guest: ComposeGuest, unfit: readonly string[]): readonly string[] {
  const leftOut = `A run cannot isolate ${unfit.join(", ")} from this machine, so the workflow has --without ${unfit.join(",")}.`;
  try {
    applicationOf({ ...guest, outside: guest.outside.filter((name) => !unfit.includes(name)) });
    return unfit.length === 0 ? [] : [leftOut];
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    const why = error.message.split("\n  ").slice(1).join("; ") || error.message;
    return [`The live cluster works, but a run and the workflow will refuse this stack: ${why}.`];
  }
}

function notesOnProfiles({ inactive }: ComposeGuest): readonly string[] {
  const off = `These services are not tested, because their profiles are off: ${inactive.join(", ")}. COMPOSE_PROFILES in .env switches one on.`;
  return inactive.length === 0 ? [] : [off];
}

function addWorkflow(
  folder: string,
  flags: readonly string[],
  needed: Needed,
  { level, envFiles, inFolder }: WorkflowChoices,
): Part {
  const project = projectAt(folder);
  const files = createAll(folder, guestWorkflow(project, flags, level, envFiles, inFolder));
  const lines = [
    flags.map(quoted).join(" "),
    ...envFieldsOf(project, envFiles),
    ...(inFolder?.privateFile === undefined ? [] : [PRIVATE_FIELD]),
  ];
  const kept = files
    .filter(({ state }) => state === "kept")
    .map(({ path }) => contentOf(join(folder, path)));
  const old = kept.some((text) => !text.includes("exec faultline run")) ? [OLD_WORKFLOW] : [];
  const stale = kept
    .flatMap((text) => lines.filter((line) => !hasLine(text, line)))
    .map(
      (line) => `The workflow was kept, and may not run with ${line}. To replace it, delete it.`,
    );
  const all = [...needed.files, ...files.map(({ path }) => join(folder, path))];
  return {
    files,
    notes: [...stale, ...old, ...notesOnCheckout(project, { ...needed, files: all })],
  };
}

function hasLine(text: string, wanted: string): boolean {
  return text.split("\n").some((line) => line.trim() === wanted);
}

function orNote(name: string, write: () => Part): Part {
  try {
    return write();
  } catch (error: unknown) {
    if (!(error instanceof UsageError)) throw error;
    return { files: [], notes: [`No ${name} was written: ${error.message}.`] };
  }
}
