/**
 * Forwards clients to a native guest: an unmodified program, such as PostgreSQL, that a host runs.
 * This is part of the switch, the process that owns the VM's address and sends clients to the
 * active host. The switch calls `follow` after each step of its state machine, which picks that
 * host.
 *
 * A `Forwarder` carries the bytes. This class supplies its other two inputs:
 * - Route leases: a host's time-limited permission to send clients to its guest.
 * - Link loops, which apply a network link's injected delay and faults to client traffic.
 *
 * Client traffic bypasses the proxies that inject those faults. A `LinkLoop` therefore holds each
 * packet until as many padding bytes have crossed a proxy with the same faults.
 */
import type { HostId } from "../../core/identity.ts";
import { invariant } from "../../core/invariant.ts";
import type { PathKind } from "../../core/switch/contract.ts";
import type { Followed } from "../../core/switch/state.ts";
import type { GuestRouteFile, SwitchFile } from "../../ports/process-file.ts";
import { Forwarder, type LinkPath } from "../../route/forwarder.ts";
import { LinkLoop } from "../../route/link-loop.ts";
import { parseRouteLease } from "../../wire/route-lease.ts";
import type { RoleOptions } from "../shared/control/running-process.ts";
import { bind } from "../shared/net/handshake-server.ts";
import { acceptHosts } from "../shared/net/host-acceptor.ts";
import type { Link } from "../shared/net/link.ts";
import { monotonicUs } from "../shared/process/clock.ts";
import type { SwitchInput } from "./client-events.ts";
import { listenForClients } from "./client-sockets.ts";

export class GuestRoute {
  readonly forwarder: Forwarder;
  readonly #file: GuestRouteFile;
  readonly #vm: SwitchFile["vms"][number];
  readonly #options: RoleOptions<SwitchFile>;
  readonly #loops: ReadonlyMap<string, LinkLoop>;
  /** The latest connection on which each host sent its leases. */
  readonly #leaseLinks = new Map<HostId, Link>();
  readonly #paths: readonly {
    host: HostId;
    via: PathKind;
    link: string | undefined;
    links: LinkPath;
  }[];

  constructor(
    file: GuestRouteFile,
    options: RoleOptions<SwitchFile>,
    dispatch: (input: SwitchInput) => void,
  ) {
    const [vm, ...others] = options.file.vms;
    invariant(vm !== undefined && others.length === 0, "a native guest is its cluster's only VM");
    this.#file = file;
    this.#vm = vm;
    this.#options = options;
    this.#loops = new Map(file.loops.map(({ link }) => [link, new LinkLoop()]));
    this.#paths = file.paths.map(({ host, via, link, hops }) => ({
      host,
      via,
      link,
      links: this.#linksOf(hops),
    }));
    this.forwarder = new Forwarder({
      nowUs: monotonicUs,
      pingHost: (host, done) => {
        const link = this.#leaseLinks.get(host);
        if (link === undefined) done();
        else link.ping(done);
      },
      onReply: ({ host, lease: { vmBoot, gen }, releasedAtUs: intakeAtUs, bytes }) =>
        dispatch({
          kind: "forwarded",
          output: { vm: vm.vm, vmBoot, gen, host, intakeAtUs, bytes },
        }),
    });
  }

  /** @throws EndProcess addressTaken when an address cannot be bound */
  async listen(): Promise<void> {
    for (const { link, listen, dial } of this.#file.loops) {
      const loop = this.#loopOf(link);
      await bind(loop.server, listen);
      loop.dial(dial);
    }
    await this.#acceptLeases();
    await listenForClients(this.#vm.client, (socket) => this.forwarder.accept(socket));
    for (const port of this.#options.file.otherPorts ?? []) {
      const endpoint = { ...this.#vm.client, port };
      await listenForClients(endpoint, (socket) => this.forwarder.accept(socket, port));
    }
  }

  follow(followed: Followed | null): void {
    if (followed === null) return;
    const { host, vmBoot } = followed.announcement;
    const via = followed.path?.via;
    const link = followed.path?.via === "bridge" ? followed.path.link : undefined;
    const path = this.#paths.find(
      (known) => known.host === host && known.via === via && known.link === link,
    );
    this.forwarder.follow({ host, vmBoot, path: path?.links ?? null });
  }

  /** @param links every link that has neither a configured delay nor a fault */
  setClearLinks(links: readonly string[]): void {
    for (const [link, loop] of this.#loops) loop.isClear = links.includes(link);
  }

  /** A lease ends with its connection, so the guest of a killed host is cut off at once. */
  async #acceptLeases(): Promise<void> {
    const { self, reporter } = this.#options;
    const hosts = new Map<number, HostId>();
    await acceptHosts({
      endpoint: this.#file.leases,
      self,
      reporter,
      parse: parseRouteLease,
      up: (conn, host, link) => {
        hosts.set(conn, host);
        this.#leaseLinks.set(host, link);
      },
      frame: (conn, lease) => {
        const host = hosts.get(conn);
        if (host !== undefined) this.forwarder.setLease(host, lease);
      },
      down: (conn) => {
        const host = hosts.get(conn);
        hosts.delete(conn);
        if (host !== undefined) this.forwarder.loseHost(host);
      },
    });
  }

  #linksOf(hops: GuestRouteFile["paths"][number]["hops"]): LinkPath {
    const opposite = { forward: "backward", backward: "forward" } as const;
    return {
      toGuest: hops.map(({ link, direction }) => this.#loopOf(link)[direction]),
      toClient: hops
        .map(({ link, direction }) => this.#loopOf(link)[opposite[direction]])
        .reverse(),
    };
  }

  #loopOf(link: string): LinkLoop {
    const loop = this.#loops.get(link);
    invariant(loop !== undefined, "every link of a path has a loop");
    return loop;
  }
}
