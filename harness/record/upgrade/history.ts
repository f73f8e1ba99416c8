/**
 * The door of a history: every reader passes its lines through, and gets today's format. Every
 * release up to 0.12.0 wrote schema 1, and a history without a header counts as such. Release
 * 0.13.0 wrote schema 2. They differ from today's only in the read-back of a request file.
 */
import type { HistoryLine } from "../history-line.ts";
import { type Fields, isFields, type Parsed, parseHistoryLine } from "../parse.ts";
import { HISTORY_SCHEMA, knownSchema } from "../schemas.ts";
import { OldReadBack } from "./requests.ts";

export class HistoryDoor {
  readonly #name: string;
  readonly #readBack = new OldReadBack();
  #isCurrent = false;

  constructor(name: string) {
    this.#name = name;
  }

  /** The lines so far had a request file's read-back, without which its data cannot be checked. */
  get hasDroppedReadBack(): boolean {
    return this.#readBack.isPresent;
  }

  /**
   * Validates the next line.
   *
   * @throws HarnessError BAD_RECORD if a newer release wrote the history
   */
  admit(value: unknown): Parsed<HistoryLine> {
    if (!isFields(value)) return parseHistoryLine(value);
    if (value["type"] === "header") return parseHistoryLine(this.#currentHeader(value));
    if (this.#isCurrent) return parseHistoryLine(value);
    const parsed = parseHistoryLine(this.#readBack.stripped(value));
    if (parsed.ok) this.#readBack.note(parsed.value);
    return parsed;
  }

  /** The version is read first, since a newer header may have any other fields. */
  #currentHeader(header: Fields): Fields {
    if (typeof header["schema"] !== "number") return header;
    const schema = knownSchema(header["schema"], HISTORY_SCHEMA, this.#name);
    this.#isCurrent = schema === HISTORY_SCHEMA;
    return { ...header, schema: HISTORY_SCHEMA };
  }
}
