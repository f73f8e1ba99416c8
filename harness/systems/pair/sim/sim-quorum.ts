/**
 * A simulated quorum service, which decides which host may continue when the two lose contact. It
 * runs the real service's logic over simulated links. Each write to its store takes time, so a
 * crash can interrupt it. cluster.ts creates it.
 */
import { unreachable } from "../../../../node/core/invariant.ts";
import type {
  QuorumAnswer,
  QuorumFrame,
  QuorumRecord,
  QuorumRequest,
} from "../../../../node/core/quorum/messages.ts";
import {
  createQuorumService,
  type QuorumEffect,
  type QuorumEvent,
  type QuorumService,
} from "../../../../node/core/quorum/service.ts";
import { encodeQuorumAnswer, parseQuorumAnswer } from "../../../../node/wire/quorum.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import type { LinkEnd, SimLink } from "../../../bed/sim/link.ts";
import {
  drawsOf,
  parcelOf,
  reportStart,
  type SimProcess,
  type World,
} from "../../../bed/sim/world.ts";
import type { Watch } from "../invariants/watch.ts";

type ServiceLink = SimLink<QuorumFrame<QuorumRequest>, QuorumFrame<QuorumAnswer>>;

const PERSIST_US = { min: 300, max: 2_500 } as const;
const CODEC = { encode: encodeQuorumAnswer, parse: parseQuorumAnswer };

export interface SimQuorumOptions {
  readonly name: string;
  readonly confirmAfterRestart: boolean;
  readonly watch: Pick<Watch, "recorded">;
}

export class SimQuorum implements SimProcess {
  readonly name: string;
  readonly source: string;
  readonly #world: World;
  readonly #options: SimQuorumOptions;
  readonly #draws: Draws;
  readonly #instance: string;
  readonly #links = new Map<number, ServiceLink>();
  #service: QuorumService;
  #durable: readonly QuorumRecord[] = [];
  #underWay: readonly QuorumRecord[] | null = null;
  #isAlive = true;
  /** The incarnation, from 0. Work of older ones is dropped. */
  #incarnation = 0;

  constructor(world: World, options: SimQuorumOptions) {
    this.name = options.name;
    this.source = `quorum ${options.name}`;
    this.#world = world;
    this.#options = options;
    this.#draws = drawsOf(world, this.source);
    this.#instance = drawsOf(world, `${this.source}/ids`).id();
    this.#service = this.#newService();
  }

  isAlive(): boolean {
    return this.#isAlive;
  }

  start(): void {
    if (this.#isAlive) return;
    this.#isAlive = true;
    this.#service = this.#newService();
    reportStart(this.#world, this.name, this.#incarnation);
  }

  kill(): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    this.#incarnation += 1;
    this.#links.clear();
    // The store is replaced atomically: a crash leaves the old one or the new one.
    if (this.#underWay !== null && this.#draws.chance(500)) this.#land(this.#underWay);
    this.#underWay = null;
  }

  /** The records that survive a restart. */
  durable(): readonly QuorumRecord[] {
    return this.#durable;
  }

  /** Replaces the store of a dead service. */
  restore(records: readonly QuorumRecord[]): void {
    this.#land(records);
  }

  attach(host: string, link: ServiceLink): LinkEnd<QuorumFrame<QuorumRequest>> {
    return {
      isAlive: () => this.#isAlive,
      up: (conn) => {
        this.#links.set(conn, link);
        this.#take({ kind: "connected", conn, host, vm: this.#world.vm });
      },
      down: (conn) => {
        this.#links.delete(conn);
        this.#take({ kind: "closed", conn });
      },
      frame: (conn, frame) => this.#take({ kind: "frame", conn, frame }),
    };
  }

  #take(event: QuorumEvent): void {
    if (!this.#isAlive) return;
    this.#world.guarded(this.name, () => {
      for (const effect of this.#service.step(event)) this.#perform(effect);
    });
  }

  #perform(effect: QuorumEffect): void {
    switch (effect.kind) {
      case "send": {
        const { conn, frame } = effect;
        this.#links.get(conn)?.sendBackward(conn, parcelOf(this.#world, frame, CODEC));
        return;
      }
      case "persist":
        this.#persist(effect.token, effect.records);
        return;
      case "note":
        this.#world.log.report(this.source, effect.what, effect.fields);
        return;
      default:
        unreachable(effect);
    }
  }

  #persist(token: number, records: readonly QuorumRecord[]): void {
    const incarnation = this.#incarnation;
    this.#underWay = records;
    const span = this.#draws.between(PERSIST_US.min, PERSIST_US.max);
    this.#world.clock.after(span, () => {
      if (incarnation !== this.#incarnation) return;
      this.#land(records);
      this.#take({ kind: "persisted", token });
    });
  }

  #land(records: readonly QuorumRecord[]): void {
    this.#durable = records;
    this.#underWay = null;
    this.#options.watch.recorded(this.name);
  }

  #newService(): QuorumService {
    return createQuorumService({
      cluster: this.#world.cluster,
      service: this.name,
      instance: this.#instance,
      records: this.#durable,
      confirmAfterRestart: this.#options.confirmAfterRestart,
    });
  }
}
