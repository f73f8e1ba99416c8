/**
 * The state machine of one site in disaster recovery. Both sites run this code, so failback is
 * failover in the other direction. The active site runs the guest and ships its writes. The replica
 * receives them until an operator promotes it. Each promotion starts a higher epoch, and a site
 * that learns of one steps down.
 *
 * host/dr-host.ts keeps one instance for as long as the site's VM runs on that host. It reports
 * events through the `on...` methods, and then calls `advance`. Rule numbers refer to
 * docs/internals/protocol.
 */
import { REFUSALS } from "../pair/contract/refusals.ts";
import type { Instant } from "../units.ts";
import type {
  Assignment,
  Block,
  CopyRequest,
  DrCommand,
  SiteRecord,
  WanMessage,
} from "./contract/messages.ts";
import { DR_VOLUME } from "./copy.ts";
import { LagMeter } from "./lag.ts";
import type { SitePort } from "./port.ts";
import { Receiver } from "./receiver.ts";
import { saveVolume } from "./save-volume.ts";
import { Shipper } from "./shipper.ts";
import { WAN_TIMEOUT_MS, type Wan, type WanLink } from "./wan.ts";

/** How often the lag is reported. */
const REPORT_EVERY_MS = 250;
/** A save usually fails for lack of space, which an operator has to free. */
const SAVE_RETRY_MS = 5_000;
/** A lag above this raises an alert. It is longer than a reconnection or a failover in the pair. */
export const STALE_LAG_MS = 5_000;

/** Replication over one connection. It has either a shipper or a receiver. */
interface Session {
  readonly link: WanLink;
  readonly shipper?: Shipper;
  readonly receiver?: Receiver;
}

/** The role `active` is durable, but counts only once the program serves (rule DR10). */
interface Start {
  readonly record: SiteRecord;
  phase: "listening" | "requested";
}

export class Site {
  /** The durable record. Null until it has been read. */
  record: SiteRecord | null = null;
  readonly #port: SitePort;
  readonly #wan: Wan;
  /** The id of the VM's history, if this site starts it on blank disks. */
  readonly #newLineage: string;
  #lag: LagMeter;
  #session: Session | null = null;
  /** The record is being read or written. No other transition starts meanwhile. */
  #isTransitioning = false;
  /** The last stage of a transition. Only a later promotion of the other site interrupts it. */
  #start: Start | null = null;
  /** A switch or the other site has reported its epoch. */
  #hasLearntEpoch = false;
  /** The operator's promotion command that awaits its reply. */
  #command: DrCommand | null = null;
  /** The whole disk has been read since that command. */
  #isDiskVerified = false;
  /** The highest epoch reported by the other site or a switch. */
  #latestPromotion = { epoch: 0, isForced: true };
  #sourceSeenAt: Instant;
  #nextSaveAt: Instant;
  #nextReportAt: Instant;
  /** The unrelated VM history that the last alert was about. */
  #refusedLineage = "";
  #isStale = false;

  constructor(port: SitePort, wan: Wan, newLineage: string) {
    this.#port = port;
    this.#wan = wan;
    this.#newLineage = newLineage;
    this.#lag = new LagMeter(port.now());
    this.#sourceSeenAt = port.now();
    this.#nextSaveAt = port.now();
    this.#nextReportAt = port.now();
    this.#transition({ kind: "inspect" });
  }

  stop(): void {
    this.#endSession();
    const why =
      this.#start === null
        ? "the VM left this host: check the status and try again"
        : "this site is promoted, but its program did not start: it takes over as soon as that does";
    this.#replyToCommand("refused", why);
  }

  onWrite(block: Block): void {
    this.#lag.onWrite(this.#port.now());
    this.#session?.shipper?.onWrite(block);
  }

  /** Only a forced promotion replaces a site that is still active. */
  onSwitchEpoch(epoch: number): void {
    if ((this.#start ?? this).record?.role === "active") this.#learnEpoch(epoch, true);
  }

  #learnEpoch(epoch: number, isForced: boolean): void {
    this.#hasLearntEpoch = true;
    if (epoch > this.#latestPromotion.epoch) this.#latestPromotion = { epoch, isForced };
  }

  /** Returns false for a message that does not fit this site's state. */
  onMessage(link: WanLink, message: WanMessage): boolean {
    if (message.kind === "sums" && message.first === 0) this.#startShipping(link, message.epoch);
    const { shipper, receiver } = this.#session?.link === link ? this.#session : {};
    const { guestBlocks } = this.#port;
    switch (message.kind) {
      case "heartbeat":
        return true;
      case "blocks":
        if (message.blocks.some(({ lba }) => lba >= guestBlocks)) return false;
        receiver?.onBlocks(message.blocks, message.end);
        return receiver !== undefined;
      case "sums":
        if (message.sums.some(([lba]) => lba >= guestBlocks)) return false;
        shipper?.onSums(message.first, message.sums);
        break;
      case "ack":
        shipper?.onAck();
        break;
      case "resend":
        if (message.lbas.some((lba) => lba >= guestBlocks)) return false;
        shipper?.onResend(message.lbas);
        break;
      case "release":
        shipper?.onRelease();
    }
    return shipper !== undefined;
  }

  /** Returns the reason for refusing the command, or null. */
  onCommand(command: DrCommand): string | null {
    const { record } = this;
    if (record === null) return "the site is starting: try again";
    if (record.role === "active") return `the ${this.#port.config.site} site is already active`;
    if (command.force && record.dataEpoch === 0) return "this site has no complete copy yet";
    if (command.force && command.damaged !== true && record.role === "replica" && !this.#isIntact())
      return REFUSALS.corruptReplica;
    // A repeated command gets the reply of the move that is in progress.
    if (!command.force && this.#command !== null) return null;
    this.#command = command;
    if (!command.force) this.#verifyDisk();
    return null;
  }

  #verifyDisk(): void {
    this.#isDiskVerified = false;
    this.#port.verifyDisk(() => {
      this.#isDiskVerified = true;
    });
  }

  #isIntact(): boolean {
    return this.#port.corrupt().length === 0;
  }

