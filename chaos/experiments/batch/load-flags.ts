/** The flags that set a scenario's `load` fields. */
import type { LoadSettings } from "../../plan/load.ts";

export interface LoadFlags {
  readonly rate?: number | undefined;
  readonly valueBytes?: number | undefined;
  readonly clientTimeout?: number | undefined;
  readonly workloadOption?: Readonly<Record<string, string>> | undefined;
}

/** Undefined without any of the flags. */
export function loadFrom(flags: LoadFlags): LoadSettings | undefined {
  const { rate, valueBytes, clientTimeout: timeoutMs, workloadOption: options } = flags;
  const isGiven = (rate ?? valueBytes ?? timeoutMs ?? options) !== undefined;
  return isGiven ? { rate, valueBytes, timeoutMs, options } : undefined;
}

export function loadArguments({ options = {}, ...load }: LoadSettings = {}): readonly string[] {
  const flags = [
    ["--rate", load.rate],
    ["--value-bytes", load.valueBytes],
    ["--client-timeout", load.timeoutMs],
    ...Object.entries(options).map((option) => ["--workload-option", option.join("=")] as const),
  ] as const;
  return flags.flatMap(([flag, value]) => (value === undefined ? [] : [flag, String(value)]));
}
