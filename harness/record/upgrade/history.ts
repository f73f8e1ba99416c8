/** The door of a history: every reader passes its lines through, and gets today's format. */
import type { HistoryLine, StoredLine } from "../history-line.ts";
import { type Parsed, parseStoredLine, withValidDetails } from "../parse.ts";
import { HISTORY_SCHEMA, knownSchema } from "../schemas.ts";
import { withRestatedRequests } from "./requests.ts";

/**
 * Upgrades a whole history of schema 1, which every release up to 0.12.0 wrote, or one without a
 * header. All but the `details` of its lines is valid. Those are validated in the result, which
 * has one line for each stored line, since messages and `trace` name lines by their numbers.
 */
function fromSchema1(lines: readonly StoredLine[]): readonly StoredLine[] {
  return withRestatedRequests(lines).map((line) =>
    line.type === "header" ? { ...line, schema: HISTORY_SCHEMA } : line,
  );
}

export class HistoryDoor {
  readonly #name: string;
  readonly #refusal: (line: number, why: string) => Error;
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
    const parsed = parseStoredLine(value);
    if (!parsed.ok) return parsed;
    const line = parsed.value;
    if (line.type === "header") {
      const schema = knownSchema(line.schema, HISTORY_SCHEMA, this.#name);
      if (this.#held.length === 0 && schema === HISTORY_SCHEMA) this.#isCurrent = true;
    }
    if (this.#isCurrent) return withValidDetails(line);
    this.#held.push(line);
    this.#heldNumbers.push(number);
    return { ok: true, value: null };
  }

  /** The lines that were held back, upgraded: all of an older history, and none of a current one. */
  *release(): Generator<HistoryLine> {
    for (const [index, line] of fromSchema1(this.#held).entries()) {
      const parsed = withValidDetails(line);
      if (!parsed.ok) throw this.#refusal(this.#heldNumbers[index] ?? 0, parsed.why);
      yield parsed.value;
    }
  }
}
