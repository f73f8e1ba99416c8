/** A shop (shop.ts) whose orders pass through stages, and whose replies a test can style and damage. */
import type { Test } from "tap";
import { textOfValue } from "../../../../harness/workload/requests/syntax/json.ts";
import { proved, type Reply, Shop } from "./shop.ts";

export interface Order {
  ref: string;
  note: string | null;
  lines: { sku: string; quantity: number }[];
  attempts: number;
  /** Before those of its stages. */
  events: string[];
  /** It stays at this stage. */
  stuckAt?: number;
  readonly number: number;
  readonly createdMs: number;
}

const STAGES = ["queued", "packed", "done"];
const BODY = { ref: "web-{{id}}", note: "leave at the door", lines: [] as Order["lines"] };
BODY.lines.push({ sku: "mug", quantity: 1 }, { sku: "tea", quantity: 3 });

export function orderFile(rules = "", directive = ""): string {
  const write = `### write\n${directive}\nPOST http://cluster/orders\n\n${JSON.stringify(BODY)}\n`;
  return `${write}### read\n${rules}\nGET http://cluster/orders/web-{{id}}\n`;
}

export class Orders extends Shop {
  readonly stored = new Map<string, Order>();
  nowMs = 0;
  /** How long each stage lasts. With 0, an order is done at once. */
  stageMs = 0;
  /** Adds values that differ between writes and readings, and a rare order that lacks a field. */
  varies = false;
  isHtml = false;
  /** For the next writes: what is stored of each, and its reply. */
  readonly next: (readonly [(order: Order) => unknown, Reply])[] = [];
  #views = 0;
  readonly #refs: string[] = [];

  override handle: Shop["handle"] = ({ line, body }): Reply => {
    if (line.startsWith("GET")) {
      const order = this.stored.get(line.split("/")[2] ?? "");
      if (order === undefined) return [404, { error: "no such order", view: this.#views }];
      return [200, this.isHtml ? asHtml(this.show(order)) : this.show(order)];
    }
    const sent = JSON.parse(body) as Pick<Order, "ref" | "note" | "lines">;
    const order = {
      ...sent,
      attempts: 1,
      events: [],
      number: this.stored.size,
      createdMs: this.nowMs,
    };
    const [change, reply] = this.next.shift() ?? [() => undefined, [201]];
    this.stored.set(order.ref, order);
    this.#refs.push(order.ref);
    change(order);
    return reply;
  };

  show({ ref, note, lines, attempts, events, stuckAt, number, createdMs }: Order): object {
    const reached = this.stageMs === 0 ? 2 : Math.floor((this.nowMs - createdMs) / this.stageMs);
    const stage = Math.min(stuckAt ?? 2, reached);
    const history = [...events, ...STAGES.slice(0, stage + 1)].map((type) => ({ ref, type }));
    const own = stage < 2 ? { cancel: `/orders/${ref}/cancel` } : { invoice: `${ref}.pdf` };
    const shown = { ref, note, lines, attempts, state: STAGES[stage], history, ...own };
    if (!this.varies) return shown;
    this.#views += 1;
    const turned = this.#views % 2 === 0 ? lines : lines.toReversed();
    const previous = this.#refs[number - 1];
    const isRare = number % 11 === 10;
    return {
      ...shown,
      lines: turned,
      number,
      views: this.#views,
      previous,
      ...(isRare && (this.isHtml ? { attempts: undefined } : { note: undefined })),
    };
  }

  /** The load after its proof. Its pauses take no time. */
  async load(t: Test, file = orderFile(), drainMs: number | null = 4_000) {
    const onSkip = (ms: number) => {
      this.nowMs += ms;
    };
    const first = await proved(t, this, file, { drainMs, skipsPauses: true, onSkip });
    const withTime = (load: Awaited<ReturnType<typeof first.nextRun>>) => ({
      ...load,
      pass(ms: number): void {
        load.skip(ms);
        onSkip(ms);
      },
    });
    return { ...withTime(first), nextRun: async () => withTime(await first.nextRun()) };
  }
}

function asHtml(value: unknown): string {
  if (Array.isArray(value))
    return `<ul>${value.map((row) => `<li>${asHtml(row)}</li>`).join("")}</ul>`;
  if (typeof value !== "object" || value === null) return textOfValue(value) ?? "";
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `<div>${fields.map(([name, field]) => `<x-${name}>${asHtml(field)}</x-${name}>`).join("")}</div>`;
}
