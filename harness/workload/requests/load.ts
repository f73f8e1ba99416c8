/**
 * A request file as the probe. The history holds key-value operations, so the built-in checkers
 * apply: a `write` and a `read` of the key `<id>`, or for a listing an `append` and one `list`.
 */
import type { Clock, Ending, Endpoint, SystemSession } from "../../rig/connection.ts";
import { type Choice, readBack } from "../choice.ts";
import { HttpSender, PING, requestEndpoint } from "../clients/http.ts";
import type { WorkloadOptions } from "../contract.ts";
import type { Slot } from "../recorder.ts";
import { Application, type Write } from "./application.ts";
import type { RequestFile } from "./file.ts";
import { type Listing, nextId } from "./ids.ts";
import { prove } from "./proof.ts";
import { READ_TIMEOUT_MS, type Reader, Search } from "./search.ts";

export const DRAIN_MS = 10_000;
const CAPPED = "the listing seems to have a size limit: ask for a larger page, or read by id";
const BLIND = "the read finds nothing, not even a write made after the faults";

interface Setting {
  readonly clock: Clock;
  /** Where the proof and the read-back connect. */
  readonly target: Endpoint;
  /** Separates the listings of several VMs or sites. */
  readonly prefix?: string;
  readonly options?: WorkloadOptions | undefined;
  readonly timeoutMs?: number | undefined;
}

export class RequestLoad {
  readonly #reader: Reader;
  readonly #listKey: string;
  /** The probe's ids. Any of them may have been stored. */
  readonly #sent: number[] = [];
  readonly #acknowledged: Write[] = [];
  #rowsPerWrite = 1;
  #isClosed = false;

  constructor(file: RequestFile, { clock, target, prefix = "", options, timeoutMs = 0 }: Setting) {
    const isClosed = (): boolean => this.#isClosed;
    this.#listKey = `${prefix}writes`;
    this.#reader = {
      application: new Application(file),
      via: new HttpSender(target, Math.max(timeoutMs, READ_TIMEOUT_MS)),
      drainMs: Number(options?.["drainMs"] ?? DRAIN_MS),
      now: () => clock.now() / 1_000,
      pause: (ms) => clock.until(isClosed, clock.now() + ms * 1_000),
      isClosed,
    };
  }

  /** @throws HarnessError as `prove` does */
  async prove(readyMs: number): Promise<void> {
    this.#rowsPerWrite = await prove(this.#reader, readyMs).catch((error: unknown) => {
      if (this.#isClosed) return 1;
      throw error;
    });
  }

  /** The probe's next operation. */
  choose(): Choice {
    const { read, isListing } = this.#reader.application.file;
    if (read === undefined) return PING;
    const value = String(nextId());
    const [f, key] = isListing ? (["append", this.#listKey] as const) : (["write", value] as const);
    return { f, key, value, role: "probe" };
  }

  /** Performs those operations from one site. Any other call sends a write that is not checked. */
  endpoint(cluster: Endpoint): Endpoint {
    return requestEndpoint(cluster, async (via, [, value]) => {
      const isChecked = value !== undefined;
      const id = isChecked ? Number(value) : nextId();
      if (isChecked) this.#sent.push(id);
      const { failure, picked, missing } = await this.#reader.application.write(via, id);
      if (isChecked && failure === null) this.#acknowledged.push({ id, picked, missing });
      return failure ?? { kind: "ok", value: null };
    });
  }

  /** Records only the final answers, so that an interrupted drain shows no loss. */
  async readBack(slot: Slot): Promise<void> {
    const { application, via } = this.#reader;
    const { read, isListing } = application.file;
    if (read === undefined) return;
    // To a session that was lost, an application may show an empty list.
    if (application.mayLogInAgain) await application.logIn(via);
    const search = new Search(this.#reader, read);
    await search.drain(this.#acknowledged);
    const doubt = await this.#doubt(search);
    if (this.#isClosed) return;
    const failureOf = ({ id }: Write): Ending | undefined => {
      const error = search.counts.has(id) ? undefined : (search.errors.get(id) ?? doubt);
      return error === undefined ? undefined : { kind: "fail", error };
    };
    if (isListing) {
      const copiesOf = (id: number): readonly string[] => {
        const rows = search.counts.get(id) ?? 0;
        const copies = Math.max(Math.sign(rows), Math.floor(rows / this.#rowsPerWrite));
        return Array<string>(copies).fill(String(id));
      };
      const listed = { kind: "ok", value: this.#sent.flatMap(copiesOf) } as const;
      const failure = this.#acknowledged.map(failureOf).find(Boolean);
      record(slot, readBack("list", this.#listKey), failure ?? listed);
      return;
    }
    for (const write of this.#acknowledged) {
      const value = search.counts.has(write.id) ? String(write.id) : null;
      record(slot, readBack("read", String(write.id)), failureOf(write) ?? { kind: "ok", value });
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#reader.via.close();
  }

  /** Why a missing write may not be lost. */
  async #doubt(search: Search): Promise<string | undefined> {
    if (!this.#reader.application.file.isListing && search.counts.size > 0) return undefined;
    const before = search.listing;
    const outcome = await search.addOne();
    if (search.counts.size === 0) return BLIND;
    const isCapped = outcome === "displaces" || (outcome === "missing" && mayBeFull(before));
    return isCapped ? CAPPED : undefined;
  }
}

function record(slot: Slot, choice: Choice, ending: Ending): void {
  const close = (): void => undefined;
  const invoke: SystemSession["invoke"] = (_method, _args, done) => done(ending);
  slot.start(choice, { isOpen: () => true, invoke, close }, close);
}

/** Limits are round numbers. Where the rows cannot be counted, there may be one. */
function mayBeFull({ rows }: Listing): boolean {
  return rows % 50 === 0 || rows % 128 === 0 || (rows + 1) % 500 === 0;
}
