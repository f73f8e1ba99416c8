/**
 * The read-back of a request file in a history of schema 1 or 2. Schema 1 had a key-value read for
 * each write, or one `list` for all, and schema 2 one operation with every reply. Neither holds
 * what today's checkers need, so their details are dropped and stored-findings.ts supplies results.
 */
import type { HistoryLine } from "../history-line.ts";
import { type Fields, isFields } from "../parse.ts";

/** Only a request file's read-back had one of these. */
const READ_BACK_DETAILS: readonly string[] = ["readBack", "reads", "shown", "answers"];
const DROPPED_DETAILS: ReadonlySet<string> = new Set([
  ...READ_BACK_DETAILS,
  "exchanges",
  "partlyShown",
  "failedBetween",
  "hasEndedLogin",
  "isCut",
]);

/** Every release counted its ids up from between 1,000,000,000 and 1,400,000,000. */
const GENERATED_ID = /^1[0-4]\d{8}$/;

type Invoke = Extract<HistoryLine, { type: "invoke" }>;

/** A request file's probe writes its id under that id, or appends it to the list `writes`. */
function isWriteOfRequestFile({ f, key, value, workload }: Invoke): boolean {
  if (workload !== undefined || typeof value !== "string") return false;
  const hasKey = f === "append" ? key.endsWith("writes") : f === "write" && key === value;
  return hasKey && GENERATED_ID.test(value);
}

/** Follows one history, line by line. */
export class OldReadBack {
  #hasDetails = false;
  #hasReads = false;
  #hasOwnWrites = false;
  #hasOtherWrites = false;

  /** A user's own history may have such writes too, but neither these details nor these ids. */
  get isPresent(): boolean {
    return this.#hasDetails || (this.#hasReads && this.#hasOwnWrites && !this.#hasOtherWrites);
  }

  /** The stored line without the details that today's format lacks. */
  stripped(line: Fields): Fields {
    const { details } = line;
    if (!isFields(details)) return line;
    this.#hasDetails ||= READ_BACK_DETAILS.some((name) => name in details);
    const kept = Object.entries(details).filter(([name]) => !DROPPED_DETAILS.has(name));
    return { ...line, details: kept.length === 0 ? undefined : Object.fromEntries(kept) };
  }

  note(line: HistoryLine): void {
    if (line.type !== "invoke") return;
    if (line.role === "readback") this.#hasReads = true;
    else if (isWriteOfRequestFile(line)) this.#hasOwnWrites = true;
    else if (line.value !== null) this.#hasOtherWrites = true;
  }
}

/**
 * The values of those reads were the client's conclusions, which no checker may take for evidence.
 * Each becomes an empty read of a key that nothing wrote, and so still counts as an operation.
 */
export function withBlankReadBack(lines: readonly HistoryLine[]): readonly HistoryLine[] {
  const reads = new Set<number>();
  return lines.map((line): HistoryLine => {
    if (line.type === "ok" && reads.has(line.op)) return { ...line, value: null };
    if (line.type !== "invoke" || line.role !== "readback" || line.workload !== undefined)
      return line;
    reads.add(line.op);
    return { ...line, f: "read", key: "read-back", value: null };
  });
}
