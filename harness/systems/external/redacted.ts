/** Hides a system's secrets in what its servers replied, before the history stores it. */
import type { HistoryLine } from "../../record/types.ts";

export function redacted(line: HistoryLine, redact: (text: string) => string): HistoryLine {
  if (!("error" in line)) return line;
  const failed = { ...line, error: redact(line.error) };
  return line.body === undefined ? failed : { ...failed, body: redact(line.body) };
}
