/** The fields of the events about the members of a compose guest. */

export interface MemberChange {
  member: string;
  state:
    | "waiting"
    | "recreated"
    | "started"
    | "listening"
    | "healthy"
    | "unhealthy"
    | "restarting"
    | "completed"
    | "exited"
    | "left-down";
  status?: number;
  /** With `waiting`. A member that turns out to be a job later is `completed`. */
  hasCheck?: boolean;
  isJob?: boolean;
  /** With `waiting`: the requests go through it, or through a member that depends on it. */
  isServing?: boolean;
  /** With `listening`: false if the boot did not wait for it. */
  isAwaited?: boolean;
  /** With `left-down`: it has no policy that Docker would start, or its `dependency` failed. */
  cause?: "restart-policy" | "dependency";
  dependency?: string;
}

/** How a takeover starts the members of a compose guest, and the settings that a reboot depends on. */
export interface BootPlan {
  readonly order: "compose" | "docker";
  /** Each follows the members that it needs. */
  readonly members: readonly {
    readonly name: string;
    readonly isJob: boolean;
    readonly startsAfterReboot: boolean;
    readonly needs: Readonly<Record<string, "started" | "healthy" | "completed">>;
    /** Between Docker's health checks while the member starts. 0 without a check. */
    readonly checkIntervalMs: number;
  }[];
}

/**
 * What a crash took from a file: bytes at its end, its entry in its folder, or the rename to it.
 * `deletion` is only recorded for a rollback journal of SQLite.
 */
export type Damage = "data" | "name" | "rename" | "deletion";

export interface FileDamage {
  /** Within its volume. */
  readonly path: string;
  readonly damage: Damage;
  /** When the first change that is missing was made. */
  readonly changedAtUs: number;
  /** It was still missing or empty once the members were up. */
  readonly isGone: boolean;
}

/** The changes to one volume that a crash has undone, the oldest first. */
export interface VolumeDamage {
  volume: string;
  members: readonly string[];
  /** It is a member's writable layer. */
  isLayer?: true;
  rebootAtUs: number;
  /** A write-ahead log of SQLite changed there before the crash. */
  hasSqliteLog: boolean;
  files: readonly FileDamage[];
}
