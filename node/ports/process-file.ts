/**
 * The schema of the process file: the configuration that the test harness writes for each node
 * process, as JSON with mode 0600. node/io/shared/process/process-file.ts reads it. It has every address and name
 * that the process needs, so a process never derives an address itself.
 *
 * A process is a host of the pair, a quorum service, a switch (which forwards clients to the active
 * host) or a member of a shared-storage pool. Links pass through proxies that inject faults.
 */

import * as v from "valibot";
import { POOL_HOSTS_MAX, POOL_VMS_MAX, PRIORITIES } from "../core/pool/planner.ts";
import { VOLUMES_MAX } from "../core/units.ts";

const name = v.pipe(
  v.string(),
  v.regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/, "must be 1 to 64 letters, digits, '.', '_' or '-'"),
);
const path = v.pipe(v.string(), v.nonEmpty("must name a file"));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const positive = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
const span = v.pipe(v.number(), v.finite(), v.minValue(0));
const address = v.pipe(
  v.string(),
  v.check(
    (text) => v.IP_REGEX.test(text) || /^[a-z][a-z0-9.-]*$/i.test(text),
    "must be an IP address or a host name",
  ),
);
const endpoint = v.object({
  address,
  port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
});

const base = {
  schema: v.literal(1),
  cluster: name,
  /** File with the run's 128-bit secret as 32 hexadecimal digits; mode 0600. */
  secretFile: path,
  /**
   * Where the harness attaches (docs/internals/protocol/wire.md, "Control channel"); not through a
   * proxy.
   */
  control: endpoint,
  /** The process's own log, NDJSON. */
  logFile: path,
};

/** In milliseconds, except the ratio `rateBound`. `Timing` in node/core/timing.ts explains each. */
const timing = v.object({
  beat: span,
  lease: span,
  rateBound: span,
  claimWait: span,
  silence: span,
  tick: v.pipe(span, v.minValue(1)),
  lateTick: span,
  stepTimeout: span,
  quorumBeat: span,
  quorumLost: span,
  claimRetry: span,
  diskStall: span,
  redial: v.pipe(span, v.minValue(1)),
  rejoin: span,
  quorumBack: span,
  intentWarm: span,
});

const volume = v.object({
  id: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(65_535)),
  blocks: v.pipe(positive, v.maxValue(2 ** 32 - 1)),
});

const words = v.pipe(v.array(v.string()), v.nonEmpty());

/** Gives a program files and a network of its own (node/block/isolation-script.ts). */
const isolation = v.object({
  workDir: path,
  dataDir: path,
  home: path,
  user: v.object({ uid: count, gid: count }),
  layerDir: path,
  isLayerInMemory: v.boolean(),
  port: positive,
  relay: words,
});

/** A compose guest's TCP ports after the first. */
const otherPorts = v.optional(v.array(endpoint.entries.port));

/** QEMU's flags for each accelerator that the VM may use: KVM, and the emulator. */
const accelerators = v.object({ kvm: v.optional(words), tcg: v.optional(words) });

const checkpoints = v.object({
  accelerators,
  /** Replaces `command` in the proof of KVM, if that would not boot from the disk. */
  proofCommand: v.optional(words),
  memoryBytes: positive,
  guestPort: endpoint.entries.port,
  otherPorts,
});

/** An unmodified program that a host runs on the mirrored volume, in place of a `.wasm`. */
const native = v.object({
  /** Labels the volume. */
  name: v.pipe(v.string(), v.nonEmpty(), v.maxLength(255)),
  /** Set for a VM's image: nothing is mounted, and both commands get the disk as NBD on fd 3. */
  imageBytes: v.optional(positive),
  /**
   * Set for a VM that is replicated by checkpoints (node/qemu). `command` then leaves out its
   * accelerator and its network backend, and nothing listens on `listen`.
   */
  checkpoints: v.optional(checkpoints),
  /** Runs once on a new volume. For a compose guest, it runs before each boot of a VM. */
  install: v.optional(words),
  command: words,
  /** Its PATH. */
  path: v.string(),
  isUnprivileged: v.boolean(),
  isolation: v.optional(isolation),
  /** Set for a compose guest, whose `command` runs a supervisor. */
  isContainer: v.optional(v.boolean()),
  /** The member of a compose guest that listens on `listen`. */
  clientMember: v.optional(v.string()),
  /** Where it or its relay listens on this host. */
  listen: endpoint,
  /**
   * It is ready once it replies to these bytes (hexadecimal), or if empty, accepts a connection.
   */
  ping: v.string(),
  /** A regular expression that the reply, read as Latin-1, must match. */
  ready: v.nullable(v.object({ source: v.string(), flags: v.string() })),
  /** Replaces `ping` and `ready`, for a protocol whose ping is more than one request. */
  handshake: v.optional(
    v.object({
      protocol: v.picklist(["redis", "postgres", "mysql", "tls"]),
      user: v.optional(v.string()),
    }),
  ),
  /** Holds the passwords of a compose service, for a ping that needs one. */
  loginFile: v.optional(path),
  /** While it exists, the native set-up before a VM's boot keeps its members running. */
  holdFile: v.optional(path),
  /** Holds the patterns to hide in its output (node/native/secrets.ts). */
  secretsFile: v.optional(path),
  /** Deadline from the boot to being ready. */
  startMs: positive,
  /** `startMs` counts from the guest's last progress instead. */
  waitsForProgress: v.optional(v.boolean()),
  /** Its stdout and stderr are appended here. */
  logFile: path,
});

