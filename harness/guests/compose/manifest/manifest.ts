/**
 * The manifest of a compose guest. plan/ derives it on the user's machine, and prepare/ turns it
 * into the supervisor's plan on each host. A member's root, command and environment travel apart
 * from it (scripts/hand-over.sh).
 */

export interface Manifest {
  /** The clients of a run, or a live controller, may run commands in the members. */
  readonly takesCommands?: true;
  /** Each follows the members that it depends on. */
  readonly members: readonly Launch[];
  /** The member whose exit ends the guest. */
  readonly client: string;
  readonly forwards: readonly Forward[];
  /** How a takeover starts the members. Default: `compose`. */
  readonly boot?: BootOrder;
}

/** As `docker compose up` does, or as Docker does after a reboot. */
export const BOOT_ORDERS = ["compose", "docker"] as const;
export type BootOrder = (typeof BOOT_ORDERS)[number];

/** The guest has one address, so `outer` differs from `port` if another member has taken that. */
export interface Forward {
  readonly member: string;
  readonly port: number;
  readonly outer: number;
}

export interface Launch {
  readonly name: string;
  /** The member that hands over the image's files. Several may share an image. */
  readonly rootOf: string;
  /** Null if it is handed over, since it may hold a secret. */
  readonly entrypoint: readonly string[] | null;
  /** The image's, which applies if the service has none. */
  readonly command: readonly string[];
  /** The image's `CMD`, also where it does not apply. */
  readonly imageCommand: readonly string[];
  /** `user` or `user:group`, by name or number. */
  readonly user: string;
  readonly addedGroups: readonly string[];
  readonly hostname: string;
  /** Its names on each of its networks. */
  readonly names?: Readonly<Record<string, readonly string[]>>;
  /** Instead of `names`, in files of releases up to 0.12.0: the names of each member that it finds. */
  readonly peers?: Readonly<Record<string, readonly string[]>>;
  /** Its `extra_hosts`, as lines of /etc/hosts. The address may be `host-gateway`. */
  readonly extraHosts: readonly string[];
  readonly capabilities: readonly string[];
  readonly hasNoNewPrivileges: boolean;
  readonly hasInit: boolean;
  readonly isReadOnly: boolean;
  readonly keepsInputOpen: boolean;
  readonly sharedMemoryBytes: number;
  readonly limits: Readonly<Record<string, Limit>>;
  readonly sysctls: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  /** The state that each of these members must reach before it starts. */
  readonly needs: Readonly<Record<string, "started" | "healthy" | "completed">>;
  /** Those of `needs` with `required: false`. It also starts if they fail. */
  readonly optionalNeeds?: readonly string[];
  /** A service inside or outside the guest requires its health or its completion. */
  readonly isAwaited: boolean;
  readonly health?: HealthCheck;
  /**
   * A set-up waits only for `yes`. An exit with 0 shows that the member is a job: with `likely` in
   * any boot, and with `maybe` in the first.
   */
  readonly job: "yes" | "likely" | "maybe" | "no";
  /** `no`, `always`, `unless-stopped`, `on-failure` or `on-failure:3`. */
  readonly restart: string;
  /** Without `SIG`. */
  readonly stopSignal: string;
  readonly stopGraceMs: number;
  /** Every boot waits until these accept connections. */
  readonly awaitedPorts: readonly number[];
  /** A set-up waits for these instead. */
  readonly setUpPorts: readonly number[];
  readonly portSetting?: PortSetting;
}

/** -1 sets no limit. */
export interface Limit {
  readonly soft: number;
  readonly hard: number;
}

export interface HealthCheck {
  /** Null if it holds a secret. check/main.ts then hands it over. */
  readonly command: readonly string[] | null;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly startPeriodMs: number;
  readonly startIntervalMs: number;
  readonly retries: number;
}

/** The port that the settings gave a well-known server. The switches forward no other. */
export interface PortSetting {
  readonly protocol: string;
  readonly port: number;
  /** Without a setting. */
  readonly usual: number;
}

/** An `input` is a path at which the hosts have a file or folder of the user, read-only. */
export type Mount = {
  readonly target: string;
  readonly isReadOnly: boolean;
} /** A tmpfs. `shared` names the volume, if it is one. */ & (
  | { readonly kind: "memory"; readonly options: readonly string[]; readonly shared?: string }
  /** Compose gives a secret or config that it writes itself to `owner`, or to the service's user. */
  | {
      readonly kind: "input";
      readonly input: string;
      readonly owner?: { readonly uid?: unknown; readonly gid?: unknown };
    }
  /** A folder on the mirror. */
  | {
      readonly kind: "volume";
      readonly volume: string;
      readonly takesImageFiles: boolean;
      readonly replacesBind: boolean;
    }
  /** The user's folder at `place`, or its `subpath`, with the guest's changes on the mirror. */
  | {
      readonly kind: "folder";
      readonly volume: string;
      readonly input: string;
      readonly place: string;
      readonly subpath: string;
    }
  /** A copy of the user's file on the mirror. */
  | { readonly kind: "file"; readonly volume: string; readonly input: string }
);

/**
 * The names under which a member finds each member, itself included. As under Compose, a name
 * resolves only on a network that both have.
 */
export function peersOf(
  { names = {}, peers }: Launch,
  { members }: Manifest,
): Readonly<Record<string, readonly string[]>> {
  const found = members.flatMap((peer) => {
    const shared = Object.keys(names).flatMap((network) => peer.names?.[network] ?? []);
    return shared.length === 0 ? [] : [[peer.name, [...new Set(shared)]] as const];
  });
  return peers ?? Object.fromEntries(found);
}

/** @param test as in a compose file or an image. Empty if it turns the check off */
export function checkCommandOf([form, ...words]: readonly string[]): readonly string[] {
  if (form === "CMD-SHELL") return ["/bin/sh", "-c", ...words];
  return form === "CMD" ? words : [];
}
