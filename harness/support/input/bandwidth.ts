/** Reads a bandwidth as people and tools spell it. */

const BANDWIDTH = /^(\d*\.?\d+)\s*(?:([kmgt])(i)?)?(bits?|bytes?|b)(ps|\/s(?:ec(?:ond)?)?)?$/i;

/**
 * In kilobytes per second: `100Mbit`, `861 Mbits/sec`, `25MB/s`, `112 MiB/s`. Null without a unit
 * that tells bits from bytes.
 */
export function readBandwidth(text: string): number | null {
  const [, amount, prefix, binary, unit = "", per = ""] = BANDWIDTH.exec(text.trim()) ?? [];
  const isBytes = /byte/i.test(unit) || (unit === "B" && per !== "PS");
  const isSize = per === "" && !/bit/i.test(unit);
  // People type `mb/s` for either.
  if (amount === undefined || isSize || /[mgt]b\//.test(text)) return null;
  const power = prefix === undefined ? 0 : 1 + "kmgt".indexOf(prefix.toLowerCase());
  // iperf's `MBytes/sec` are binary.
  const base = binary !== undefined || unit + per === "Bytes/sec" ? 1_024 : 1_000;
  return (Number(amount) * base ** power) / (isBytes ? 1_000 : 8_000);
}