const vm = v.object({
  vm: name,
  hosts: v.tuple([name, name]),
  volumes: v.pipe(v.array(volume), v.minLength(1), v.maxLength(VOLUMES_MAX)),
  /** Path of the guest's `.wasm`. */
  guest: path,
  /** Hosts with different names refuse each other. Absent: the key-value guest. */
  guestName: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(255))),
  /** If present, `guest` is not read. */
  native: v.optional(native),
  memoryPages: v.pipe(positive, v.maxValue(65_536)),
  preferred: name,
  /** The host on which `protect` was requested, or null. */
  protect: v.nullable(name),
  /** Without a quorum service: only the preferred host continues alone, or either one does. */
  peerLoss: v.picklist(["preferred", "continue"]),
  /** In lockstep, output waits until the standby has the input, or until both results match. */
  release: v.picklist(["received", "compared"]),
  /** What happens when the two VMs in lockstep diverge. */
  mismatch: v.picklist(["keep-active", "stop"]),
  /** 2 mirrors the disk. 3 also runs the VM in lockstep on both hosts. */
  level: v.picklist([2, 3]),
  bootDelayMs: count,
  policy: v.optional(
    v.object({
      slowDiskMs: count,
      flapBackOffMaxMs: count,
      resyncKBps: count,
      scrubKBps: count,
      guestCrashLimit: count,
    }),
  ),
  /** Each VM has its own file. Default: the host's `diskFile`. */
  diskFile: v.optional(path),
  /** A new VM runs on one host until an operator protects it. */
  startsUnprotected: v.optional(v.boolean()),
});

interface End {
  readonly listen: object | null;
  readonly dial: object | null;
}

const isOneEnd = ({ listen, dial }: End): boolean => (listen === null) !== (dial === null);
const ONE_END = "must have exactly one of listen and dial";

const hostPath = v.pipe(
  v.object({
    id: name,
    /** A dedicated replication link (everRun's A-link), or the management network. */
    role: v.picklist(["alink", "mgmt"]),
    peer: name,
    listen: v.nullable(endpoint),
    dial: v.nullable(endpoint),
    /** Local address to dial from, or null for any. */
    from: v.nullable(address),
  }),
  v.check((end) => isOneEnd(end), ONE_END),
);

/** One end of the link between two sites' switches. `dial` is a proxy's address. */
const trunk = v.pipe(
  v.object({ peer: name, listen: v.nullable(endpoint), dial: v.nullable(endpoint) }),
  v.check((end) => isOneEnd(end), ONE_END),
);

const dialled = v.object({ id: name, dial: endpoint });

/** How a switch forwards clients to a native guest (docs/internals/protocol/switch.md). */
const guestRoute = v.object({
  /** Where hosts send route leases, their permission to forward clients; not through a proxy. */
  leases: endpoint,
  /**
   * For each link, a connection from the switch to itself that times client packets. `dial` is a
   * proxy that has the link's delays and cuts, and leads back to `listen`.
   */
  loops: v.array(v.object({ link: v.string(), dial: endpoint, listen: endpoint })),
  /** The links that a request crosses on its way to each host. */
  paths: v.array(
    v.object({
      host: name,
      via: v.picklist(["lan", "trunk", "bridge"]),
      /** The A-link of a bridge. */
      link: v.optional(name),
      hops: v.array(v.object({ link: v.string(), direction: v.picklist(["forward", "backward"]) })),
    }),
  ),
});

