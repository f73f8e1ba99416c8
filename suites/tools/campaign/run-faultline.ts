/**
 * Runs the command as a child, with a temporary folder for records. A failure is reproduced from
 * its seed.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";

const BIN = fileURLToPath(new URL("../../../../harness/cli/bin.js", import.meta.url));
const INTERRUPTED_STATUS = 130;

export interface Said {
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Told to end, this program tells the command to end, which then says what it had come to; the program ends with status 130.
 *
 * @param forMinutes the command is ended after so long; infinity: never
 */
export async function runFaultline(
  args: readonly string[],
  forMinutes: number,
  bin = BIN,
): Promise<Said> {
  const out = mkdtempSync(join(tmpdir(), "faultline-campaign-"));
  const child = execa(process.execPath, [bin, ...args, "--out", out, "--json"], {
    ...{ reject: false, stdin: "ignore", stderr: ["inherit", "pipe"] },
    ...(Number.isFinite(forMinutes) ? { timeout: forMinutes * 60_000 } : {}),
  });
  const end = (): void => {
    process.exitCode = INTERRUPTED_STATUS;
    child.kill("SIGTERM");
  };
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  for (const signal of signals) process.once(signal, end);
  try {
    const { stdout, stderr } = await child;
    return { stdout, stderr };
  } finally {
    for (const signal of signals) process.off(signal, end);
    rmSync(out, { recursive: true, force: true });
  }
}

/** The user has interrupted this program. */
export function isInterrupted(): boolean {
  return process.exitCode === INTERRUPTED_STATUS;
}
