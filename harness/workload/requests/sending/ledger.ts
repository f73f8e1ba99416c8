/** Notes every write, login and read that Faultline sends, since each may move a total. */
import type { WriteProgress } from "../../../record/request-details.ts";
import type { RequestFile } from "../syntax/file.ts";
import type { Exchange } from "./exchange.ts";
import type { Write } from "./write.ts";

export class Ledger {
  /** By id. Each request of a write replaces its entry. */
  readonly writes = new Map<number, Write & { readonly progress: WriteProgress }>();
  /** By kind: how many have succeeded, and how many were sent. */
  readonly requests = new Map<string, readonly [succeeded: number, sent: number]>();
  /** How many requests of writes may have reached the application. */
  sent = 0;
  /** Without totals, only the writes of the proof are noted, since a load may run for days. */
  isProving = false;
  readonly #file: RequestFile;

  constructor(file: RequestFile) {
    this.#file = file;
  }

  /** @param isTrusted its reply can acknowledge a write */
  note({ request, id, values, picked, reply, failure }: Exchange, isTrusted: boolean): void {
    const { writes, reads } = this.#file;
    const isNoted = this.isProving || reads.some(({ totals }) => totals);
    if (!isNoted || (!reply && failure?.kind === "fail")) return;
    const read = reads.find((it) => it === request && it.by !== "rows");
    if (read !== undefined) this.noteRequest(read.totals ? "totals" : read.name, failure === null);
    const stage = writes.indexOf(request) + 1;
    if (stage === 0) return;
    // A write never goes back to an earlier stage.
    const { acknowledged = 0, sent = 0 } = this.writes.get(id)?.progress ?? {};
    const progress = {
      acknowledged: Math.max(acknowledged, failure === null && isTrusted ? stage : stage - 1),
      sent: Math.max(sent, stage),
    };
    const own = [...values, ...picked].filter(([{ from }]) => from === "write");
    this.writes.set(id, { id, drawn: values, picked: new Map(own), progress });
    this.sent += 1;
  }

  noteRequest(kind: string, hasSucceeded: boolean): void {
    const [succeeded, sent] = this.requests.get(kind) ?? [0, 0];
    this.requests.set(kind, [succeeded + Number(hasSucceeded), sent + 1]);
  }
}
