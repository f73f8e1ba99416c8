/**
 * Rewrites the commands in hints so that the user can paste them. Hints are written as
 * `faultline heal`, but the user may need `--out` and `--cluster`, or `docker compose exec`.
 */
import { serviceOf } from "../../../harness/bed/compose/layout.ts";
import { FAULTLINE, quoted } from "../../../harness/support/command-line.ts";

export interface CommandPlace {
  /** The command runs in the `controller` container of Faultline's docker-compose.yml. */
  readonly isInCompose?: boolean;
  /** `--out` and `--cluster`, where the user needs them to reach this cluster. */
  readonly out?: string | undefined;
  readonly cluster?: string | undefined;
}

const TAKES_CLUSTER =
  /^(status|console|fault|heal|logs|audit|down|resolve|force-boot|migrate|level|(un)?(drain|protect)|dr)\b/;

/** @param words the command line after `faultline` */
export function commandAt(words: string, { isInCompose, out, cluster }: CommandPlace): string {
  if (isInCompose === true) return inCompose(words);
  const isForCluster = TAKES_CLUSTER.test(words);
  const takesOut = isForCluster || /^up\b/.test(words);
  return [
    `${FAULTLINE} ${words}`,
    ...(isForCluster && cluster !== undefined ? [`--cluster ${quoted(cluster)}`] : []),
    ...(takesOut && out !== undefined ? [`--out ${quoted(out)}`] : []),
  ].join(" ");
}

const INIT_AGAIN = "run the `init` command from the top of faultline.yml again";
const UP_AGAIN = "then `docker compose up -d --wait`";

/** Steps that change a setting. Under Docker Compose the user gives no flags to `faultline up`. */
export const STEPS = {
  longerTimeout: "start the cluster with a longer --failure-timeout",
  moreMemory: "Start the cluster again with a higher --option memoryMB",
  largerVolume: ", or start a new cluster with a larger volume",
  slowerDisk: ", or raise the policy slowDiskMs",
  initAgain: INIT_AGAIN,
} as const;
const STEPS_IN_COMPOSE = [
  [
    STEPS.longerTimeout,
    `put a longer timeout into .env, such as FAULTLINE_FAILURE_TIMEOUT=2s, ${UP_AGAIN}`,
  ],
  [STEPS.moreMemory, `Give it more: ${INIT_AGAIN} with --option memoryMB=2048, ${UP_AGAIN}`],
  [STEPS.largerVolume, ""],
  [STEPS.slowerDisk, ""],
] as const;

export function withCommandsAt(text: string, place: CommandPlace): string {
  const steps = place.isInCompose === true ? STEPS_IN_COMPOSE : [];
  const adapted = steps.reduce((hint, [usual, own]) => hint.replace(usual, own), text);
  return adapted.replace(
    /`faultline ([^`]+)`/g,
    (_, words: string) => `\`${commandAt(words, place)}\``,
  );
}

function inCompose(words: string): string {
  const [command, process = ""] = words.split(" ");
  // It writes the user's files, so it runs outside the containers.
  if (command === "init") return `faultline ${words}`;
  if (command === "up") return "docker compose up -d --wait";
  if (command === "down") return "docker compose down";
  if (command === "logs") return `docker compose logs ${serviceOf(process)}`;
  return `docker compose exec controller faultline ${words}`;
}
