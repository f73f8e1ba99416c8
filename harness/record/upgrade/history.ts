/**
 * The door of a history: every reader passes its lines through, and gets today's format. Every
 * release up to 0.12.0 wrote schema 1, and a history without a header counts as such. It differs
 * only in the read-back of a request file. There is one line for each stored line, since messages
 * and `trace` name lines by their numbers.
 */
import type { HistoryLine } from "../history-line.ts";
import { type Fields, isFields, type Parsed, parseHistoryLine } from "../parse.ts";
import { HISTORY_SCHEMA, knownSchema } from "../schemas.ts";
import { OldDetailsReader } from "./request-schema.ts";
import { type HeldLine, mayBeOfRequestFile, withRestatedRequests } from "./requests.ts";

export class HistoryDoor {
  readonly #name: string;
  readonly #details = new OldDetailsReader();
  /** The lines from the first write that may be a request file's. */
  readonly #held: HeldLine[] = [];
  #isCurrent = false;

  constructor(name: string) {
    this.#name = name;
  }

  /**
   * Validates the next line. Its value is null if the door holds it back for `release`.
   *
   * @throws HarnessError BAD_RECORD if a newer release wrote the history
   */
  admit(value: unknown): Parsed<HistoryLine | null> {
    if (!isFields(value)) return parseHistoryLine(value);
    if (value["type"] === "header") return parseHistoryLine(this.#currentHeader(value));
    if (this.#isCurrent) return parseHistoryLine(value);
    const { old, current: details } = this.#details.split(value["details"]);
    const parsed = parseHistoryLine(details === value["details"] ? value : { ...value, details });
    if (!parsed.ok || (this.#held.length === 0 && !mayBeOfRequestFile(parsed.value))) return parsed;
    this.#held.push({ line: parsed.value, old });
    return { ok: true, value: null };
  }

  /** The lines that were held back, upgraded. They follow all that `admit` has returned. */
  release(): readonly HistoryLine[] {
    return withRestatedRequests(this.#held);
  }

  /** The version is read first, since a newer header may have any other fields. */
  #currentHeader(header: Fields): Fields {
    if (typeof header["schema"] !== "number") return header;
    const schema = knownSchema(header["schema"], HISTORY_SCHEMA, this.#name);
    if (this.#held.length === 0 && schema === HISTORY_SCHEMA) this.#isCurrent = true;
    return { ...header, schema: HISTORY_SCHEMA };
  }
}
