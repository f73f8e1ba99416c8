/**
 * A site's role and its transitions. Both sites run this code, so failback is failover in the other
 * direction. One instance lives for as long as the site's machine runs on one host.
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
import { LagMeter } from "./lag.ts";
import type { SitePort } from "./port.ts";
import { Receiver } from "./receiver.ts";
import { Shipper } from "./shipper.ts";
import { WAN_TIMEOUT_MS, type Wan, type WanLink } from "./wan.ts";

const REPORT_EVERY_MS = 250;
const SAVE_RETRY_MS = 5_000;
/** A lag above this raises an alert. It is longer than a reconnection or a failover in the pair. */
export const STALE_LAG_MS = 5_000;

interface Session {
  readonly link: WanLink;
  readonly shipper?: Shipper;
  readonly receiver?: Receiver;
}

export class Site {
  /** The durable record. Null until it has been read. */
  record: SiteRecord | null = null;
  readonly #port: SitePort;
  readonly #wan: Wan;
  readonly #newLineage: string;
  #lag: LagMeter;
  #session: Session | null = null;
  /** The record is being read or written. No other transition starts meanwhile. */
  #isChanging = false;
  #command: DrCommand | null = null;
  /** The highest epoch reported by the other site or a switch. */
  #newest = { epoch: 0, isForced: true };
  #sourceSeenAt: Instant;
  #saveAt: Instant;
  #reportAt: Instant;
  #lastReport = "";
  #refusedLineage = "";
  #isStale = false;

  constructor(port: SitePort, wan: Wan, newLineage: string) {
    this.#port = port;
    this.#wan = wan;
    this.#newLineage = newLineage;
    this.#lag = new LagMeter(port.now());
    this.#sourceSeenAt = port.now();
    this.#saveAt = port.now();
    this.#reportAt = port.now();
    this.#change({ kind: "inspect" });
  }

  stop(): void {
    this.#endSession();
    this.#answer("refused", "the VM left this host: check the status and try again");
  }

  onWrite(block: Block): void {
    this.#lag.wrote(this.#port.now());
    this.#session?.shipper?.onWrite(block);
  }

  /** Only a forced promotion replaces a site that is still active. */
  onSwitchEpoch(epoch: number): void {
    if (this.record?.role === "active") this.#learnEpoch(epoch, true);
  }

  #learnEpoch(epoch: number, isForced: boolean): void {
    if (epoch > this.#newest.epoch) this.#newest = { epoch, isForced };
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
      case "release":
        if (shipper !== undefined && this.record?.role === "active" && !this.#isChanging)
          this.#assign({ ...this.record, role: "released" });
    }
    return shipper !== undefined;
  }

