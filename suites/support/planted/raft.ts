/** A key-value store on Raft, with reads under a leader's lease. */
import { crc32 } from "node:zlib";
import type { Settings } from "./bugs.ts";
import type { Entry, Log, Write } from "./log.ts";

const BATCH = 100;
/** Of the shortest election timeout, during which followers vote for no other node. */
const LEASE_SHARE = 0.7;

type Body =
  | { readonly type: "ask-vote"; readonly last: number; readonly lastTerm: number }
  | { readonly type: "vote" }
  | { readonly type: "retry"; readonly write: Write }
  | Append
  | Appended;

interface Append {
  readonly type: "append";
  readonly after: number;
  readonly afterTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  readonly sentAt: number;
}

interface Appended {
  readonly type: "appended";
  readonly isOk: boolean;
  /** The last index that matches, or from which the leader should try again. */
  readonly index: number;
  readonly sentAt: number;
}

export type Message = Body & { readonly from: string; readonly term: number };

export class Raft {
  readonly data = new Map<string, string>();
  readonly #settings: Settings;
  readonly #log: Log;
  readonly #transmit: (to: string, message: Message) => void;
  /** The requests that were applied, so that a retry has no second effect. */
  readonly #applied = new Set<string | number>();
  readonly #pending = new Map<string, { write: Write; term: number; done: () => void }>();
  /** Empty unless this node leads. */
  readonly #followers = new Map<string, { next: number; match: number; sentAt: number }>();
  readonly #votes = new Set<string>();
  #commit = 0;
  #durable = 0;
  #isCaughtUp = false;
  #isFlushDue = false;
  /** A node may have confirmed a lease just before it restarted. */
  #heardAt = performance.now();
  #electAt = 0;

  constructor(settings: Settings, log: Log, transmit: (to: string, message: Message) => void) {
    this.#settings = settings;
    this.#log = log;
    this.#transmit = transmit;
    this.#postponeElection();
  }

