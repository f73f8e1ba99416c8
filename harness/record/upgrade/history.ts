/**
 * The door of a history: every reader passes its lines through, and gets today's format. Every
 * release up to 0.12.0 wrote schema 1, and a history without a header counts as such. It differs
 * only in the read-back of a request file. There is one line for each stored line, since messages
 * and `trace` name lines by their numbers.
 */
import type { HistoryLine, StoredLine } from "../history-line.ts";
import {
  BAD_DETAILS,
  type Fields,
  isFields,
  type Parsed,
  parseStoredLine,
  withValidDetails,
} from "../parse.ts";
import { HISTORY_SCHEMA, knownSchema } from "../schemas.ts";
import { areOldDetails } from "./request-schema.ts";
import { mayBeOfRequestFile, withRestatedRequests } from "./requests.ts";

export class HistoryDoor {
  readonly #name: string;
  readonly #refusal: (line: number, why: string) => Error;
  /** The lines from the first write that may be a request file's. */
  readonly #held: StoredLine[] = [];
  readonly #heldNumbers: number[] = [];
  #isCurrent = false;

  constructor(name: string, refusal: (line: number, why: string) => Error) {
    this.#name = name;
    this.#refusal = refusal;
  }

  /**
   * Validates the next line. Its value is null if the door holds it back for `release`.
   *
   * @throws HarnessError BAD_RECORD if a newer release wrote the history
   */
  admit(value: unknown, number: number): Parsed<HistoryLine | null> {
    const isHeader = isFields(value) && value["type"] === "header";
    const parsed = parseStoredLine(isHeader ? this.#currentHeader(value) : value);
    if (!parsed.ok) return parsed;
    const line = parsed.value;
    if (this.#isCurrent) return withValidDetails(line);
    if ("details" in line && !areOldDetails(line.details)) return { ok: false, why: BAD_DETAILS };
    if (this.#held.length === 0 && !mayBeOfRequestFile(line)) return withValidDetails(line);
    this.#held.push(line);
    this.#heldNumbers.push(number);
    return { ok: true, value: null };
  }

  /** The lines that were held back, upgraded. They follow all that `admit` has returned. */
  *release(): Generator<HistoryLine> {
    for (const [index, line] of withRestatedRequests(this.#held).entries()) {
      const parsed = withValidDetails(line);
      if (!parsed.ok) throw this.#refusal(this.#heldNumbers[index] ?? 0, parsed.why);
      yield parsed.value;
    }
  }

  /** The version is read first, since a newer header may have any other fields. */
  #currentHeader(header: Fields): Fields {
    if (typeof header["schema"] !== "number") return header;
    const schema = knownSchema(header["schema"], HISTORY_SCHEMA, this.#name);
    if (this.#held.length === 0 && schema === HISTORY_SCHEMA) this.#isCurrent = true;
    return { ...header, schema: HISTORY_SCHEMA };
  }
}