  /** Returns the reason for refusing the command, or null. */
  onCommand(command: DrCommand): string | null {
    const { record } = this;
    if (record === null) return "the site is starting: try again";
    if (record.role === "active") return `the ${this.#port.config.site} site is already active`;
    if (command.force && record.dataEpoch === 0) return "this site has no complete copy yet";
    if (!command.force && this.#command !== null) return "a promotion is already in progress";
    this.#command = command;
    return null;
  }

  advance(): void {
    if (this.#session !== null && !this.#wan.links.has(this.#session.link.conn)) this.#endSession();
    if (this.record === null || this.#isChanging) return;
    this.record = this.#session?.receiver?.committed ?? this.record;
    const { record } = this;
    for (const { peer } of this.#wan.links.values()) {
      if (peer !== null) this.#learnEpoch(peer.epoch, peer.isForced);
    }
    if (this.#newest.epoch > record.epoch) this.#demote(record);
    else if (record.epoch === 0 && this.#port.config.site === "primary") this.#promote(0, false);
    else if (this.#session?.receiver?.isFinal === true) this.#promote(record.epoch, false);
    else if (this.#command?.force === true) this.#promote(record.epoch, true);
    else if (record.role !== "replica") this.#ship(record);
    else if (record.hasUnshipped) this.#saveUnshipped(record);
    else this.#receive(record);
    this.#expireCommand();
  }

  #promote(after: number, isForced: boolean): void {
    const isOwn = after % 2 === (this.#port.config.site === "primary" ? 1 : 0);
    this.#assign({ role: "active", epoch: after + (isOwn ? 2 : 1), isForced, hasUnshipped: false });
  }

  /** DR6: a site that learns of a later promotion stops its guest and ships nothing more. */
  #demote({ role, hasUnshipped }: SiteRecord): void {
    const { epoch, isForced } = this.#newest;
    const mayBeAhead = role === "active" || (role === "released" && isForced);
    this.#assign({ role: "replica", epoch, isForced, hasUnshipped: hasUnshipped || mayBeAhead });
  }

  #assign({ role, epoch, isForced, hasUnshipped }: Assignment): void {
    if (role !== "released") this.#endSession();
    const to = { role, epoch, isForced, hasUnshipped };
    this.#change({ kind: "assign", to, lineage: this.#newLineage });
  }

  #change(request: CopyRequest): void {
    this.#isChanging = true;
    this.#port.request(request, ({ record }) => this.#port.whenDurable(() => this.#adopt(record)));
  }

  #adopt(record: SiteRecord): void {
    const { lineage: _, ...fields } = record;
    this.record = record;
    this.#isChanging = false;
    this.#sourceSeenAt = this.#port.now();
    this.#port.note({ what: "dr-role", site: this.#port.config.site, ...fields });
    if (record.role !== "active") return;
    this.#lag = new LagMeter(this.#port.now());
    this.#answer("done", `the ${this.#port.config.site} site is active`);
  }

  #startShipping(link: WanLink, epoch: number): void {
    if (this.#isChanging || this.record?.epoch !== epoch || this.record.role === "replica") return;
    this.#endSession();
    const send = (message: WanMessage): void => this.#wan.send(link, message);
    this.#session = { link, shipper: new Shipper(this.#port, this.#lag, send) };
  }

  #ship({ role, epoch }: SiteRecord): void {
    const now = this.#port.now();
    const shipper = this.#session?.shipper;
    shipper?.advance(role === "released");
    if (now < this.#reportAt) return;
    this.#reportAt = now + REPORT_EVERY_MS;
    const isLive = this.#session !== null && this.#wan.isLive(this.#session.link, now);
    const connected = shipper?.isSynced === true ? "streaming" : "catching-up";
    const link = isLive ? connected : "disconnected";
    const report = this.#lag.report(now);
    // An idle site reports only changes.
    const summary = report.worstMs === 0 ? `${epoch} ${link}` : "";
    if (summary === "" || summary !== this.#lastReport)
      this.#port.note({ what: "dr-lag", epoch, link, ...report });
    this.#lastReport = summary;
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
    const now = this.#port.now();
    if (this.#session !== null && this.#wan.isLive(this.#session.link, now)) {
      this.#sourceSeenAt = now;
      if (this.#command !== null) this.#session.receiver?.askRelease();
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
    // DR8: the other site lost its disks and started an empty VM.
    const detail = "the other site restarted on blank disks: promote this copy with --force";
    if (this.#refusedLineage !== peer.lineage)
      this.#port.note({ what: "alert", code: "dr-unrelated-source", detail });
    this.#refusedLineage = peer.lineage;
    return false;
  }

  /** DR7: the whole volume is saved, because single blocks are useless without the rest. */
  #saveUnshipped(record: SiteRecord): void {
    const port = this.#port;
    if (port.now() < this.#saveAt) return;
    this.#isChanging = true;
    const saved = (error: string | null): void => {
      if (error === null) {
        this.#assign({ ...record, hasUnshipped: false });
        return;
      }
      const detail = `cannot save the unshipped writes (${error}): replication waits`;
      port.note({ what: "alert", code: "dr-save-failed", detail });
      this.#saveAt = port.now() + SAVE_RETRY_MS;
      this.#isChanging = false;
    };
    port.request({ kind: "sums", first: 0, count: port.guestBlocks }, ({ sums = [] }) => {
      const lbas = sums.map(([lba]) => lba);
      port.save(`epoch-${record.dataEpoch}`, lbas, saved);
    });
  }

  #expireCommand(): void {
    if (this.#isChanging) return;
    const patience = WAN_TIMEOUT_MS + 8 * this.#port.config.rttMs;
    if (this.#command === null || this.#port.now() - this.#sourceSeenAt < patience) return;
    this.#answer("refused", REFUSALS.notReplicating);
  }

  #answer(state: "done" | "refused", why: string): void {
    if (this.#command === null) return;
    this.#port.note({ what: "operator", op: this.#command.op, state, why });
    this.#command = null;
  }

  #endSession(): void {
    if (this.#session !== null) this.#wan.close(this.#session.link);
    this.#session = null;
  }
}
