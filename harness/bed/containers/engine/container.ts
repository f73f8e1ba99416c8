/** The state of one service's container. containers.ts updates it from Docker's events. */
import type { ContainerNode } from "../../../docker/file/deployment.ts";
import type { RunProject } from "../../../docker/project.ts";
import { restartsAfter, startsAfterReboot } from "../../../docker/restart-policy.ts";

/** Docker's default for a health check. */
const INTERVAL_MS = 30_000;

/** The format of `docker inspect` that `Container.configure` reads. */
export const INSPECTED =
  '{"id":"{{.Id}}","config":{{json .Config}},"policy":"{{.HostConfig.RestartPolicy.Name}}","mounts":{{json .Mounts}}}';

interface Inspected {
  readonly id: string;
  readonly config: { Healthcheck?: { Test?: string[]; Interval?: number } | null };
  readonly policy: string;
  readonly mounts: readonly { readonly Type: string; readonly RW: boolean }[] | null;
}

export class Container {
  readonly node: ContainerNode;
  readonly name: string;
  id = "";
  /** It can write to a volume, or to the copy of a mounted folder. */
  hasVolume = false;
  /** How many signals Docker has sent to it. */
  signals = 0;
  isRunning = false;
  isPaused = false;
  /** The status of its last exit. Null until it has exited. */
  status: number | null = null;
  /** It has done its work: it exited with 0 before any fault. */
  isFinished = false;
  isKilled = false;
  /** How many times it has started. */
  lives = 0;
  /** Docker restarts it after a crash. */
  isRestarted = false;
  /** Docker also restarts it after an exit with status 0, which `on-failure` does not. */
  isRestartedAfterSuccess = false;
  /** A fault has crashed it, and only Docker may start it. */
  isLeftToDocker = false;
  /** How many faults of its disk are in force. Exiting is a correct response to one. */
  diskFaults = 0;
  crashesSinceFault = 0;
  /** Its health check, from the file or the image. */
  check: readonly string[] | null = null;
  health: "unknown" | "healthy" | "unhealthy" = "unknown";
  /** When `doubt` last reset its health to `unknown`, by `performance.now`. */
  doubtedAt = 0;
  /** From the end of one of Docker's health checks to the start of the next. */
  intervalMs = INTERVAL_MS;
  /** When the last command in it ended, by `performance.now`. Null while one runs. */
  idleSince: number | null = 0;
  /** Our own commands in it that have not ended. Docker reports their start too late. */
  commands = 0;
  /** A pause is about to begin, so none of our commands may start. */
  isPausing = false;

  constructor(node: ContainerNode, project: RunProject) {
    this.node = node;
    this.name = project.containerOf(node.name);
  }

  /** @param inspected what `docker inspect` prints in the format `INSPECTED` */
  configure(inspected: string): void {
    const { id, config, policy, mounts } = JSON.parse(inspected) as Inspected;
    const [kind, ...words] = config.Healthcheck?.Test ?? [];
    if (kind === "CMD") this.check = words;
    if (kind === "CMD-SHELL") this.check = ["/bin/sh", "-c", ...words];
    this.id = id;
    this.hasVolume = (mounts ?? []).some((mount) => mount.Type === "volume" && mount.RW);
    this.intervalMs = (config.Healthcheck?.Interval ?? 0) / 1e6 || INTERVAL_MS;
    this.isRestarted = startsAfterReboot(policy);
    this.isRestartedAfterSuccess = restartsAfter(policy, 0);
  }

  /** Its restart policy applies to its last exit. */
  get isRestartDue(): boolean {
    return this.status === 0 ? this.isRestartedAfterSuccess : this.isRestarted;
  }
}
