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

export function withCommandsAt(text: string, place: CommandPlace): string {
  return text.replace(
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