  /** Replaces a replica's corrupt blocks (rule DR12). */
  #repair(): void {
    const corrupt = this.#port.corrupt();
    const lbas = corrupt.filter(({ volume }) => volume === DR_VOLUME).map(({ lba }) => lba);
    if (lbas.length === 0) {
      this.#session?.receiver?.requestRepairs(corrupt.map(({ lba }) => lba));
      return;
    }
    // The next session sends the staged blocks again.
    this.#endSession();
    this.#transition({ kind: "discard", lbas });
  }

  /** Takes the next step that the site's role calls for. Stepping down comes first. */
  advance(): void {
    if (this.#session !== null && !this.#wan.links.has(this.#session.link.conn)) this.#endSession();
    for (const { peer } of this.#wan.links.values()) {
      if (peer !== null) this.#learnEpoch(peer.epoch, peer.isForced);
    }
    if (this.#start !== null) this.#advanceStart(this.#start);
    if (this.record === null || this.#isTransitioning) return;
    this.record = this.#session?.receiver?.committed ?? this.record;
    const { record } = this;
    if (this.#latestPromotion.epoch > record.epoch) this.#demote(record);
    else if (record.epoch === 0 && this.#port.config.site === "primary") this.#promote(0, false);
    else if (this.#session?.receiver?.hasAllWrites === true && this.#isIntact())
      this.#promote(record.epoch, false);
    else if (this.#command?.force === true) this.#promote(record.epoch, true);
    else if (record.role === "active" && this.#session?.shipper?.isReleaseDue() === true)
      this.#assign({ ...record, role: "released" });
    else if (record.role !== "replica") this.#ship(record);
    else if (record.hasUnshipped) this.#saveUnshipped(record);
    else this.#receive(record);
    this.#expireCommand();
  }

  /**
   * Becomes active in the next epoch of this site: odd for the primary, even for the recovery site.
   */
  #promote(after: number, isForced: boolean): void {
    const isOwnEpoch = after % 2 === (this.#port.config.site === "primary" ? 1 : 0);
    this.#assign({
      role: "active",
      epoch: after + (isOwnEpoch ? 2 : 1),
      isForced,
      hasUnshipped: false,
    });
  }

  /** A site that learns of a later promotion stops its guest and ships nothing more (rule DR6). */
  #demote({ role, hasUnshipped }: SiteRecord): void {
    const { epoch, isForced } = this.#latestPromotion;
    const mayBeAhead = role === "active" || (role === "released" && isForced);
    this.#assign({ role: "replica", epoch, isForced, hasUnshipped: hasUnshipped || mayBeAhead });
  }

  #assign({ role, epoch, isForced, hasUnshipped }: Assignment): void {
    if (role !== "released") this.#endSession();
    const to = { role, epoch, isForced, hasUnshipped };
    this.#transition({ kind: "assign", to, lineage: this.#newLineage });
  }

  #transition(request: CopyRequest): void {
    this.#isTransitioning = true;
    this.#port.request(request, ({ record, needsStart }) =>
      this.#port.whenDurable(() => {
        if (needsStart === true) this.#start = { record, phase: "listening" };
        else this.#onRecordDurable(record);
      }),
    );
  }

  /** A replaced site steps down, whether its program has yet to start or never does (rule DR14). */
  #advanceStart(start: Start): void {
    if (this.#latestPromotion.epoch > start.record.epoch) {
      this.#start = null;
      this.#replyToCommand("refused", "the other site was promoted meanwhile");
      this.#demote(start.record);
    } else if (start.phase === "listening" && this.#hasLearntEpoch) {
      start.phase = "requested";
      const serve = (): void => {
        if (this.#start !== start) return;
        this.#start = null;
        this.#onRecordDurable(start.record);
      };
      this.#port.request({ kind: "start" }, () => this.#port.whenDurable(serve));
    }
  }

  #onRecordDurable(record: SiteRecord): void {
    const { lineage: _, ...fields } = record;
    this.record = record;
    this.#isTransitioning = false;
    this.#sourceSeenAt = this.#port.now();
    this.#port.note({ what: "dr-role", site: this.#port.config.site, ...fields });
    if (record.role !== "active") return;
    this.#lag = new LagMeter(this.#port.now());
    this.#replyToCommand("done", `the ${this.#port.config.site} site is active`);
  }

  #startShipping(link: WanLink, epoch: number): void {
    if (this.#isTransitioning || this.record?.epoch !== epoch || this.record.role === "replica")
      return;
    this.#endSession();
    const send = (message: WanMessage): void => this.#wan.send(link, message);
    this.#session = { link, shipper: new Shipper(this.#port, this.#lag, send) };
  }

  #ship({ role, epoch }: SiteRecord): void {
    const now = this.#port.now();
    const shipper = this.#session?.shipper;
    shipper?.advance(role === "released");
    if (now < this.#nextReportAt) return;
    this.#nextReportAt = now + REPORT_EVERY_MS;
    const isLive = this.#session !== null && this.#wan.isLive(this.#session.link, now);
    const connected = shipper?.isSynced === true ? "streaming" : "catching-up";
    const link = isLive ? connected : "disconnected";
    const report = this.#lag.report(now);
    this.#port.note({ what: "dr-lag", epoch, link, ...report });
    this.#alertIfStale(report.lagMs, link);
  }

  /** Raises one alert each time the lag crosses the limit. */
  #alertIfStale(lagMs: number, link: string): void {
    const wasStale = this.#isStale;
    this.#isStale = lagMs > STALE_LAG_MS;
    if (wasStale || !this.#isStale) return;
    const detail = `the other site's copy is ${lagMs} ms behind (${link}): a disaster loses that much`;
    this.#port.note({ what: "alert", code: "dr-copy-stale", detail });
  }

  /** Follows the host that runs the other site's guest, also after a failover inside the pair. */
  #receive(record: SiteRecord): void {
    this.#repair();
    if (this.#isTransitioning) return;
    const now = this.#port.now();
    if (this.#session !== null && this.#wan.isLive(this.#session.link, now)) {
      this.#sourceSeenAt = now;
      if (this.#command !== null && this.#isDiskVerified && this.#isIntact())
        this.#session.receiver?.requestRelease();
      return;
    }
    for (const link of this.#wan.links.values()) {
      const { peer } = link;
      if (peer === null || !this.#wan.isLive(link, now) || !this.#isSource(peer, record)) continue;
      this.#endSession();
      const send = (message: WanMessage): void => this.#wan.send(link, message);
      this.#session = { link, receiver: new Receiver(this.#port, peer, send) };
      this.#sourceSeenAt = now;
      return;
    }
  }

  #isSource(peer: SiteRecord, record: SiteRecord): boolean {
    if (peer.role === "replica" || peer.epoch !== record.epoch) return false;
    if (record.dataEpoch !== peer.epoch || record.lineage === peer.lineage) return true;
    // The other site lost its disks and started an empty VM, which must not replace this copy.
    const detail = "the other site restarted on blank disks: promote this copy with --force";
    if (this.#refusedLineage !== peer.lineage)
      this.#port.note({ what: "alert", code: "dr-unrelated-source", detail });
    this.#refusedLineage = peer.lineage;
    return false;
  }

  /**
   * After a forced promotion of the other site, this copy may hold writes that it never shipped.
   * They are saved to a file before replication overwrites them (rule DR7). The whole volume is
   * saved, because single blocks are useless without the rest.
   */
  #saveUnshipped(record: SiteRecord): void {
    const port = this.#port;
    if (port.now() < this.#nextSaveAt) return;
    this.#isTransitioning = true;
    const saved = (error: string | null): void => {
      if (error === null) {
        this.#assign({ ...record, hasUnshipped: false });
        return;
      }
      const detail = `cannot save the unshipped writes (${error}): replication waits`;
      port.note({ what: "alert", code: "dr-save-failed", detail });
      this.#nextSaveAt = port.now() + SAVE_RETRY_MS;
      this.#isTransitioning = false;
    };
    saveVolume(port, `epoch-${record.dataEpoch}`, saved);
  }

  /** A planned promotion needs the other site, so a long silence refuses it. */
  #expireCommand(): void {
    if (this.#isTransitioning) return;
    const timeout = WAN_TIMEOUT_MS + 8 * this.#port.config.rttMs;
    if (this.#command === null || this.#port.now() - this.#sourceSeenAt < timeout) return;
    // The source must not act on a request that the operator was told has failed.
    if (this.#session?.receiver !== undefined) this.#endSession();
    this.#replyToCommand("refused", REFUSALS.notReplicating);
  }

  #replyToCommand(state: "done" | "refused", why: string): void {
    if (this.#command === null) return;
    this.#port.note({ what: "operator", op: this.#command.op, state, why });
    this.#command = null;
  }

  #endSession(): void {
    if (this.#session !== null) this.#wan.close(this.#session.link);
    this.#session = null;
  }
}