  role(): string {
    if (this.#leads) return this.#log.termAt(this.#commit) === this.#term ? "primary" : "waiting";
    return this.#hasLeader && this.#isCaughtUp ? "standby" : "waiting";
  }

  /** Undefined if this node may not serve reads. */
  read(key: string): string | null | undefined {
    const { bug, electionMs } = this.#settings;
    const confirmedAt = this.#ofMajority(Infinity, ({ sentAt }) => sentAt);
    const hasLease = this.#leaseClock() < confirmedAt + LEASE_SHARE * electionMs;
    if (this.role() !== "primary" || !(hasLease || bug === "deposed-reads")) return undefined;
    const acknowledged =
      bug === "early-ack" ? this.#log.entries.slice(this.#commit, this.#durable) : [];
    const latest = acknowledged.findLast(({ write }) => write?.key === key);
    return latest?.write?.value ?? this.data.get(key) ?? null;
  }

  /** False if the write was refused. */
  write(write: Write, done: () => void): boolean {
    if (!this.#leads) return false;
    this.#pending.set(write.id, { write, term: this.#term, done });
    this.#propose({ write });
    return true;
  }

  tick(): void {
    for (const name of this.#followers.keys()) this.#replicate(name);
    if (this.#leads || performance.now() < this.#electAt) return;
    this.#postponeElection();
    this.#log.add({ term: this.#term + 1, votedFor: this.#settings.name });
    this.#votes.clear();
    const last = this.#last;
    for (const name of Object.keys(this.#settings.peers))
      this.#sendDurably(name, { type: "ask-vote", last, lastTerm: this.#log.termAt(last) });
  }

  receive(message: Message): void {
    if (message.type === "ask-vote" && this.#hasLeader) return;
    if (message.term > this.#term) {
      if (this.#leads) this.#postponeElection();
      this.#log.add({ term: message.term, votedFor: null });
      this.#followers.clear();
      this.#votes.clear();
    }
    const { from } = message;
    if (message.term < this.#term) {
      if (message.type === "append")
        this.#sendDurably(from, { type: "appended", isOk: false, index: 0, sentAt: -Infinity });
    } else if (message.type === "ask-vote") this.#considerVote(from, message);
    else if (message.type === "vote") this.#countVote(from);
    else if (message.type === "append") this.#append(from, message);
    else if (message.type === "appended") this.#appended(from, message);
    else if (this.#leads) this.#propose({ write: message.write });
  }

  #considerVote(from: string, { last, lastTerm }: { last: number; lastTerm: number }): void {
    const ownTerm = this.#log.termAt(this.#last);
    const isCurrent = lastTerm > ownTerm || (lastTerm === ownTerm && last >= this.#last);
    if (!isCurrent || (this.#log.vote.votedFor ?? from) !== from) return;
    this.#postponeElection();
    this.#log.add({ term: this.#term, votedFor: from });
    this.#sendDurably(from, { type: "vote" });
  }

  #countVote(from: string): void {
    const peers = Object.keys(this.#settings.peers);
    if (this.#leads || 2 * this.#votes.add(from).size < peers.length) return;
    for (const name of peers)
      this.#followers.set(name, { next: this.#last + 1, match: 0, sentAt: -Infinity });
    this.#durable = 0;
    this.#propose({});
  }

  #append(from: string, { after, afterTerm, entries, commit, sentAt }: Append): void {
    const log = this.#log;
    this.#heardAt = performance.now();
    this.#postponeElection();
    const isOk = after <= this.#last && log.termAt(after) === afterTerm;
    let index = isOk ? after + entries.length : Math.min(after, this.#last);
    if (isOk) {
      for (const entry of entries) if (log.termAt(entry.index) !== entry.term) log.add(entry);
      this.#applyTo(Math.min(commit, index));
    } else if (after <= this.#last) {
      while (index > 0 && log.termAt(index) === log.termAt(after)) index -= 1;
    }
    this.#isCaughtUp = isOk && index >= commit;
    this.#sendDurably(from, { type: "appended", isOk, index, sentAt });
    // The writes that this node took as leader may or may not have reached its successor.
    for (const pending of this.#pending.values()) {
      if (pending.term === this.#term) continue;
      pending.term = this.#term;
      this.#sendDurably(from, { type: "retry", write: pending.write });
    }
  }

  #appended(from: string, { isOk, index, sentAt }: Appended): void {
    const follower = this.#followers.get(from);
    // JSON turns the infinite time of a reply to an earlier term into null.
    if (follower === undefined || !Number.isFinite(sentAt)) return;
    follower.sentAt = sentAt;
    if (isOk) follower.match = Math.max(follower.match, index);
    else follower.next = index + 1;
    this.#advanceCommit();
    if (isOk && follower.next <= this.#last) this.#replicate(from);
  }

  #propose(content: Pick<Entry, "write">): void {
    this.#log.add({ index: this.#last + 1, term: this.#term, ...content });
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      this.#isFlushDue = false;
      for (const name of this.#followers.keys()) this.#replicate(name);
      const [last, term, isLeader] = [this.#last, this.#term, this.#leads];
      void this.#log.sync().then(() => isLeader && term === this.#term && this.#persisted(last));
    });
  }

  #persisted(index: number): void {
    if (this.#settings.bug === "early-ack")
      for (const { write } of this.#log.entries.slice(Math.max(this.#commit, this.#durable), index))
        this.#acknowledge(write);
    this.#durable = index;
    this.#advanceCommit();
  }

  #replicate(name: string): void {
    const follower = this.#followers.get(name);
    if (follower === undefined) return;
    const after = follower.next - 1;
    const entries = this.#log.entries.slice(after, after + BATCH);
    follower.next += entries.length;
    const position = { after, afterTerm: this.#log.termAt(after), commit: this.#commit };
    const body = { type: "append", ...position, entries, sentAt: this.#leaseClock() } as const;
    this.#transmit(name, { ...body, from: this.#settings.name, term: this.#term });
  }

  #advanceCommit(): void {
    const index = this.#ofMajority(this.#durable, ({ match }) => match);
    if (this.#log.termAt(index) === this.#term) this.#applyTo(index);
  }

  #applyTo(index: number): void {
    const { bug } = this.#settings;
    for (; this.#commit < index; this.#commit += 1) {
      const write = this.#log.entries[this.#commit]?.write;
      if (write === undefined) continue;
      // A short hash saves memory, until two requests have the same one.
      const request = bug === "rare-loss" ? crc32(write.id) % 2 ** 23 : write.id;
      if (!this.#applied.has(request)) this.data.set(write.key, write.value);
      if (bug !== "retry-twice") this.#applied.add(request);
      this.#acknowledge(write);
    }
  }

  #acknowledge(write: Write | undefined): void {
    this.#pending.get(write?.id ?? "")?.done();
    this.#pending.delete(write?.id ?? "");
  }

  /** The highest value that a majority has reached. */
  #ofMajority(own: number, of: (follower: { match: number; sentAt: number }) => number): number {
    const values = [own, ...[...this.#followers.values()].map(of)].sort((a, b) => (a < b ? 1 : -1));
    return values[Math.floor(values.length / 2)] ?? 0;
  }

  #sendDurably(to: string, body: Body): void {
    const message = { ...body, from: this.#settings.name, term: this.#term };
    void this.#log.sync().then(() => this.#transmit(to, message));
  }

  #postponeElection(): void {
    this.#electAt = performance.now() + this.#settings.electionMs * (1 + Math.random());
  }

  #leaseClock(): number {
    return this.#settings.bug === "wall-clock-lease" ? Date.now() : performance.now();
  }

  get #hasLeader(): boolean {
    return performance.now() - this.#heardAt < this.#settings.electionMs;
  }

  get #leads(): boolean {
    return this.#followers.size > 0;
  }

  get #term(): number {
    return this.#log.vote.term;
  }

  get #last(): number {
    return this.#log.entries.length;
  }
}