const pool = v.object({
  hosts: v.pipe(
    v.array(v.object({ host: name, memoryPages: positive })),
    v.maxLength(POOL_HOSTS_MAX),
  ),
  vms: v.pipe(
    v.array(v.object({ vm: name, memoryPages: positive, priority: v.picklist(PRIORITIES) })),
    v.maxLength(POOL_VMS_MAX),
  ),
  volumes: vm.entries.volumes,
  timeout: v.pipe(span, v.minValue(1)),
  bootDelay: span,
  readsDisk: v.optional(v.boolean()),
});

/** One end of a link. Channel `lan` leads to a switch. */
const poolLink = v.pipe(
  v.object({ ...trunk.entries, channel: name, routeLeases: v.optional(endpoint) }),
  v.check((end) => isOneEnd(end), ONE_END),
);

export const FileSchema = v.variant("role", [
  v.object({
    ...base,
    role: v.literal("host"),
    host: name,
    diskFile: path,
    /**
     * Seeds the choice of cached sectors that reach the file before a flush, so that killing the
     * process has the effect of a power failure.
     */
    destageSeed: v.pipe(v.number(), v.safeInteger()),
    timing,
    vms: v.pipe(v.array(vm), v.minLength(1)),
    /** What the host offers its VMs. Defaults come from the real machine. */
    hardware: v.optional(
      v.partial(v.object({ memoryMiB: count, diskMiB: count, processor: name })),
    ),
    /**
     * Paths to the peer, in order. Those that the peer dials have `listen`. The others have `dial`, a
     * proxy's address.
     */
    paths: v.array(hostPath),
    dr: v.optional(
      v.object({
        site: v.picklist(["primary", "recovery"]),
        rttMs: span,
        recoveryHost: name,
        /** Where the recovery host listens. For a host of the pair, the proxy that leads there. */
        endpoint,
      }),
    ),
    services: v.pipe(v.array(dialled), v.maxLength(16)),
    /** With a native guest, `routeLeases` is the switch's `guestRoute.leases`. */
    switches: v.array(v.object({ ...dialled.entries, routeLeases: v.optional(endpoint) })),
  }),
  v.object({
    ...base,
    role: v.literal("quorum"),
    service: name,
    storeFile: path,
    /** After a start, grant nothing until both hosts have confirmed or the pair has registered. */
    confirmAfterRestart: v.boolean(),
    listen: endpoint,
  }),
  v.object({
    ...base,
    role: v.literal("switch"),
    switch: name,
    /** From 1 to 15, and unique among the cluster's switches. */
    site: v.pipe(positive, v.maxValue(15)),
    /** The link to the other site's switch; null with only one site. */
    trunk: v.nullable(trunk),
    /** Where hosts connect. */
    listen: endpoint,
    /** The VMs' client-facing addresses at this site. */
    vms: v.array(v.object({ vm: name, client: endpoint })),
    /** The switch also forwards each of these, to the same port of the guest. */
    otherPorts,
    /** A Unix socket, which it forwards to the last port of a checkpointed guest. */
    privateSocket: v.optional(path),
    /** Present if the guest is native. */
    guestRoute: v.optional(guestRoute),
  }),
  v.object({
    ...base,
    role: v.literal("pool"),
    name,
    pool,
    guest: path,
    /** If present, `guest` is not read. */
    native: v.optional(native),
    /** Empty on a host. */
    disks: v.array(v.object({ vm: name, file: path })),
    destageSeed: count,
    links: v.array(poolLink),
  }),
]);

type Frozen<Value> = { readonly [Key in keyof Value]: Frozen<Value[Key]> };
type Output<Schema extends v.GenericSchema> = Frozen<v.InferOutput<Schema>>;

export type Endpoint = Output<typeof endpoint>;
export type NativeFile = Output<typeof native>;
export type Accelerators = Output<typeof accelerators>;
export type Accelerator = keyof Accelerators;
export type CheckpointedFile = NativeFile & {
  readonly imageBytes: number;
  readonly checkpoints: Output<typeof checkpoints>;
};
export type GuestRouteFile = Output<typeof guestRoute>;
export type VmFile = Output<typeof vm>;
export type TrunkFile = Output<typeof trunk>;
export type PoolLink = Output<typeof poolLink>;
export type ProcessFile = Output<typeof FileSchema>;
export type HostFile = Extract<ProcessFile, { role: "host" }>;
export type QuorumFile = Extract<ProcessFile, { role: "quorum" }>;
export type SwitchFile = Extract<ProcessFile, { role: "switch" }>;
/** A pool host, or the pool's storage. */
export type PoolFile = Extract<ProcessFile, { role: "pool" }>;
export type WanFile = NonNullable<HostFile["dr"]>;

export type Hardware = NonNullable<HostFile["hardware"]>;
